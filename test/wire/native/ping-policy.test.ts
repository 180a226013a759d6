/** The clock of a connection: PINGs that come too often, and clients that are silent. */

import { expect, test } from 'vitest';
import { PingPolicy } from '../../../src/wire/native/frame-policies.ts';
import { Keepalive } from '../../../src/wire/native/keepalive.ts';
import { RateLimit } from '../../../src/wire/native/limits.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

test.each([
  ['as often as allowed', [0, 5000, 10_000, 15_000, 20_000], true, 5],
  ['too often: the third strike is one too many', [0, 1, 2, 3, 4], true, 3],
  ['sooner, but not often enough', [0, 4999, 9998], true, 3],
  ['with no call open the limit is two hours', [0, 6000, 12_000, 18_000], false, 3],
])('%s', (_, times, hasCalls, fine) => {
  const policy = new PingPolicy(5000);
  const isTooMany = times.map((at) => policy.isTooManyAt(at, hasCalls));
  expect(isTooMany).toEqual(times.map((_at, index) => index >= fine));
});

test('data from the server removes the strikes', () => {
  const policy = new PingPolicy(5000);
  for (let at = 0; at < 100; at++) {
    policy.forgive();
    expect(policy.isTooManyAt(at, true)).toBe(false);
  }
});

test('a silent client gets a PING, and is disconnected if it stays silent', () => {
  const clock = new SimulatedClock();
  const received: string[] = [];
  const keepalive = new Keepalive(clock, {
    intervalMs: 100,
    timeoutMs: 20,
    ping: () => received.push(`ping ${clock.now()}`),
    cut: () => received.push(`cut ${clock.now()}`),
  });
  clock.advance(50);
  keepalive.received();
  clock.advance(150);
  keepalive.received();
  clock.advance(119);
  expect(received).toEqual(['ping 200']);
  clock.advance(200);
  expect(received).toEqual(['ping 200', 'ping 320', 'cut 340']);
});

test('with an interval of 0 there are no PINGs', () => {
  const clock = new SimulatedClock();
  const never = (): never => {
    throw new Error('unexpected call');
  };
  const keepalive = new Keepalive(clock, { intervalMs: 0, timeoutMs: 20, ping: never, cut: never });
  expect(clock.nextAt()).toBeUndefined();
  keepalive.stop();
});

test('a rate is counted in each second', () => {
  const limit = new RateLimit(2);
  expect([0, 1, 999, 1000, 1001, 1002, 2500].map((at) => limit.isExceededAt(at))).toEqual([
    false,
    false,
    true,
    false,
    false,
    true,
    false,
  ]);
});
