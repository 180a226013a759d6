/**
 * The leases that exist, as the log has made them. They are the same on every member and know no clock.
 *
 *     grant 7 (60 s)           7: 60 s, no keys
 *     put a lease 7            7: 60 s, a
 *     put b lease 7            7: 60 s, a b
 *     put a                    7: 60 s, b            a key belongs to the lease of its last put, or to none
 *     checkpoint 7 (21 s)      7: 60 s, 21 s left at the checkpoint, b
 *     revoke 7                 nothing, and b is deleted
 *
 * When a lease ends is a matter of its own: only the leader keeps time (lessor.ts), and it ends a lease by a revocation
 * in the log.
 */

import { assert, hashOfId, type Key, type KeysInOrder, RequestError, SplitMap } from '../base/index.ts';
import { Grants } from './grants.ts';
import { LeasedKeys } from './leased-keys.ts';
import { LEASE_TTL_SECONDS_MAX } from './limits.ts';

export interface Lease {
  /** An int64, and not 0. */
  readonly id: bigint;
  /** As granted, in seconds. */
  readonly ttl: number;
  /**
   * Seconds left at the last checkpoint. 0 without one, or if the lease was renewed after it: then the whole TTL is
   * left.
   */
  readonly remainingTtl: number;
  /** The index of the entry that granted it, which tells it from a later lease with the same id. 0 if unknown. */
  readonly grantedAt: number;
}

interface LeaseRecord extends Lease {
  remainingTtl: number;
  /** Its place in the order of grants. */
  readonly grant: number;
}

/** A lease, and its deadlines if this member leads. */
const LEASE_HEAP_BYTES = 400;

/** No lease. */
export const NO_LEASE = 0n;

export class Leases {
  readonly #leases = new SplitMap<bigint, LeaseRecord>(hashOfId);
  readonly #grants = new Grants<LeaseRecord>();
  readonly #keys = new LeasedKeys();

  get size(): number {
    return this.#leases.size;
  }

  /** The memory of leases and their keys, about. */
  get bytes(): number {
    return this.#leases.size * LEASE_HEAP_BYTES + this.#keys.bytes;
  }

  /** The part of `bytes` that is in V8's heap. */
  get heapBytes(): number {
    return this.#leases.size * LEASE_HEAP_BYTES + this.#keys.heapBytes;
  }

  exists(id: bigint): boolean {
    return this.#leases.has(id);
  }

  get(id: bigint): Lease | undefined {
    return this.#leases.get(id);
  }

  /** In the order of their grants. Leases may come and go during the loop. */
  all(): IterableIterator<Lease> {
    return this.#grants.after(0);
  }

  /** The same without the first few. */
  after(few: number): IterableIterator<Lease> {
    return this.#grants.after(few);
  }

  /** The keys of a lease: a view that changes with them. */
  keysOf(id: bigint): KeysInOrder {
    return this.#keys.keysOf(id);
  }

  leaseOf(key: Key): bigint {
    return this.#keys.leaseOf(key) ?? NO_LEASE;
  }

  /** Throws RequestError: leaseNotFound for id 0, leaseTtlTooLarge, leaseExists. */
  grant(id: bigint, ttl: number, grantedAt = 0): Lease {
    if (id === NO_LEASE) throw new RequestError('leaseNotFound');
    if (ttl > LEASE_TTL_SECONDS_MAX) throw new RequestError('leaseTtlTooLarge');
    if (this.#leases.has(id)) throw new RequestError('leaseExists');
    return this.restore({ id, ttl, remainingTtl: 0, grantedAt });
  }

  /** Adds a lease that was read from disk. */
  restore({ id, ttl, remainingTtl, grantedAt }: Lease): Lease {
    const lease: LeaseRecord = { id, ttl, remainingTtl, grantedAt, grant: this.#grants.next };
    this.#leases.set(id, lease);
    this.#grants.add(lease);
    return lease;
  }

  /** Throws RequestError leaseNotFound. Its keys must have been deleted. */
  remove(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) throw new RequestError('leaseNotFound');
    for (const key of this.keysOf(id).all()) this.#keys.detach(key);
    this.#leases.delete(id);
    this.#grants.delete(lease);
  }

  /** Sets the seconds that are left of a lease; 0 stands for the whole TTL. Returns undefined if the lease is gone. */
  checkpoint(id: bigint, remainingTtl: number): Lease | undefined {
    const lease = this.#leases.get(id);
    if (lease === undefined) return undefined;
    lease.remainingTtl = remainingTtl > 0 && remainingTtl < lease.ttl ? remainingTtl : 0;
    return lease;
  }

  /** The keys that are attached to a lease. Keys may come and go during the loop. */
  leased(): Iterable<readonly [key: Key, lease: bigint]> {
    return this.#keys.entries();
  }

  // ---- Calls from the store, for every put and delete ----

  /** The key was put with this lease, which must exist, or with none. */
  attach(key: Key, id: bigint): void {
    if (id === NO_LEASE) {
      this.detach(key);
      return;
    }
    assert(this.#leases.has(id), `missing: lease ${id} of a key`);
    this.#keys.attach(key, id);
  }

  detach(key: Key): void {
    this.#keys.detach(key);
  }
}
