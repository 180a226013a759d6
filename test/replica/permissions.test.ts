/** How long a replica relies on the upstream's answer about a permission. */

import { expect, test, vi } from 'vitest';
import { ERRORS, type ErrorCode, prefixEnd, Status } from '../../src/base/index.ts';
import { decodeRange } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { ReplicaAuthorizer } from '../../src/replica/auth/authorizer.ts';
import { Identity } from '../../src/replica/auth/identity.ts';
import { CALLERS_MAX, FRESH_MS, RELIED_MS, UpstreamPermissions } from '../../src/replica/auth/permissions.ts';
import { WATCHED_MAX } from '../../src/replica/auth/watched-ranges.ts';
import { SplitWatch } from '../../src/replica/split-watch.ts';
import { EVERYTHING } from '../../src/replica/upstream/messages.ts';
import type { Upstream } from '../../src/replica/upstream/upstream.ts';
import { type CallContext, CallError, type CallMetadata, type DuplexHandler } from '../../src/wire/index.ts';
import { FakeDuplexStream } from '../rpc/watch/conversation.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const ALICE: CallMetadata = new Map([['token', 'alice']]);
const NOBODY: CallMetadata = new Map();
const CALL: CallContext = {
  method: '/',
  metadata: ALICE,
  peer: '',
  commonName: undefined,
  cancelled: false,
  onCancelled: () => undefined,
  onEnded: () => undefined,
};

/** An upstream at which alice may read the keys that begin with `prefix` or with 'own-'. */
class World {
  readonly clock = new SimulatedClock();
  readonly asked: string[] = [];
  readonly turns: boolean[] = [];
  prefix = '/app/';
  isAway = false;
  /** Questions that are sent now wait for this. */
  delay: Promise<void> | undefined;
  readonly rights = new UpstreamPermissions(
    {
      clock: this.clock,
      wasOn: undefined,
      turned: async (isOn) => void this.turns.push(isOn),
      ask: async (question, metadata) => {
        const { key, end } = decodeRange(question).range;
        if (this.isAway) throw new CallError({ code: Status.unavailable, message: 'away' });
        if (metadata !== ALICE) throw refused('userEmpty');
        this.asked.push(key);
        if (this.delay !== undefined) await this.delay;
        const may = [this.prefix, 'own-'].some((one) => key.startsWith(one) && (end ?? key) <= prefixEnd(one));
        throw refused(may ? 'futureRevision' : 'permissionDenied');
      },
    },
    NOBODY,
  );
  readonly alice = this.rights.caller('alice', ALICE);
  readonly permits = new ReplicaAuthorizer(this.rights, { identity: new Identity(false) } as Upstream);

  get guardedWatch(): DuplexHandler {
    return this.permits.watching({ kind: 'duplex', handler: () => undefined }).handler as DuplexHandler;
  }

  /** Asks as the watch service does for a new watcher. */
  async watch(key: string): Promise<ErrorCode | undefined> {
    const range = { key, end: undefined };
    await this.alice.learn(range);
    return this.permits.permitOf(CALL).rejectionOfCreate(range);
  }

  async watchOwn(count: number): Promise<void> {
    for (let i = 0; i < count; i++) expect(await this.watch(`own-${i}`)).toBeUndefined();
  }

  async rejection(key: string): Promise<ErrorCode | undefined> {
    const range = { key, end: undefined };
    await this.alice.learn(range);
    return this.alice.rejection(range);
  }

  /** Lets time pass and answers the questions that are sent then. */
  async pass(milliseconds: number): Promise<void> {
    this.clock.advance(milliseconds);
    for (let i = 0; i < 50; i++) await Promise.resolve();
  }
}

function refused(code: ErrorCode): CallError {
  const { status, text } = ERRORS[code];
  return new CallError({ code: status, message: text });
}

test('one answer serves all keys of a permission', async () => {
  const world = new World();
  expect(await world.rejection('/app/x/1')).toBeUndefined();
  const questions = world.asked.length;
  expect(await world.rejection('/app/y/2')).toBeUndefined();
  expect(world.asked).toHaveLength(questions);
  expect(await world.rejection('/other')).toBe('permissionDenied');
  // The permission may be granted at any time.
  world.prefix = '/';
  expect(await world.rejection('/other')).toBeUndefined();
});

test('a revoked right ends reads and streams', async () => {
  const world = new World();
  await world.rights.start();
  expect(world.turns).toEqual([true]);
  let ended = 0;
  const release = world.alice.hold(() => ended++);
  await world.watch('/app/x');
  await world.pass(FRESH_MS);
  expect(ended).toBe(0);
  world.prefix = '/nothing/';
  await world.pass(FRESH_MS);
  expect(ended).toBe(1);
  release();
  expect(await world.rejection('/app/x')).toBe('permissionDenied');
  world.rights.stop();
});

test('without the upstream the last known rights are used for a while', async () => {
  const world = new World();
  await world.rejection('/app/x');
  world.isAway = true;
  await world.pass(RELIED_MS - 1);
  expect(await world.rejection('/app/x')).toBeUndefined();
  await world.pass(2);
  await expect(world.rejection('/app/x')).rejects.toThrow('away');
  await expect(world.rejection('/never/asked')).rejects.toThrow('away');
});

