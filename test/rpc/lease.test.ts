import { expect, test, vi } from 'vitest';
import { type Clock, present, RequestError, Status } from '../../src/base/index.ts';
import type { EncodedMessage } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { leaseMethods } from '../../src/rpc/lease.ts';
import type { CallContext, CallStatus, DuplexStream } from '../../src/wire/index.ts';
import { FakeMember } from '../support/fake-member.ts';
import { leasesOf } from '../support/lease-book.ts';
import { longResponse } from '../support/long-response.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { people, testAuth, tokenOf } from '../support/test-auth.ts';

const tick = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

/** The client's end of a stream, in memory. */
class FakeStream implements DuplexStream {
  readonly responses: string[] = [];
  ended: CallStatus | 'ok' | undefined;
  failed: unknown;
  isPaused = false;
  isFull = false;
  message: (bytes: Uint8Array) => void = () => undefined;
  halfClose: () => void = () => undefined;
  writable: () => void = () => undefined;

  write(message: EncodedMessage): boolean {
    const { ID, TTL } = pb.LeaseKeepAliveResponse.decode(message as Uint8Array);
    this.responses.push(`${ID.toString()}: ${TTL.toString()}`);
    return !this.isFull;
  }
  end(status?: CallStatus): void {
    this.ended ??= status ?? 'ok';
  }
  onWritable(listener: () => void): void {
    this.writable = listener;
  }
  fail(error: unknown): void {
    this.failed = error;
  }
  onMessage(listener: (bytes: Uint8Array) => void): void {
    this.message = listener;
  }
  onHalfClose(listener: () => void): void {
    this.halfClose = listener;
  }
  pause(): void {
    this.isPaused = true;
  }
  resume(): void {
    this.isPaused = false;
  }
  send(...ids: number[]): void {
    for (const ID of ids) this.message(pb.LeaseKeepAliveRequest.encode({ ID }).finish());
  }
}

function setUp(token?: string) {
  const clock = new SimulatedClock();
  const member = new FakeMember();
  const stream = new FakeStream();
  const rounds: number[] = [];
  let hold: Promise<void> | undefined;
  const renew = async (ids: readonly bigint[]): Promise<readonly number[]> => {
    rounds.push(ids.length);
    await hold;
    return ids.map((id) => (id === 7n ? 60 : 0));
  };
  Object.assign(member.leases, { renew });
  const methods = new Map(leaseMethods({ member, clock, callers: testAuth(member).callers }));
  const method = present(methods.get('/etcdserverpb.Lease/LeaseKeepAlive'), 'the method');
  if (method.kind !== 'duplex') throw new Error('a conversation');
  const cancels: (() => void)[] = [];
  const call = {
    onCancelled: (cancel: () => void) => void cancels.push(cancel),
    metadata: new Map(token === undefined ? [] : [['token', token]]),
  };
  void method.handler(stream, call as unknown as CallContext);
  return {
    stream,
    rounds,
    member,
    methods,
    cancel: () => {
      for (const cancel of cancels) cancel();
    },
    holdOn: (until: Promise<void> | undefined) => {
      hold = until;
    },
    settle: async (iterations = 20) => {
      for (let i = 0; i < iterations; i++) {
        clock.advance(1);
        await tick();
      }
    },
  };
}

test('keepalives of one tick share a round, and get their responses in order', async () => {
  const { stream, rounds, settle } = setUp();
  stream.send(7, 8, 7);
  stream.send(9);
  await settle();
  expect(stream.responses).toEqual(['7: 60', '8: 0', '7: 60', '9: 0']);
  expect(rounds).toEqual([4]);
});

test('keepalives during a round make the next one; the end of the stream waits for both', async () => {
  const { stream, rounds, settle, holdOn } = setUp();
  let release: () => void = () => undefined;
  holdOn(new Promise((resolve) => (release = resolve)));
  stream.send(7);
  await settle();
  stream.send(8, 7);
  stream.halfClose();
  await settle();
  expect([stream.responses, stream.ended]).toEqual([[], undefined]);
  release();
  await settle();
  expect([stream.responses, rounds, stream.ended]).toEqual([['7: 60', '8: 0', '7: 60'], [1, 2], 'ok']);
});

test('one stream can keep ten thousand leases alive, and a client that is too far ahead is held back', async () => {
  const { stream, rounds, settle } = setUp();
  stream.send(...Array.from({ length: 10_000 }, () => 7));
  expect(stream.isPaused).toBe(true);
  await settle(60);
  expect(stream.responses).toHaveLength(10_000);
  expect(Math.max(...rounds)).toBe(1000);
  expect(stream.isPaused).toBe(false);
});

test('nothing is written to a client that does not read', async () => {
  const { stream, settle } = setUp();
  stream.isFull = true;
  stream.send(7, 7, 7);
  await settle();
  expect(stream.responses).toHaveLength(1);
  stream.isFull = false;
  stream.writable();
  await settle();
  expect(stream.responses).toHaveLength(3);
});

test('an error of the member or an invalid message ends the stream', async () => {
  const one = setUp();
  one.holdOn(Promise.reject(new RequestError('timeout')));
  one.stream.send(7);
  await one.settle();
  expect(one.stream.failed).toEqual(new RequestError('timeout'));
  const two = setUp();
  two.stream.message(Uint8Array.of(0xff));
  expect(two.stream.ended).toMatchObject({ code: Status.internal });
});

test('nothing happens after the client has gone', async () => {
  const { stream, rounds, settle, cancel } = setUp();
  stream.send(7);
  cancel();
  await settle();
  stream.send(7);
  await settle();
  expect([stream.responses, rounds.length <= 1]).toEqual([[], true]);
});

