/** How long a replica relies on the upstream's verdict about a permission. */

import { expect, test, vi } from 'vitest';
import { type Bytes, ERRORS, type ErrorCode, prefixEnd, SILENT_LOGGER, Status } from '../../src/base/index.ts';
import { decodeRange } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { ReplicaAuthorizer } from '../../src/replica/auth/authorizer.ts';
import { FRESH_MS, RELIED_MS } from '../../src/replica/auth/caller-permissions.ts';
import { CallerIdentity } from '../../src/replica/auth/identity.ts';
import { CALLERS_MAX, UpstreamPermissions } from '../../src/replica/auth/permissions.ts';
import { WATCHED_MAX, WatchedRanges } from '../../src/replica/auth/watched-ranges.ts';
import { EVERYTHING } from '../../src/replica/upstream/messages.ts';
import { type CallContext, CallError, type CallMetadata, type DuplexHandler } from '../../src/wire/index.ts';
import { FakeDuplexStream } from '../rpc/watch/conversation.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const jwtOf = (username: string, revision: number): string =>
  `header.${Buffer.from(JSON.stringify({ username, revision })).toString('base64url')}.signature`;
const TOKEN = jwtOf('alice', 7);
const ALICE: CallMetadata = new Map([['token', TOKEN]]);
const REPLICA: CallMetadata = new Map();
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
  readonly probed: string[] = [];
  readonly changes: boolean[] = [];
  prefix = '/app/';
  isUnreachable = false;
  /** Probes that are sent now wait for this. */
  gate: Promise<void> | undefined;
  /** How the upstream rejects alice's token for reads, and who may still read her user. */
  tokenError: ErrorCode | undefined;
  mayReadUsers: readonly CallMetadata[] = [ALICE];
  authRevision = 7;
  userReads = 0;
  readonly #upstream = {
    identity: new CallerIdentity(false),
    now: async () => (this.#reach(), { clusterId: 1n, revision: 1, term: 1 }),
    token: async () => jwtOf('replica', this.authRevision),
    call: async (path: string, request: Bytes) => this.#respond(REPLICA, path, request),
    callAs: async (metadata: CallMetadata, path: string, request: Bytes) => this.#respond(metadata, path, request),
  };
  readonly permissions = new UpstreamPermissions({
    clock: this.clock,
    logger: SILENT_LOGGER,
    upstream: this.#upstream,
    wasEnabled: undefined,
    changed: async (enabled) => void this.changes.push(enabled),
  });
  readonly alice = this.permissions.caller(TOKEN, ALICE);
  readonly authorizer = new ReplicaAuthorizer(this.permissions, this.#upstream);

  #reach(): void {
    if (this.isUnreachable) throw new CallError({ code: Status.unavailable, message: 'unreachable' });
  }

  async #respond(metadata: CallMetadata, path: string, request: Bytes): Promise<Bytes> {
    this.#reach();
    if (path.includes('Auth/')) {
      if (!this.mayReadUsers.includes(metadata)) throw rejected('permissionDenied');
      this.userReads++;
      if (path.endsWith('UserGet')) return pb.AuthUserGetResponse.encode({ roles: ['app'] }).finish();
      const grant = (permType: number, key: string): object => ({
        permType,
        key: Buffer.from(key),
        range_end: Buffer.from(prefixEnd(key)),
      });
      return pb.AuthRoleGetResponse.encode({ perm: [grant(2, this.prefix), grant(0, 'own-'), grant(1, '/')] }).finish();
    }
    const { key, end } = decodeRange(request).range;
    if (metadata !== ALICE) throw rejected('userEmpty');
    if (this.tokenError !== undefined) throw rejected(this.tokenError);
    this.probed.push(key);
    if (this.gate !== undefined) await this.gate;
    const may = [this.prefix, 'own-'].some((one) => key.startsWith(one) && (end ?? key) <= prefixEnd(one));
    throw rejected(may ? 'futureRevision' : 'permissionDenied');
  }

  renew(): Promise<void> {
    return this.alice.renew(() => this.permissions.review.authRevision());
  }

  get guardedWatch(): DuplexHandler {
    return this.authorizer.guardWatch(() => undefined);
  }

  /** Checks as the watch service does for a new watcher. */
  async watch(key: string): Promise<ErrorCode | undefined> {
    const range = { key, end: undefined };
    await this.alice.learn(range);
    return this.authorizer.permissionsOf(CALL).rejectionOfCreate(range);
  }

  async watchOwn(count: number): Promise<void> {
    for (let i = 0; i < count; i++) expect(await this.watch(`own-${i}`)).toBeUndefined();
  }

  async rejection(key: string): Promise<ErrorCode | undefined> {
    const range = { key, end: undefined };
    await this.alice.learn(range);
    return this.alice.rejection(range);
  }

  /** Lets time pass and completes the probes that are sent then. */
  async pass(milliseconds: number): Promise<void> {
    this.clock.advance(milliseconds);
    for (let i = 0; i < 50; i++) await Promise.resolve();
  }
}

