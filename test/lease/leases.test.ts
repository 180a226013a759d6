import { expect, test } from 'vitest';
import { RequestError } from '../../src/base/index.ts';
import { LEASE_TTL_SECONDS_MAX, Leases } from '../../src/lease/index.ts';
import { leasesOf } from '../support/lease-book.ts';

const codeOf = (act: () => void): string | undefined => {
  try {
    act();
    return undefined;
  } catch (error) {
    if (error instanceof RequestError) return error.code;
    throw error;
  }
};
const keys = (leases: Leases, id: bigint): string => leases.keysOf(id).all().join(' ');

test('rejected requests', () => {
  const leases = leasesOf(7n);
  expect(codeOf(() => leases.grant(0n, 60))).toBe('leaseNotFound');
  expect(codeOf(() => leases.grant(7n, 60))).toBe('leaseExists');
  expect(codeOf(() => leases.grant(7n, LEASE_TTL_SECONDS_MAX + 1))).toBe('leaseTtlTooLarge');
  expect(codeOf(() => leases.remove(8n))).toBe('leaseNotFound');
  expect(codeOf(() => leases.grant(-1n, LEASE_TTL_SECONDS_MAX))).toBeUndefined();
  expect(leases.size).toBe(2);
});

test('a key is attached to the lease of its last put, or to none', () => {
  const leases = leasesOf(7n, 8n);
  leases.attach('a', 7n);
  leases.attach('b', 7n);
  leases.attach('b', 7n);
  expect(keys(leases, 7n)).toBe('a b');
  leases.attach('a', 8n);
  expect([keys(leases, 7n), keys(leases, 8n), new Map(leases.leased()).get('a')]).toEqual(['b', 'a', 8n]);
  leases.attach('a', 0n);
  leases.detach('b');
  leases.detach('c');
  expect([keys(leases, 7n), keys(leases, 8n), [...leases.leased()]]).toEqual(['', '', []]);
});

test('keys of a deleted lease are attached to none', () => {
  const leases = leasesOf(7n);
  leases.attach('a', 7n);
  leases.remove(7n);
  expect(new Map(leases.leased()).has('a')).toBe(false);
  expect(keys(leases, 7n)).toBe('');
  expect(() => leases.attach('a', 7n)).toThrow('lease 7');
});

test('a checkpoint keeps the remaining time if it is less than the TTL', () => {
  const leases = leasesOf(7n);
  const left = (seconds: number): number | undefined => leases.checkpoint(7n, seconds)?.remainingTtl;
  expect([left(21), left(60), left(59), left(0), left(61), left(-1)]).toEqual([21, 0, 59, 0, 0, 0]);
  expect(leases.checkpoint(8n, 3)).toBeUndefined();
});

test('all leases but the first few, in the order of their grants, whichever are gone', () => {
  const leases = new Leases();
  for (let id = 1n; id <= 50_000n; id++) leases.grant(id, 60);
  for (let id = 1n; id <= 50_000n; id += 3n) leases.remove(id);
  const all = Array.from(leases.all(), ({ id }) => id);
  expect(all).toHaveLength(leases.size);
  for (const few of [0, 1, 10_922, 10_923, 10_924, 30_000, leases.size - 1, leases.size, leases.size + 1]) {
    expect(Array.from(leases.after(few), ({ id }) => id)).toEqual(all.slice(few));
  }
});

test('a loop over all leases leaves out those that go meanwhile, and reaches those that come', () => {
  const leases = leasesOf(9n, -3n, 5n, 1n);
  const seen: bigint[] = [];
  for (const { id } of leases.all()) {
    seen.push(id);
    if (id !== -3n) continue;
    leases.remove(-3n);
    leases.remove(5n);
    // It gets the row of one that has gone.
    leases.grant(2n, 30, 77);
  }
  expect(seen).toEqual([9n, -3n, 1n, 2n]);
  expect(leases.get(2n)).toEqual({ id: 2n, ttl: 30, remainingTtl: 0, grantedAt: 77 });
});
