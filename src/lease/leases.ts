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

import { assert, type Key, type KeysInOrder, RequestError } from '../base/index.ts';
import { LeaseRows } from './lease-rows.ts';
import { LeasedKeys } from './leased-keys.ts';
import { LEASE_TTL_SECONDS_MAX } from './limits.ts';
import { NO_ROW, RowIndex } from './row-index.ts';

/** A lease as it was when it was looked up. */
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
  /**
   * The index of the entry that granted it, which distinguishes it from a later lease with the same id. 0 if unknown.
   */
  readonly grantedAt: number;
}

// The columns of a lease. GRANT is its position in the order of grants.
const TTL = 0;
const REMAINING_TTL = 1;
const GRANTED_AT = 2;
const GRANT = 3;
const COLUMNS = 4;

/** The memory that the leader needs for the deadlines of a lease. Any member may come to lead. */
const DEADLINES_BYTES = 110;

export const NO_LEASE = 0n;

export class Leases {
  readonly #rows = new LeaseRows(COLUMNS);
  readonly #byGrant = new RowIndex();
  #grants = 0;
  readonly #keys = new LeasedKeys();

  get size(): number {
    return this.#rows.size;
  }

  /** The memory of leases and their keys, about. */
  get bytes(): number {
    return this.#rows.bytes + this.#byGrant.bytes + this.size * DEADLINES_BYTES + this.#keys.bytes;
  }

  /** The part of `bytes` that is in V8's heap. */
  get heapBytes(): number {
    return this.#keys.heapBytes;
  }

  exists(id: bigint): boolean {
    return this.#rows.find(id) !== NO_ROW;
  }

  get(id: bigint): Lease | undefined {
    const row = this.#rows.find(id);
    return row === NO_ROW ? undefined : this.#leaseAt(row, id);
  }

  /** In the order of their grants. Leases may come and go during the loop. */
  all(): IterableIterator<Lease> {
    return this.after(0);
  }

  /** The same without the first few. */
  *after(few: number): IterableIterator<Lease> {
    for (let grant = this.#grantAfter(few); ; ) {
      const row = this.#byGrant.firstFrom(BigInt(grant));
      if (row === NO_ROW) return;
      grant = this.#rows.get(row, GRANT) + 1;
      yield this.#leaseAt(row, this.#rows.idOf(row));
    }
  }

  /** The keys of a lease: a view that changes with them. */
  keysOf(id: bigint): KeysInOrder {
    return this.#keys.keysOf(id);
  }

  /** Throws RequestError: leaseNotFound for id 0, leaseTtlTooLarge, leaseExists. */
  grant(id: bigint, ttl: number, grantedAt = 0): Lease {
    if (id === NO_LEASE) throw new RequestError('leaseNotFound');
    if (ttl > LEASE_TTL_SECONDS_MAX) throw new RequestError('leaseTtlTooLarge');
    if (this.exists(id)) throw new RequestError('leaseExists');
    return this.restore({ id, ttl, remainingTtl: 0, grantedAt });
  }

  /** Adds a lease that was read from disk. */
  restore(lease: Lease): Lease {
    const rows = this.#rows;
    const row = rows.add(lease.id);
    rows.set(row, TTL, lease.ttl);
    rows.set(row, REMAINING_TTL, lease.remainingTtl);
    rows.set(row, GRANTED_AT, lease.grantedAt);
    rows.set(row, GRANT, this.#grants);
    this.#byGrant.add(BigInt(this.#grants++), row);
    return lease;
  }

  /** Throws RequestError leaseNotFound. Its keys must have been deleted. */
  remove(id: bigint): void {
    const row = this.#rows.delete(id);
    if (row === NO_ROW) throw new RequestError('leaseNotFound');
    this.#byGrant.delete(BigInt(this.#rows.get(row, GRANT)));
    for (const key of this.keysOf(id).all()) this.#keys.detach(key);
  }

  /** Sets the seconds that are left of a lease; 0 stands for the whole TTL. Returns undefined if the lease is gone. */
  checkpoint(id: bigint, remainingTtl: number): Lease | undefined {
    const row = this.#rows.find(id);
    if (row === NO_ROW) return undefined;
    const isPart = remainingTtl > 0 && remainingTtl < this.#rows.get(row, TTL);
    this.#rows.set(row, REMAINING_TTL, isPart ? remainingTtl : 0);
    return this.#leaseAt(row, id);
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
    assert(this.exists(id), () => `missing: lease ${id} of a key`);
    this.#keys.attach(key, id);
  }

  detach(key: Key): void {
    this.#keys.detach(key);
  }

  #leaseAt(row: number, id: bigint): Lease {
    const rows = this.#rows;
    return {
      id,
      ttl: rows.get(row, TTL),
      remainingTtl: rows.get(row, REMAINING_TTL),
      grantedAt: rows.get(row, GRANTED_AT),
    };
  }

  /** The first position in the order of grants that has so many leases before it. */
  #grantAfter(few: number): number {
    let low = 0;
    for (let high = few === 0 ? 0 : this.#grants; low < high; ) {
      const middle = Math.floor((low + high) / 2);
      if (this.#byGrant.countBelow(BigInt(middle)) < few) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