test.each<[string, (world: World) => Promise<unknown> | undefined]>([
  ['a wider range was refused', (world) => world.alice.learn({ key: '/', end: '0' })],
  ['many other ranges were permitted', (world) => world.watchOwn(1100)],
])('a watch ends with its permission after %s', async (_, meanwhile) => {
  const world = new World();
  const end = vi.fn<() => void>();
  world.alice.hold(end);
  await world.watch('/app/x');
  await meanwhile(world);
  await world.alice.renew();
  expect(end).not.toHaveBeenCalled();
  world.prefix = '/nothing/';
  await world.alice.renew();
  expect(end).toHaveBeenCalledOnce();
});

test('a watch that began during a renewal ends with its permission', async () => {
  const world = new World();
  const end = vi.fn<() => void>();
  world.alice.hold(end);
  await world.watchOwn(1);
  world.delay = new Promise((resolve) => void world.clock.after(1, resolve));
  const renewed = world.alice.renew();
  world.delay = undefined;
  await world.watch('/app/x');
  await world.pass(1);
  await renewed;
  world.prefix = '/nothing/';
  await world.alice.renew();
  expect(end).toHaveBeenCalledOnce();
});

test.each([1, 200])('without the upstream, watches of %i ranges go on for a while', async (count) => {
  const world = new World();
  const end = vi.fn<() => void>();
  world.alice.hold(end);
  await world.watchOwn(count);
  world.isAway = true;
  await world.pass(RELIED_MS - 1);
  await world.alice.renew();
  expect(end).not.toHaveBeenCalled();
  await world.pass(2);
  await world.alice.renew();
  expect(end).toHaveBeenCalledOnce();
});

test('watched ranges are bounded, joined, and forgotten with the last stream', { timeout: 120_000 }, async () => {
  const world = new World();
  const release = world.alice.hold(() => undefined);
  await world.watchOwn(WATCHED_MAX);
  expect(await world.watch('/app/x')).toBe('tooManyRequests');
  world.asked.length = 0;
  await world.alice.renew();
  expect(await world.watch('/app/x')).toBeUndefined();
  release();
  await world.alice.renew();
  expect(world.asked).toEqual(['own-0']);
});

test('a new caller is remembered when all others have streams', () => {
  const { rights } = new World();
  for (let i = 0; i < CALLERS_MAX; i++) rights.caller(`${i}`, ALICE).hold(() => undefined);
  expect(rights.caller('new', ALICE) === rights.caller('new', ALICE)).toBe(true);
});

test('a stream that ends for a lost permission is released', async () => {
  const world = new World();
  const stream = new FakeDuplexStream();
  await world.guardedWatch(stream, CALL);
  await world.watch('/app/x');
  world.prefix = '/nothing/';
  await world.alice.renew();
  expect(stream.ended).toMatchObject({ code: Status.unavailable });
  expect(world.alice.isHeld).toBe(false);
});

test.each(['here', 'upstream'])('both sides of a split stream are released when it ends %s', async (where) => {
  const world = new World();
  const stream = new FakeDuplexStream();
  const cancelled = vi.fn<() => void>();
  const upstream: DuplexHandler = (side, call) => {
    call.onCancelled(cancelled);
    if (where === 'upstream') side.onMessage(() => side.end());
  };
  const options = { here: world.guardedWatch, upstream, holds: () => false, reached: () => Promise.resolve() };
  new SplitWatch(options, stream, CALL).serve();
  await world.watch('/app/x');
  stream.send(pb.WatchRequest.encode({ create_request: { key: Buffer.from('other') } }).finish());
  if (where === 'here') world.prefix = '/nothing/';
  await world.alice.renew();
  expect([world.alice.isHeld, cancelled.mock.calls.length]).toEqual([false, 1]);
});

test('a busy caller is moved once a second, and outlasts idle ones', () => {
  const { rights, clock, alice } = new World();
  for (let i = 1; i < CALLERS_MAX; i++) rights.caller(`${i}`, ALICE);
  clock.advance(1000);
  const deleted = vi.spyOn(Map.prototype, 'delete');
  for (let i = 0; i < 100; i++) rights.caller('alice', ALICE);
  const moves = deleted.mock.calls.length;
  deleted.mockRestore();
  expect(moves).toBe(1);
  rights.caller('new', ALICE);
  expect(rights.caller('alice', ALICE)).toBe(alice);
});

test('a rejection of all keys does not reject a permitted read beside it', async () => {
  const { permits } = new World();
  const reads = [{ key: '/app/x', end: undefined }, EVERYTHING].map((range) => permits.checkReading([range], CALL));
  expect((await Promise.allSettled(reads)).map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
});

test('a revoked right does not come back with another rejection', async () => {
  const world = new World();
  await world.rejection('/app/x');
  world.prefix = '/nothing/';
  await world.pass(FRESH_MS);
  const reads = [undefined, '/app/z'].map((end) => world.permits.checkReading([{ key: '/app/x', end }], CALL));
  expect((await Promise.allSettled(reads)).map(({ status }) => status)).toEqual(['rejected', 'rejected']);
  world.isAway = true;
  await expect(world.rejection('/app/y')).rejects.toThrow('away');
});