function rejected(code: ErrorCode): CallError {
  const { status, text } = ERRORS[code];
  return new CallError({ code: status, message: text });
}

test('one verdict serves all keys of a permission', async () => {
  const world = new World();
  expect(await world.rejection('/app/x/1')).toBeUndefined();
  const probes = world.probed.length;
  expect(await world.rejection('/app/y/2')).toBeUndefined();
  expect(world.probed).toHaveLength(probes);
  expect(await world.rejection('/other')).toBe('permissionDenied');
  // The permission may be granted at any time.
  world.prefix = '/';
  expect(await world.rejection('/other')).toBeUndefined();
});

test('a revoked permission ends reads and streams', async () => {
  const world = new World();
  await world.permissions.check();
  expect(world.changes).toEqual([true]);
  let ended = 0;
  const release = world.alice.addStream(() => ended++);
  await world.watch('/app/x');
  await world.pass(FRESH_MS);
  expect(ended).toBe(0);
  world.prefix = '/nothing/';
  await world.pass(FRESH_MS);
  expect(ended).toBe(1);
  release();
  expect(await world.rejection('/app/x')).toBe('permissionDenied');
  world.permissions.stop();
});

test('without the upstream the last known permissions are used for a while', async () => {
  const world = new World();
  await world.rejection('/app/x');
  world.isUnreachable = true;
  await world.pass(RELIED_MS - 1);
  expect(await world.rejection('/app/x')).toBeUndefined();
  await world.pass(2);
  await expect(world.rejection('/app/x')).rejects.toThrow('unreachable');
  await expect(world.rejection('/never/probed')).rejects.toThrow('unreachable');
});

test.each<[string, (world: World) => Promise<unknown> | undefined]>([
  ['a wider range was rejected', (world) => world.alice.learn({ key: '/', end: '0' })],
  ['many other ranges were permitted', (world) => world.watchOwn(1100)],
])('a watch ends with its permission after %s', async (_, meanwhile) => {
  const world = new World();
  const end = vi.fn<() => void>();
  world.alice.addStream(end);
  await world.watch('/app/x');
  await meanwhile(world);
  await world.renew();
  expect(end).not.toHaveBeenCalled();
  world.prefix = '/nothing/';
  await world.renew();
  expect(end).toHaveBeenCalledOnce();
});

test('a watch that began during a renewal ends with its permission', async () => {
  const world = new World();
  const end = vi.fn<() => void>();
  world.alice.addStream(end);
  await world.watchOwn(1);
  world.gate = new Promise((resolve) => void world.clock.after(1, resolve));
  const renewed = world.renew();
  world.gate = undefined;
  await world.watch('/app/x');
  await world.pass(1);
  await renewed;
  world.prefix = '/nothing/';
  await world.renew();
  expect(end).toHaveBeenCalledOnce();
});

test.each([1, 200])('without the upstream, watches of %i ranges continue for a while', async (count) => {
  const world = new World();
  const end = vi.fn<() => void>();
  world.alice.addStream(end);
  await world.watchOwn(count);
  world.isUnreachable = true;
  await world.pass(RELIED_MS - 1);
  await world.renew();
  expect(end).not.toHaveBeenCalled();
  await world.pass(2);
  await world.renew();
  expect(end).toHaveBeenCalledOnce();
});

test('watched ranges are bounded', () => {
  const watched = new WatchedRanges();
  const add = (i: number): boolean =>
    watched.add({ range: { key: `${i}`, end: undefined }, rejection: undefined, asOf: 0 });
  for (let i = 0; i < WATCHED_MAX; i++) add(i);
  expect([add(0), add(WATCHED_MAX)]).toEqual([true, false]);
});

test('many watched ranges are merged, and forgotten with the last stream', async () => {
  const world = new World();
  const release = world.alice.addStream(() => undefined);
  await world.watchOwn(200);
  world.probed.length = 0;
  await world.renew();
  release();
  await world.renew();
  expect(world.probed).toEqual(['own-0']);
});

