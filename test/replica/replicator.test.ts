/** A replica takes revisions from its upstream no faster than its streams can send them, and stops at once. */

import { expect, test } from 'vitest';
import { EMPTY_BYTES, KEY_INFINITY, Status } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { LogThrottle } from '../../src/peer/index.ts';
import { CopiedKeys } from '../../src/replica/copy/copied-keys.ts';
import { CopiedState } from '../../src/replica/copy/copied-state.ts';
import { Replicator } from '../../src/replica/copy/replicator.ts';
import { RevisionWaiters } from '../../src/replica/copy/revision-waiters.ts';
import type { Upstream } from '../../src/replica/upstream/upstream.ts';
import { RecordBackend } from '../../src/storage/index.ts';
import { AUTO_WATCH_ID, CHANNEL_RESPONSES_MAX, PLAIN, WatchableStore } from '../../src/watch/index.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { signal } from '../support/signal.ts';
import { SteppedClock } from '../support/stepped-clock.ts';
import { UNGATHERED } from '../support/ungathered.ts';
import { answer, scriptedUpstream } from './scripted-upstream.ts';

const REVISIONS = 5 * CHANNEL_RESPONSES_MAX;
const HEADER = { cluster_id: 1, revision: 1 };

/** An upstream that answers a watch with many revisions at once. */
function busyUpstream(clock: SteppedClock, value: Uint8Array = EMPTY_BYTES): Upstream {
  return scriptedUpstream(clock, {
    range: () => expect.fail('nothing is read'),
    watch: (_, listener) => {
      listener.message(pb.WatchResponse.encode({ header: HEADER, created: true }).finish());
      for (let revision = 2; revision < 2 + REVISIONS; revision++) {
        const kv = { key: Buffer.from('k'), mod_revision: revision, create_revision: 2, version: revision - 1, value };
        listener.message(pb.WatchResponse.encode({ header: HEADER, events: [{ kv }] }).finish());
      }
    },
  });
}

async function following(clock: SteppedClock, upstream: Upstream) {
  const table = new MemoryTable();
  const backend = await RecordBackend.open(table, { ...UNGATHERED, onFailure: (error) => expect.fail(String(error)) });
  const state = await CopiedState.load(backend, clock);
  const watchable = new WatchableStore(state, clock);
  const revisionWaiters = new RevisionWaiters(clock, 1000, state.currentRevision);
  const follower = new Replicator({
    upstream,
    clock,
    logger: new MemoryLogger(),
    logThrottle: new LogThrottle(clock),
    keys: new CopiedKeys([]),
    state,
    watchable,
    revisionWaiters,
    introduction: '',
    heard: () => undefined,
    copyAgain: () => expect.fail('nothing is compacted'),
  });
  return { table, backend, watchable, revisionWaiters, follower };
}

test('the channel of a stream that sends never fills up', async () => {
  const clock = new SteppedClock();
  const { watchable, revisionWaiters, follower } = await following(clock, busyUpstream(clock));
  const stream = watchable.newWatchStream({ peer: '', user: '', readable: () => undefined });
  const range = { key: '\0', end: KEY_INFINITY };
  stream.watch({ id: AUTO_WATCH_ID, range, startRev: 0, options: PLAIN });
  let told = 0;
  let slowest = 0;
  // It sends a response whenever somebody looks whether it has.
  watchable.sendTurns = {
    get given() {
      slowest = Math.max(slowest, watchable.gauges.slowWatchers);
      const response = stream.take();
      told += response?.list.count ?? 0;
      return response === undefined ? 1 : 0;
    },
    wanted: 1,
  };
  void follower.run();
  await revisionWaiters.reached(1 + REVISIONS);
  while (watchable.sendTurns.given < 1) await Promise.resolve();
  follower.stop();
  expect([told, slowest]).toEqual([REVISIONS, 0]);
});

test('a replica whose disk is full can be stopped', async () => {
  const clock = new SteppedClock();
  const { table, backend, follower } = await following(clock, busyUpstream(clock, new Uint8Array(50_000)));
  table.failWrites(Object.assign(new Error('no space left on device'), { code: 'ENOSPC' }));
  const run = follower.run();
  while (backend.pressure() === undefined) await new Promise((resolve) => void setImmediate(resolve));
  follower.stop();
  await run;
  await backend.close();
});

test.each(['connects', 'signs in again', 'asks for the revision'])(
  'a replica stops at once while it %s',
  async (when) => {
    const clock = new SteppedClock();
    const waits = signal();
    let answered = { connects: 0, 'signs in again': 1 }[when] ?? Infinity;
    const upstream = scriptedUpstream(clock, {
      signIn: (listener) => (answered-- > 0 ? answer(listener, EMPTY_BYTES) : waits.resolve()),
      // Without a revision the member seems to lag.
      watch: (_, listener) => listener.message(pb.WatchResponse.encode({ created: true }).finish()),
      range: () => waits.resolve(),
    });
    if (when !== 'connects') await upstream.link.connected();
    upstream.refused();
    const { follower } = await following(clock, upstream);
    const run = follower.run();
    await waits.promise;
    follower.stop();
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

test('a member that goes away during a sign-in is unavailable', async () => {
  let goesAway = false;
  const upstream = scriptedUpstream(new SteppedClock(), {
    signIn: (listener, connection) => {
      if (goesAway) connection.close();
      answer(listener, EMPTY_BYTES);
    },
    watch: () => undefined,
    range: () => undefined,
  });
  await upstream.link.connected();
  upstream.refused();
  goesAway = true;
  await expect(upstream.now()).rejects.toMatchObject({ status: { code: Status.unavailable } });
});
