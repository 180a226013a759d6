/** Locks and elections with a real store. Calls run until nothing changes any more; no time passes. */

import { setImmediate as nextIteration } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { NOBODY } from '../../src/auth/index.ts';
import { bytesOf, RequestError, SeededPrng } from '../../src/base/index.ts';
import { joined } from '../../src/codec/index.ts';
import { etcdserverpb as pb, v3electionpb, v3lockpb } from '../../src/gen/etcd.js';
import { JwtTokens, ServingState, services } from '../../src/rpc/index.ts';
import type { Methods } from '../../src/wire/index.ts';
import { rangeOperation } from '../support/range-operation.ts';
import { StoredMember } from '../support/stored-member.ts';
import { people, type TestAuthOptions, testAuth, tokenOf } from '../support/test-auth.ts';
import { FakeCall, FakeDuplexStream } from './watch/conversation.ts';

const TURNS_MAX = 1000;

let member: StoredMember;
let methods: Methods;
/** Sent with every call. */
let token: string | undefined;

function newCall(): FakeCall {
  const call = new FakeCall();
  if (token !== undefined) call.metadata.set('token', token);
  return call;
}

function serve(auth: TestAuthOptions = {}): void {
  methods = services({
    member,
    clock: member.clock,
    electionMs: 1000,
    requestBytesMax: 1_000_000,
    txnOpsMax: 128,
    serving: new ServingState(true),
    watch: { kind: 'duplex', handler: () => {} },
    ...testAuth(member, auth),
    watchable: member.watchable,
  });
}

beforeEach(async () => {
  member = await StoredMember.open();
  member.watchable.start();
  token = undefined;
  serve();
  for (const id of [1n, 2n, 3n, 4n]) await member.leases.grant(id, 60, NOBODY);
});

afterEach(() => {
  expect(member.watchable.gauges, 'nothing is left behind').toMatchObject({ watchers: 0, watchStreams: 0 });
  member.watchable.stop();
});

/** A call in flight: its response or error, once it has one. */
interface Waiting<T> {
  readonly call: FakeCall;
  response?: T;
  error?: string;
}

interface Class<T> {
  fromObject(fields: object): T;
  encode(message: T): { finish(): Uint8Array };
}

function begin<Q, A>(
  name: string,
  request: Class<Q>,
  response: { decode(bytes: Uint8Array): A },
  fields: object,
): Waiting<A> {
  const method = methods.get(name);
  if (method?.kind !== 'unary') throw new Error(`${name} is no unary method`);
  const { handler } = method;
  const waiting: Waiting<A> = { call: newCall() };
  void (async () => {
    try {
      waiting.response = response.decode(
        joined(await handler(request.encode(request.fromObject(fields)).finish(), waiting.call)),
      );
    } catch (error) {
      waiting.error = error instanceof RequestError ? error.message : `not a RequestError: ${String(error)}`;
    }
  })();
  return waiting;
}

/** Lets everything run that can, and the loops of the store meanwhile. */
async function settle(): Promise<void> {
  for (let i = 0; i < 20; i++) {
    await nextIteration();
    member.clock.advance(100);
  }
}

const lock = (name: string, lease: number): Waiting<v3lockpb.LockResponse> =>
  begin('/v3lockpb.Lock/Lock', v3lockpb.LockRequest, v3lockpb.LockResponse, { name: bytesOf(name), lease });
const unlock = (key: string): Waiting<v3lockpb.UnlockResponse> =>
  begin('/v3lockpb.Lock/Unlock', v3lockpb.UnlockRequest, v3lockpb.UnlockResponse, { key: bytesOf(key) });
const campaign = (name: string, lease: number, value: string): Waiting<v3electionpb.CampaignResponse> =>
  begin('/v3electionpb.Election/Campaign', v3electionpb.CampaignRequest, v3electionpb.CampaignResponse, {
    name: bytesOf(name),
    lease,
    value: bytesOf(value),
  });
const proclaim = (leader: object | undefined, value: string): Waiting<v3electionpb.ProclaimResponse> =>
  begin('/v3electionpb.Election/Proclaim', v3electionpb.ProclaimRequest, v3electionpb.ProclaimResponse, {
    ...(leader === undefined ? {} : { leader }),
    value: bytesOf(value),
  });