test('a new caller is remembered when all others have streams', () => {
  const { permissions } = new World();
  for (let i = 0; i < CALLERS_MAX; i++) permissions.caller(`${i}`, ALICE).addStream(() => undefined);
  expect(permissions.caller('new', ALICE) === permissions.caller('new', ALICE)).toBe(true);
});

test('a stream that ends for a lost permission is released', async () => {
  const world = new World();
  const stream = new FakeDuplexStream();
  await world.guardedWatch(stream, CALL);
  await world.watch('/app/x');
  world.prefix = '/nothing/';
  await world.renew();
  expect(stream.ended).toMatchObject({ code: Status.unavailable });
  expect(world.alice.hasStreams).toBe(false);
});

/** A world in which alice watches, with a token that the upstream no longer accepts. */
async function withStaleToken(tokenError: ErrorCode, watchers = 1): Promise<{ world: World; end: () => void }> {
  const world = new World();
  const end = vi.fn<() => void>();
  world.alice.addStream(end);
  await world.watch('/app/x');
  await world.watchOwn(watchers);
  world.tokenError = tokenError;
  if (tokenError === 'invalidAuthToken') world.mayReadUsers = [];
  return { world, end };
}

test.each([1, 200])('%i watchers outlive their JWT, but reads and new watchers do not', async (watchers) => {
  const { world, end } = await withStaleToken('invalidAuthToken', watchers);
  for (let i = 0; i < 10; i++) {
    await world.pass(FRESH_MS);
    await world.renew();
  }
  expect(end).not.toHaveBeenCalled();
  expect([await world.rejection('/app/x'), await world.watch('/app/x')]).toEqual(Array(2).fill('invalidAuthToken'));
});

test.each<[string, ErrorCode, CallMetadata]>([
  ["the caller's token", 'oldAuthRevision', ALICE],
  ["the replica's user", 'invalidAuthToken', REPLICA],
])('after a change of auth, %s shows whether a watch may continue', async (_, tokenError, reader) => {
  const { world, end } = await withStaleToken(tokenError);
  world.mayReadUsers = [reader];
  world.authRevision++;
  await world.renew();
  await world.renew();
  expect(end).not.toHaveBeenCalled();
  // The user and its role, once.
  expect(world.userReads).toBe(2);
  world.prefix = '/nothing/';
  world.authRevision++;
  await world.renew();
  expect(end).toHaveBeenCalledOnce();
});

test.each<[string, (world: World) => unknown, RegExp]>([
  ['auth changes and nobody may read the user', (world) => world.authRevision++, /authenticate again/],
  [
    'the upstream is unreachable for long',
    (world) => ((world.isUnreachable = true), world.pass(RELIED_MS)),
    /changed$/,
  ],
])('a watch with an expired JWT ends if %s', async (_, change, reason) => {
  const { world, end } = await withStaleToken('invalidAuthToken');
  await world.renew();
  await change(world);
  await world.renew();
  expect(end).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(reason));
});

test('a busy caller is moved once a second, and outlasts idle ones', () => {
  const { permissions, clock, alice } = new World();
  for (let i = 1; i < CALLERS_MAX; i++) permissions.caller(`${i}`, ALICE);
  clock.advance(1000);
  const deleted = vi.spyOn(Map.prototype, 'delete');
  for (let i = 0; i < 100; i++) permissions.caller(TOKEN, ALICE);
  const moves = deleted.mock.calls.length;
  deleted.mockRestore();
  expect(moves).toBe(1);
  permissions.caller('new', ALICE);
  expect(permissions.caller(TOKEN, ALICE)).toBe(alice);
});

test('a rejection of all keys does not reject a permitted read beside it', async () => {
  const { authorizer } = new World();
  const reads = [{ key: '/app/x', end: undefined }, EVERYTHING].map(
    async (range) => await authorizer.checkRead([range], CALL),
  );
  expect((await Promise.allSettled(reads)).map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
});

test('a revoked permission does not come back with another rejection', async () => {
  const world = new World();
  await world.rejection('/app/x');
  world.prefix = '/nothing/';
  await world.pass(FRESH_MS);
  const reads = [undefined, '/app/z'].map(
    async (end) => await world.authorizer.checkRead([{ key: '/app/x', end }], CALL),
  );
  expect((await Promise.allSettled(reads)).map(({ status }) => status)).toEqual(['rejected', 'rejected']);
  world.isUnreachable = true;
  await expect(world.rejection('/app/y')).rejects.toThrow('unreachable');
});
