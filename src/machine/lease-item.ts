/**
 * A lease on disk: an item of its own, so that a grant or a revocation writes no other lease.
 *
 *     lease/694d5b7c2a3f1e08     TTL and the seconds left at the last checkpoint; the entry that granted it
 */

import { assert, type Bytes } from '../base/index.ts';
import type { Lease } from '../lease/index.ts';

/** The name of these items in the backend. */
export const LEASE_ITEMS = 'lease';

const NAME_DIGITS = 16;
/** Three floating point numbers, big endian: exact for whole numbers of 53 bits. */
const LEASE_BYTES = 24;
/** Builds before format 1 did not store the entry that granted the lease. */
const LEASE_BYTES_BEFORE = 16;

/** The lease that is being encoded. A view of a new array would make V8 allocate memory outside of its heap. */
const NUMBERS = new DataView(new ArrayBuffer(LEASE_BYTES));
const NUMBERS_AS_BYTES = new Uint8Array(NUMBERS.buffer);

/** The id, as etcd's tools print it but of equal length. */
export function leaseName(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(NAME_DIGITS, '0');
}

export function encodeLease({ ttl, remainingTtl, grantedAt }: Lease): Bytes {
  NUMBERS.setFloat64(0, ttl);
  NUMBERS.setFloat64(8, remainingTtl);
  NUMBERS.setFloat64(16, grantedAt);
  return NUMBERS_AS_BYTES.slice();
}

export function decodeLease(name: string, bytes: Bytes): Lease {
  const isWhole = bytes.length === LEASE_BYTES;
  assert(
    name.length === NAME_DIGITS && (isWhole || bytes.length === LEASE_BYTES_BEFORE),
    `no lease: ${name}, ${bytes.length} bytes`,
  );
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return {
    id: BigInt.asIntN(64, BigInt(`0x${name}`)),
    ttl: view.getFloat64(0),
    remainingTtl: view.getFloat64(8),
    grantedAt: isWhole ? view.getFloat64(16) : 0,
  };
}