const resign = (leader: object | undefined): Waiting<v3electionpb.ResignResponse> =>
  begin(
    '/v3electionpb.Election/Resign',
    v3electionpb.ResignRequest,
    v3electionpb.ResignResponse,
    leader === undefined ? {} : { leader },
  );
const leaderOf = (name: string): Waiting<v3electionpb.LeaderResponse> =>
  begin('/v3electionpb.Election/Leader', v3electionpb.LeaderRequest, v3electionpb.LeaderResponse, {
    name: bytesOf(name),
  });

const text = (bytes: Uint8Array | null | undefined): string => Buffer.from(bytes ?? []).toString('latin1');
const heldBy = (waiting: Waiting<v3lockpb.LockResponse>): string => text(waiting.response?.key);

async function keys(): Promise<string[]> {
  const result = await member.range(rangeOperation('\0', '\u0100', { serializable: true, keysOnly: true }));
  return result.kvs.map((kv) => text(pb.RangeResponse.decode(kvField(kv)).kvs?.[0]?.key));
}

/** A RangeResponse with nothing but this key-value: field 2. */
function kvField(kv: Uint8Array): Uint8Array {
  return Buffer.concat([Buffer.from([0x12, kv.length]), kv]);
}

test('waiting clients get the lock in order', async () => {
  const [first, second, third] = [lock('n', 1), lock('n', 2), lock('n', 3)];
  await settle();
  expect([heldBy(first), heldBy(second), heldBy(third)]).toEqual(['n/1', '', '']);
  unlock('n/1');
  await settle();
  expect([heldBy(second), heldBy(third)]).toEqual(['n/2', '']);
  unlock('n/2');
  await settle();
  expect(heldBy(third)).toBe('n/3');
  expect(await keys()).toEqual(['n/3']);
});

test('different names are different locks, also if one begins with the other', async () => {
  const held = [lock('n', 1), lock('n2', 2), lock('', 3), lock('n/1', 4)];
  await settle();
  expect(held.map(heldBy)).toEqual(['n/1', 'n2/2', '/3', 'n/1/4']);
});

test('a holder that locks again gets the same key', async () => {
  const held = lock('n', 1);
  await settle();
  const again = lock('n', 1);
  await settle();
  expect([heldBy(held), heldBy(again)]).toEqual(['n/1', 'n/1']);
});

test.each([
  ['Lock', (lease: number) => lock('n', lease)],
  ['Campaign', (lease: number) => campaign('n', lease, 'v')],
])('a second %s that fails leaves the holder in the queue, and removes a waiter', async (_, enter) => {
  for (const lease of [1, 2]) enter(lease);
  await settle();
  member.readIndex = () => Promise.reject(new RequestError('timeout'));
  const again = [enter(1), enter(2)];
  await settle();
  expect(again.map(({ error }) => error)).not.toContain(undefined);
  expect(await keys()).toEqual(['n/1']);
});

test('when the lease of the holder goes, the next one holds the lock', async () => {
  lock('n', 1);
  await settle();
  const next = lock('n', 2);
  await settle();
  await member.leases.revoke(1n, NOBODY);
  await settle();
  expect(heldBy(next)).toBe('n/2');
});

test('a waiting client whose lease ends is notified at once, and the others keep waiting', async () => {
  lock('n', 1);
  await settle();
  const dead = lock('n', 2);
  await settle();
  const behind = lock('n', 3);
  await settle();
  await member.leases.revoke(2n, NOBODY);
  await settle();
  expect(dead.error).toBe('mutex: session is expired');
  expect(behind).not.toHaveProperty('response');
  unlock('n/1');
  await settle();
  expect(heldBy(behind)).toBe('n/3');
});

test('a cancelled call leaves the queue', async () => {
  lock('n', 1);
  await settle();
  const gone = lock('n', 2);
  await settle();
  gone.call.cancel();
  await settle();
  expect(gone.error).toBeDefined();
  expect(await keys()).toEqual(['n/1']);
});

test('without a lease a call gets one of a minute', async () => {
  const held = lock('n', 0);
  await settle();
  expect(heldBy(held)).toBe('n/3e8');
});

