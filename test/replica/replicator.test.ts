/** A replica stores revisions no faster than its streams can send them, and stops at once. */

import { expect, test, vi } from 'vitest';
import { EMPTY_BYTES, Status } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { Coalescer } from '../../src/replica/upstream/coalescer.ts';
import type { Upstream } from '../../src/replica/upstream/upstream.ts';
import { UpstreamWatch } from '../../src/replica/upstream/upstream-watch.ts';
import { WatchableStore } from '../../src/watch/index.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { signal } from '../support/signal.ts';
import { SteppedClock } from '../support/stepped-clock.ts';
import { loadState, replicatorOf } from './memory-copy.ts';
import { respond, scriptedUpstream } from './scripted-upstream.ts';

const LAST_REVISION = 600;
const header = { revision: LAST_REVISION };
const tick = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

/** An upstream that responds to a watch with many revisions at once. */
function busyUpstream(clock: SteppedClock, value: Uint8Array = EMPTY_BYTES): Upstream {
  return scriptedUpstream(clock, {
    range: (_, listener) => respond(listener, pb.RangeResponse.encode({ header }).finish()),
    watch: (_, listener) => {
      for (let revision = 2; revision <= LAST_REVISION; revision++) {
        const kv = { key: Buffer.from('k'), mod_revision: revision, create_revision: 2, version: revision - 1, value };
        listener.message(pb.WatchResponse.encode({ header, events: [{ kv }] }).finish());
      }
    },
  });
}

test('the replicator waits while the pacer says so', async () => {
  const clock = new SteppedClock();
  const state = await loadState(clock);
  const watchable = new WatchableStore(state, clock);
  const waits = signal();
  let sent = (): void => undefined;
  vi.spyOn(watchable.backpressure, 'shouldWait').mockImplementation((stored) => stored === 100);
  vi.spyOn(watchable.backpressure, 'onceSent').mockImplementation((done) => {
    sent = done;
    waits.resolve();
  });
  const replicator = replicatorOf({ upstream: busyUpstream(clock), clock, state, watchable });
  void replicator.run();
  await waits.promise;
  await tick();
  expect(state.currentRevision).toBe(100);
  sent();
  await expect.poll(() => state.currentRevision).toBe(LAST_REVISION);
  replicator.stop();
});

test('revisions are joined across fragments, and a partial one is never passed on', async () => {
  const event = (key: string, revision: number): object => ({
    kv: { key: Buffer.from(key), mod_revision: revision, version: 1 },
  });
  const upstream = scriptedUpstream(new SteppedClock(), {
    range: () => undefined,
    watch: (_, listener) => {
      listener.message(pb.WatchResponse.encode({ fragment: true, events: [event('a', 2), event('b', 3)] }).finish());
      listener.message(pb.WatchResponse.encode({ fragment: true, events: [event('c', 3), event('d', 4)] }).finish());
      listener.ended({ code: Status.unavailable, message: 'gone' });
    },
  });
  const watch = await UpstreamWatch.open(upstream, await upstream.link.connected(), 2);
  const next = async (): Promise<string[]> => Array.from((await watch.next()).changes(), ({ key }) => key);
  expect([await next(), await next()]).toEqual([['a'], ['b', 'c']]);
  await expect(next()).rejects.toThrow('gone');
});

test('a caller never shares a request that was sent before its call', async () => {
  const responses: (() => void)[] = [];
  const requests = new Coalescer(() => new Promise<number>((resolve) => responses.push(() => resolve(requests.count))));
  const [first, ...later] = [requests.next(), requests.next(), requests.next()];
  responses[0]?.();
  expect(await first).toBe(1);
  await tick();
  responses[1]?.();
  expect(await Promise.all(later)).toEqual([2, 2]);
});

test('a replica whose disk is full can be stopped', async () => {
  const clock = new SteppedClock();
  const table = new MemoryTable();
  const state = await loadState(clock, table);
  const replicator = replicatorOf({ upstream: busyUpstream(clock, new Uint8Array(50_000)), clock, state });
  table.failWrites(Object.assign(new Error('no space left on device'), { code: 'ENOSPC' }));
  const run = replicator.run();
  while (state.backend.pressure() === undefined) await tick();
  replicator.stop();
  await expect(run).resolves.toBeUndefined();
  await state.backend.close();
});

test.each(['connects', 'authenticates again', 'requests the revision'])(
  'a replica stops at once while it %s',
  async (when) => {
    const clock = new SteppedClock();
    const waits = signal();
    let responses = { connects: 0, 'authenticates again': 1 }[when] ?? Infinity;
    const upstream = scriptedUpstream(clock, {
      authenticate: (listener) => (responses-- > 0 ? respond(listener, EMPTY_BYTES) : waits.resolve()),
      watch: () => undefined,
      range: () => waits.resolve(),
    });
    if (when !== 'connects') await upstream.link.connected();
    upstream.invalidateToken();
    const replicator = replicatorOf({ upstream, clock, state: await loadState(clock) });
    const run = replicator.run();
    await waits.promise;
    replicator.stop();
    upstream.link.close();
    await expect(run).resolves.toBeUndefined();
  },
);

test('a connection that is made after the stop is closed', async () => {
  const { link } = busyUpstream(new SteppedClock());
  const connecting = link.connected();
  link.close();
  await expect(connecting).rejects.toThrow('the replica stops');
});

test('a member that goes down during authentication is unavailable', async () => {
  let goesDown = false;
  const upstream = scriptedUpstream(new SteppedClock(), {
    authenticate: (listener, connection) => {
      if (goesDown) connection.close();
      respond(listener, EMPTY_BYTES);
    },
    watch: () => undefined,
    range: () => undefined,
  });
  await upstream.link.connected();
  upstream.invalidateToken();
  goesDown = true;
  await expect(upstream.now()).rejects.toMatchObject({ status: { code: Status.unavailable } });
});
