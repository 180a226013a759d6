import { expect, test } from 'vitest';
import { RequestError } from '../../../src/base/index.ts';
import { encodeLeaseResponse, encodeLeaseRevoke, encodeMessage } from '../../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../../src/gen/etcd.js';
import { ACCOUNTS_MAX, Accounting } from '../../../src/rpc/activity/accounting.ts';
import { hashOfField, numberField, revisionOf } from '../../../src/rpc/activity/peek.ts';
import { tapping } from '../../../src/rpc/activity/tap.ts';
import type { CallContext, CallHandler } from '../../../src/wire/index.ts';

const HEADER = { clusterId: 2n ** 63n, memberId: 7n, revision: 2 ** 40, term: 3 };

function setUp(): {
  readonly time: { now: number };
  readonly accounting: Accounting;
  readonly call: (method: string, from: string, request: Uint8Array, handle?: CallHandler) => unknown;
} {
  const time = { now: 1000 };
  const clock = { now: () => time.now, wall: () => 0, after: () => ({ cancel() {} }) };
  const accounting = new Accounting({ clock, txnOpsMax: 128, userOf: () => 'app' });
  const call = (
    method: string,
    peer: string,
    request: Uint8Array,
    handle: CallHandler = () => new Uint8Array(10),
  ): unknown => {
    const metadata = new Map([['user-agent', 'test']]);
    const context: CallContext = {
      method,
      metadata,
      peer,
      commonName: undefined,
      cancelled: false,
      onCancelled() {},
      onEnded() {},
    };
    const handler = tapping(accounting.tap)(handle, { name: `/etcdserverpb.KV/${method}`, kind: 'unary' });
    return handler({ kind: 'unary', context, request, stream: undefined });
  };
  return { time, accounting, call };
}

const putOf = (key: string): Uint8Array => encodeMessage(pb.PutRequest, { key: Buffer.from(key) });

test('counts the connections of a client together, and forgets them after five minutes', async () => {
  const { time, accounting, call } = setUp();
  call('Put', '10.0.0.1:1', putOf('/a/1'));
  await call('Put', '10.0.0.1:2', putOf('/a/2'), async () => {
    time.now += 30;
    return [new Uint8Array(3), new Uint8Array(4)];
  });
  const denied = (): never => {
    throw new RequestError('permissionDenied');
  };
  expect(() => call('Range', '10.0.0.1:2', Uint8Array.of(0xff), denied)).toThrow('permission denied');
  const counted = {
    user: 'app',
    address: '10.0.0.1',
    agent: 'test',
    requestsByMethod: { Put: 2, Range: 1 },
    bytesIn: 13,
    bytesOut: 17,
    errors: 1,
    latencyMeanMs: 10,
    latencyMaxMs: 30,
    prefix: '/a/',
  };
  expect(accounting.report().clients).toMatchObject([counted]);
  expect(accounting.report().expensive[0]).toMatchObject({ method: 'Put', key: '/a/2', latencyMs: 30, bytesOut: 7 });
  time.now = 299_000;
  expect(accounting.report().clients).toMatchObject([{ ...counted, requestsPerSecond: 0 }]);
  time.now = 300_000;
  expect(accounting.report()).toEqual({ total: 0, clients: [], expensive: [] });
  call('Put', '10.0.0.1:1', putOf('/a/1'));
  expect(accounting.report().clients).toMatchObject([{ requests: 1, errors: 0 }]);
});

test('the client that is busy now comes first, with its rate and the prefix of most of its requests', () => {
  const { time, accounting, call } = setUp();
  for (let i = 0; i < 5000; i++) call('Put', '10.0.0.1:1', putOf('/old'));
  for (let i = 0; i < 1000; i++) {
    time.now += 10;
    call('Put', '10.0.0.2:1', putOf(i % 7 === 0 ? '/other' : `/flood/jobs/${i}/state`));
  }
  const [first, second] = accounting.report().clients;
  expect(first).toMatchObject({ address: '10.0.0.2', prefix: '/flood/jobs/' });
  expect(first?.requestsPerSecond).toBeCloseTo(100, -1);
  expect(second).toMatchObject({ address: '10.0.0.1', requests: 5000 });
});

test('the many slow puts of one group commit do not hide other expensive requests', () => {
  const { time, accounting, call } = setUp();
  const taking = (method: string, from: string, ms: number): void =>
    void call(method, from, putOf('k'), () => {
      time.now += ms;
      return new Uint8Array(0);
    });
  const listed = (): string[] => accounting.report().expensive.map(({ method, latencyMs }) => `${method} ${latencyMs}`);
  taking('Range', '10.0.0.1:1', 20);
  for (let i = 0; i < 50; i++) taking('Put', '10.0.0.1:1', 100 + i);
  time.now += 60_000;
  taking('Put', '10.0.0.1:1', 200);
  taking('Put', '10.0.0.2:1', 30);
  expect(listed()).toEqual(['Put 200', 'Put 149', 'Put 148', 'Put 30', 'Range 20']);
  for (let i = 0; i < 20; i++) taking('Put', `10.0.1.${i}:1`, 300 + i);
  expect(listed()).toEqual(Array.from({ length: 10 }, (_, i) => `Put ${319 - i}`));
});

test('any number of clients get a fixed number of accounts; a busy one keeps its own, and no request is lost', () => {
  const { accounting, call } = setUp();
  const request = putOf('k');
  for (let i = 0; i < 5000; i++) {
    call('Put', `10.1.${i >> 8}.${i & 255}:1`, request);
    if (i >= 3000) for (const port of [1, 2]) call('Put', `10.0.0.1:${port}`, request);
  }
  const { total, clients } = accounting.report();
  expect(total).toBe(ACCOUNTS_MAX + 1);
  expect(clients).toHaveLength(100);
  expect(clients.find(({ address }) => address === '10.0.0.1')?.requests).toBe(4000);
  expect(clients.find(({ address }) => address === '(others)')?.requests).toBe(5000 - (ACCOUNTS_MAX - 1));
});

test('a lease counts until it is revoked or its time is over', () => {
  const { time, accounting, call } = setUp();
  for (const id of [1n, -5n, 2n ** 62n]) {
    call('LeaseGrant', '10.0.0.1:1', new Uint8Array(0), () => encodeLeaseResponse(HEADER, id, id === 1n ? 5 : 60));
  }
  const leases = (): number | undefined => accounting.report().clients[0]?.leases;
  expect(leases()).toBe(3);
  call('LeaseRevoke', '10.0.0.1:1', encodeLeaseRevoke({ kind: 'leaseRevoke', id: -5n }));
  expect(leases()).toBe(2);
  time.now += 5000;
  expect(leases()).toBe(1);
});

test('fields are found wherever a response is divided into fragments', () => {
  const whole = encodeLeaseResponse(HEADER, -5n, 300);
  for (let at = 0; at <= whole.length; at++) {
    const message = [whole.subarray(0, at), whole.subarray(at)];
    expect([revisionOf(message), numberField(message, 3), numberField(message, 4)]).toEqual([2 ** 40, 300, 0]);
    expect(hashOfField(message, 2)).toBe(hashOfField(whole, 2));
  }
  expect(revisionOf([])).toBe(0);
});