test('rejections of KV and Lease are passed on', async () => {
  const waiting = [lock('n', 99), campaign('e', 99, 'v'), unlock(''), leaderOf('e'), resign(undefined)];
  waiting.push(proclaim(undefined, 'v'), proclaim({ name: bytesOf('e'), key: bytesOf('e/1'), rev: 2, lease: 1 }, 'v'));
  await settle();
  expect(waiting.map(({ error }) => error)).toEqual([
    'etcdserver: requested lease not found',
    'etcdserver: requested lease not found',
    'etcdserver: key is not provided',
    'election: no leader',
    '"leader" field must be provided',
    '"leader" field must be provided',
    'election: not leader',
  ]);
});

test('the oldest candidate leads, changes its value and resigns', async () => {
  const first = campaign('e', 1, 'one');
  await settle();
  const second = campaign('e', 2, 'two');
  await settle();
  expect(second).not.toHaveProperty('response');
  const leader = { ...first.response?.leader };
  expect({ ...leader, name: text(leader.name), key: text(leader.key), rev: Number(leader.rev) }).toMatchObject({
    name: 'e',
    key: 'e/1',
    rev: 2,
  });
  proclaim(leader, 'uno');
  await settle();
  const seen = leaderOf('e');
  await settle();
  expect(text(seen.response?.kv?.value)).toBe('uno');
  resign(leader);
  await settle();
  expect(text(second.response?.leader?.key)).toBe('e/2');
  const late = proclaim(leader, 'still me');
  await settle();
  expect(late.error).toBe('election: not leader');
});

test('a candidate that campaigns again changes its value', async () => {
  campaign('e', 1, 'one');
  await settle();
  const again = campaign('e', 1, 'another');
  const seen = leaderOf('e');
  await settle();
  expect(again.response).toBeDefined();
  await settle();
  expect([text(seen.response?.kv?.value), await keys()]).toEqual(['one', ['e/1']]);
  const now = leaderOf('e');
  await settle();
  expect(text(now.response?.kv?.value)).toBe('another');
});

/** Follows an election; what it has received, each as 'key value'. */
function observe(name: string): { readonly call: FakeCall; readonly stream: FakeDuplexStream; received(): string[] } {
  const method = methods.get('/v3electionpb.Election/Observe');
  if (method?.kind !== 'serverStream') throw new Error('Observe is no stream');
  const [stream, call] = [new FakeDuplexStream(), newCall()];
  const request = v3electionpb.LeaderRequest.fromObject({ name: bytesOf(name) });
  void method.handler(v3electionpb.LeaderRequest.encode(request).finish(), stream, call);
  const line = (bytes: Uint8Array): string => {
    const { kv } = v3electionpb.LeaderResponse.decode(bytes);
    return `${text(kv?.key)} ${text(kv?.value)}`;
  };
  return { call, stream, received: () => stream.written.map(line) };
}

test('an observer gets every leader with its values', async () => {
  const observed = observe('e');
  await settle();
  expect(observed.received()).toEqual([]);
  const first = campaign('e', 1, 'one');
  await settle();
  campaign('e', 2, 'two');
  await settle();
  expect(observed.received()).toEqual(['e/1 one']);
  proclaim({ ...first.response?.leader }, 'uno');
  await settle();
  await member.leases.revoke(1n, NOBODY);
  await settle();
  await member.leases.revoke(2n, NOBODY);
  await settle();
  campaign('e', 3, 'three');
  await settle();
  expect(observed.received()).toEqual(['e/1 one', 'e/1 uno', 'e/2 two', 'e/3 three']);
  expect(member.watchable.gauges.watchers, 'however many changes it has seen').toBe(1);
  observed.call.cancel();
  await settle();
});

test('an observer that starts late gets the current leader', async () => {
  campaign('e', 1, 'one');
  await settle();
  const observed = observe('e');
  await settle();
  expect(observed.received()).toEqual(['e/1 one']);
  observed.call.cancel();
  await settle();
});