const methodsOf = (member: FakeMember) => (clock: Clock) =>
  leaseMethods({ member, clock, callers: testAuth(member).callers });

test('a long list of leases is encoded in slices', async () => {
  const member = new FakeMember();
  const ids = Array.from({ length: 20_000 }, (_, i) => BigInt(i + 1) * 461_168_601_427_387n);
  Object.assign(member.leases, { list: async () => ids });
  const { leases, header } = pb.LeaseLeasesResponse.decode(
    await longResponse(methodsOf(member), '/etcdserverpb.Lease/LeaseLeases', Uint8Array.of()),
  );
  expect(leases.map(({ ID }) => BigInt((ID ?? 0).toString()))).toEqual(ids);
  expect(header?.member_id?.toString()).not.toBe('0');
});

test('the many keys of a lease are encoded in slices, and are those of one revision', async () => {
  const member = new FakeMember();
  const names = Array.from({ length: 20_000 }, (_, i) => `k${i + 10_000}`);
  const leases = leasesOf(7n);
  for (const name of names) leases.attach(name, 7n);
  const keys = leases.keysOf(7n);
  Object.assign(member.leases, { keysOf: () => keys });
  const { revision } = member;
  const request = pb.LeaseTimeToLiveRequest.encode({ ID: 7, keys: true }).finish();
  const response = await longResponse(methodsOf(member), '/etcdserverpb.Lease/LeaseTimeToLive', request, {
    meanwhile: () => {
      const first = keys.firstFrom('');
      if (first !== undefined) leases.detach(first);
      leases.attach(`later${member.revision}`, 7n);
      member.revision++;
    },
  });
  const { header, keys: listed } = pb.LeaseTimeToLiveResponse.decode(response);
  expect(listed.map((key) => Buffer.from(key).toString())).toEqual(names);
  expect(Number(header?.revision)).toBe(revision);
});

/** Lease 7 holds key a, 9 none. Bob may write a, eve only read it. */
function withPeople(token: string | undefined) {
  const it = setUp(token);
  people(it.member, {
    bob: [{ type: 'readwrite', key: 'a', rangeEnd: '' }],
    eve: [{ type: 'read', key: 'a', rangeEnd: '' }],
    joe: [],
  });
  return it;
}

test('every round of keepalives renews the token, and the stream outlives it', async () => {
  const { member, stream, settle } = withPeople(tokenOf('bob'));
  stream.send(7);
  await settle();
  const renew = vi.spyOn(member.authTracker.tokens, 'userOf').mockReturnValue(undefined);
  stream.send(7);
  await settle();
  expect(renew).toHaveBeenCalledWith(tokenOf('bob'));
  expect(stream.responses).toEqual(['7: 60', '7: 60']);
});

test('keeping a lease alive needs write permission for its keys; earlier keepalives still get responses', async () => {
  const bob = withPeople(tokenOf('bob'));
  bob.stream.send(7, 9);
  await bob.settle();
  expect([bob.stream.responses, bob.stream.failed]).toEqual([['7: 60', '9: 0'], undefined]);
  const eve = withPeople(tokenOf('eve'));
  eve.stream.send(9, 7, 9);
  await eve.settle();
  expect([eve.stream.responses, eve.stream.failed]).toEqual([['9: 0'], new RequestError('permissionDenied')]);
  expect(eve.rounds).toEqual([1]);
  for (const [token, code] of [
    [undefined, 'userEmpty'],
    ['unknown', 'invalidAuthToken'],
  ] as const) {
    const nobody = withPeople(token);
    nobody.stream.send(7);
    await nobody.settle();
    expect([nobody.stream.failed, nobody.rounds]).toEqual([new RequestError(code), []]);
  }
});

test('a lost permission also ends keepalives on an open stream', async () => {
  const { member, settle, stream } = withPeople(tokenOf('bob'));
  stream.send(7);
  await settle();
  // His open stream outlives his token.
  member.authTracker.tokens.forgetAll();
  stream.send(7);
  await settle();
  expect([stream.responses, stream.failed]).toEqual([['7: 60', '7: 60'], undefined]);
  member.auth.apply({ kind: 'authUserRevokeRole', name: 'bob', role: 'bob' });
  stream.send(7);
  await settle();
  expect([stream.responses.length, stream.failed]).toEqual([2, new RequestError('permissionDenied')]);
});

test('listing leases and their keys needs read permission; every user can read the remaining time', async () => {
  const { methods, member } = withPeople(undefined);
  const outcome = async (name: string, user: string, request: Uint8Array = Uint8Array.of()): Promise<string> => {
    const method = methods.get(`/etcdserverpb.Lease/${name}`);
    if (method?.kind !== 'unary') throw new Error('unary');
    const call = { metadata: new Map([['token', tokenOf(user)]]) } as unknown as CallContext;
    try {
      await method.handler(request, call);
      return 'served';
    } catch (error) {
      if (error instanceof RequestError) return error.code;
      throw error;
    }
  };
  const timeOf = (keys: boolean): Uint8Array => pb.LeaseTimeToLiveRequest.encode({ ID: 7, keys }).finish();
  expect(member.auth.enabled).toBe(true);
  for (const [user, expected] of [
    ['root', 'served'],
    ['eve', 'served'],
    ['joe', 'permissionDenied'],
  ] as const) {
    expect(await outcome('LeaseLeases', user)).toBe(expected);
    expect(await outcome('LeaseTimeToLive', user, timeOf(true))).toBe(expected);
    expect(await outcome('LeaseTimeToLive', user, timeOf(false))).toBe('served');
  }
});
