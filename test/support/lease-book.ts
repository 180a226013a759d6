/** Leases for tests of the store. */

import type { Key, KeysInOrder } from '../../src/base/index.ts';
import { Leases } from '../../src/lease/index.ts';

/** The leases of these ids, with no keys yet. */
export function leasesOf(...ids: bigint[]): Leases {
  const leases = new Leases();
  for (const id of ids) leases.grant(id, 60);
  return leases;
}

/** These keys as those of a lease. */
export function keysInOrder(keys: Iterable<Key>): KeysInOrder {
  const leases = leasesOf(1n);
  for (const key of keys) leases.attach(key, 1n);
  return leases.keysOf(1n);
}