test('an observer that does not read gets the newest value later', async () => {
  const observed = observe('e');
  observed.stream.credit = 1;
  const first = campaign('e', 1, '0');
  await settle();
  for (const value of ['1', '2', '3']) {
    proclaim({ ...first.response?.leader }, value);
    await settle();
  }
  expect(observed.received()).toEqual(['e/1 0']);
  observed.stream.read(10);
  await settle();
  expect(observed.received()).toEqual(['e/1 0', 'e/1 3']);
  observed.call.cancel();
  await settle();
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])('there is at most one holder at any time, in order (seed %i)', async (seed) => {
  const prng = new SeededPrng(seed);
  const chance = (n: number): number => prng.next() % n;
  const alive: Waiting<v3lockpb.LockResponse>[] = [];
  const grants: number[] = [];
  const counted = new Set<Waiting<v3lockpb.LockResponse>>();
  let lease = 10;
  for (let step = 0; step < 150; step++) {
    switch (chance(4)) {
      case 0:
        await member.leases.grant(BigInt(lease), 60, NOBODY);
        alive.push(lock('n', lease++));
        break;
      case 1:
        if (alive.length > 0) alive[chance(alive.length)]?.call.cancel();
        break;
      case 2: {
        const [held] = await keys();
        if (held !== undefined) await member.leases.revoke(BigInt(`0x${held.slice(2)}`), NOBODY);
        break;
      }
      default: {
        const all = await keys();
        const one = all[chance(Math.max(all.length, 1))];
        if (one !== undefined) unlock(one);
      }
    }
    if (chance(3) > 0) await settle();
    const there = new Set(await keys());
    const holders = alive.filter((waiting) => waiting.response !== undefined && there.has(heldBy(waiting)));
    expect(holders.length, `after step ${step}`).toBeLessThanOrEqual(1);
    for (const waiting of alive) {
      if (waiting.response === undefined || counted.has(waiting)) continue;
      counted.add(waiting);
      grants.push(Number.parseInt(heldBy(waiting).slice(2), 16));
    }
  }
  expect(grants.length).toBeGreaterThan(3);
  expect(grants).toEqual(grants.toSorted((a, b) => a - b));
  for (let i = 0; i < TURNS_MAX && (await keys()).length > 0; i++) {
    for (const key of await keys()) unlock(key);
    await settle();
  }
  await settle();
});

describe.each(['simple', 'jwt'])('calls that wait with a %s token', (kind) => {
  const seen = <T>(look: () => T) => expect.poll(() => settle().then(look), { timeout: 30_000 });
  const release = (): Promise<number> => member.leases.revoke(1n, member.auth.callerNamed('root'));

  beforeEach(async () => {
    lock('n', 1);
    await settle();
    people(member, { ann: [{ type: 'readwrite', key: 'n/', rangeEnd: 'n0' }] });
    token = tokenOf('ann');
    if (kind === 'simple') return;
    const { clock } = member;
    const privateKey = Buffer.alloc(32, 7);
    const jwt = new JwtTokens({ clock, signMethod: 'HS256', publicKey: undefined, privateKey, ttlMs: 3_600_000 });
    serve({ clock, jwt });
    token = await jwt.sign('ann', member.auth.revision);
  });

  test('outlast the token and changes to other users', async () => {
    const [observed, candidate] = [observe('n'), campaign('n', 2, 'two')];
    await seen(() => member.watchable.gauges.watchers).toBe(3);
    const [waiter, leaver] = [lock('n', 3), lock('n', 4)];
    await seen(() => member.watchable.gauges.watchers).toBe(7);
    member.auth.apply({ kind: 'authRoleAdd', role: 'other' });
    member.authTracker.tokens.forgetAll();
    const stale = lock('n', 4);
    await seen(() => stale.error).toMatch(/invalid auth token|auth store is old/);
    member.clock.advance(3_600_000);

    leaver.call.cancel();
    await seen(() => leaver.error).toBeDefined();
    expect(await keys()).toEqual(['n/1', 'n/2', 'n/3']);
    await release();
    await seen(() => text(candidate.response?.leader?.key)).toBe('n/2');
    await seen(() => observed.received()).toEqual(['n/1 ', 'n/2 two']);
    await member.leases.revoke(2n, member.auth.callerNamed('root'));
    await seen(() => heldBy(waiter)).toBe('n/3');
    observed.call.cancel();
    await settle();
  });

  test.each([
    [{ kind: 'authUserRevokeRole', name: 'ann', role: 'ann' }, 'permission denied'],
    [{ kind: 'authUserDelete', name: 'ann' }, 'invalid auth token'],
    [{ kind: 'authUserChangePassword', name: 'ann', passwordHash: 'new' }, 'invalid auth token'],
  ] as const)('fail after %j', async (change, error) => {
    const waiter = lock('n', 2);
    await seen(() => member.watchable.gauges.watchers).toBe(2);
    member.auth.apply(change);
    await release();
    await seen(() => waiter.error ?? waiter.response).toBeDefined();
    expect(waiter.error).toContain(error);
  });
});
