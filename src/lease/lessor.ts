/**
 * Decides when leases end. Only the leader keeps this, for as long as it leads. A new leader knows the leases
 * (leases.ts) but not when they were renewed, so it begins again and gives more time rather than less:
 *
 *     promoted at 100 s, with an election timeout of 1 s
 *       lease 7, 60 s                        ends at 161
 *       lease 8, 3600 s, checkpoint 900 s    ends at 1001
 *
 * The rule behind all this: a lease never ends before its TTL has passed since its grant or last renewal, by any
 * member's clock.
 *
 * - Time is that of lease-time.ts.
 * - Only a member that has applied everything of earlier terms is promoted, and a majority confirms each renewal after
 *   it was asked for (node/lease-keeper.ts). So everything that an earlier leader promised was promised before this one
 *   began to count.
 * - A lease whose revocation was proposed is renewed only if that proposal has certainly failed.
 * - Before a lease with a checkpoint is renewed, the checkpoint is taken back. Otherwise the next leader would count
 *   from it.
 *
 * After a promotion, leases that were granted at different times would all end within the same seconds. Those that are
 * too many for their second end in a later one.
 */

import { hashOfId, SplitMap } from '../base/index.ts';
import { type Deadline, DeadlineHeap } from './deadline-heap.ts';
import { LeaseTime } from './lease-time.ts';
import type { Lease, Leases } from './leases.ts';
import { CHECKPOINT_INTERVAL_MS, EXPIRY_RETRY_MS, LEASE_ENDS_PER_SECOND_MAX } from './limits.ts';

/** When a lease ends, and when its next checkpoint is due. */
class Timed implements Deadline {
  readonly lease: Lease;
  at = 0;
  place = -1;
  readonly checkpoint: CheckpointDeadline = new CheckpointDeadline(this);
  /** The log may have a checkpoint of it, applied or not. */
  isWritten: boolean;
  /** The log may have its revocation, committed or not, so the lease cannot be renewed. */
  isEnding = false;

  constructor(lease: Lease) {
    this.lease = lease;
    this.isWritten = lease.remainingTtl > 0;
  }
}

class CheckpointDeadline implements Deadline {
  readonly timed: Timed;
  at = 0;
  place = -1;

  constructor(timed: Timed) {
    this.timed = timed;
  }
}

/** The whole seconds left of a lease. */
export interface Checkpoint {
  readonly id: bigint;
  readonly remainingTtl: number;
  /** Only for the lease that this entry granted; undefined for any lease with the id. */
  readonly grantedAt?: number;
}

/**
 * `unknown`: the lease does not exist or is ending. `written`: its checkpoint must be taken back first. `ttl` is in
 * seconds.
 */
export type Renewal = { readonly kind: 'renewed'; readonly ttl: number } | { readonly kind: 'unknown' | 'written' };

const NEVER = { at: Number.POSITIVE_INFINITY };

const UNKNOWN: Renewal = { kind: 'unknown' };
const WRITTEN: Renewal = { kind: 'written' };

export class Lessor {
  readonly #leases: Leases;
  readonly #time: LeaseTime;
  readonly #extensionMs: number;
  readonly #timed = new SplitMap<bigint, Timed>(hashOfId);
  readonly #ends = new DeadlineHeap<Timed>();
  readonly #checkpoints = new DeadlineHeap<CheckpointDeadline>();
  /** Leases that were there at the promotion and have no end yet. */
  #promoting: Iterator<Lease> | undefined;
  readonly #spread = new Spread(LEASE_ENDS_PER_SECOND_MAX);

  /** `extensionMs` is an election timeout. All times are milliseconds of a monotonic clock. */
  constructor(leases: Leases, nowMs: number, extensionMs: number) {
    this.#leases = leases;
    this.#time = new LeaseTime(nowMs);
    this.#extensionMs = extensionMs;
    this.#promoting = leases.all();
  }

  /** Sets the ends of up to `leasesMax` leases found at the promotion. Returns true when all have one. */
  promote(nowMs: number, leasesMax: number): boolean {
    const now = this.#time.at(nowMs);
    for (let count = 0; this.#promoting !== undefined && count < leasesMax; count++) {
      const { value: lease, done } = this.#promoting.next();
      if (done === true) this.#promoting = undefined;
      else if (!this.#timed.has(lease.id))
        this.#begin(lease, this.#spread.place(now + this.#extensionMs + leftMs(lease)), now);
    }
    return this.#promoting === undefined;
  }

  /** A grant was applied. */
  granted(id: bigint, nowMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    const now = this.#time.at(nowMs);
    this.#begin(lease, now + leftMs(lease), now);
  }

  /** A revocation was applied. */
  revoked(id: bigint): void {
    const timed = this.#timed.get(id);
    if (timed === undefined) return;
    this.#ends.delete(timed);
    this.#checkpoints.delete(timed.checkpoint);
    this.#timed.delete(id);
  }

  /** Starts the lease's TTL again. Only for a member that was the leader after the renewal was asked for. */
  renew(id: bigint, nowMs: number): Renewal {
    const now = this.#time.at(nowMs);
    const lease = this.#leases.get(id);
    const timed = this.#timed.get(id);
    if (lease === undefined || (timed !== undefined && isOver(timed, now))) return UNKNOWN;
    if (lease.remainingTtl > 0 || timed?.isWritten === true) {
      // No checkpoint is made until this one has been taken back.
      if (timed !== undefined) this.#checkpointLater(timed, now);
      return WRITTEN;
    }
    const at = now + lease.ttl * 1000;
    if (timed === undefined) this.#begin(lease, at, now);
    else {
      // The lease may end later than that, for instance after a promotion.
      this.#ends.set(timed, Math.max(timed.at, at));
      this.#checkpointLater(timed, now);
    }
    return { kind: 'renewed', ttl: lease.ttl };
  }

  /** An applied entry has taken back the checkpoint of the lease, so it can be renewed. */
  takenBack(id: bigint): void {
    const timed = this.#timed.get(id);
    if (timed !== undefined) timed.isWritten = false;
  }

  /** Milliseconds left of a lease: 0 if it has ended and waits for its revocation, undefined if it does not exist. */
  remainingMs(id: bigint, nowMs: number): number | undefined {
    const now = this.#time.at(nowMs);
    const lease = this.#leases.get(id);
    if (lease === undefined) return undefined;
    const timed = this.#timed.get(id);
    return timed === undefined ? leftMs(lease) : isOver(timed, now) ? 0 : timed.at - now;
  }

  /**
   * Takes up to `leasesMax` expired leases, the earliest first. The caller revokes them, and calls `retry` if that
   * fails.
   */
  takeExpired(nowMs: number, leasesMax: number): readonly bigint[] {
    const now = this.#time.at(nowMs);
    const ids: bigint[] = [];
    while (ids.length < leasesMax) {
      const { first } = this.#ends;
      if (first === undefined || first.at > now) break;
      this.#ends.delete(first);
      this.#checkpoints.delete(first.checkpoint);
      ids.push(first.lease.id);
    }
    return ids;
  }

  /** Milliseconds until a lease expires or a checkpoint is due, as far as is known. Infinite if there is neither. */
  untilDueMs(nowMs: number): number {
    const now = this.#time.at(nowMs);
    const { first: end = NEVER } = this.#ends;
    const { first: checkpoint = NEVER } = this.#checkpoints;
    return Math.max(0, Math.min(end.at, checkpoint.at) - now);
  }

  /**
   * The revocation has failed as far as is known, so the lease expires again a little later. `mayBeLogged`: the
   * revocation may be in the log and could still be committed, so the lease cannot be renewed meanwhile.
   */
  retry(id: bigint, nowMs: number, mayBeLogged: boolean): void {
    const timed = this.#timed.get(id);
    if (timed === undefined) return;
    if (mayBeLogged) timed.isEnding = true;
    this.#ends.set(timed, this.#time.at(nowMs) + EXPIRY_RETRY_MS);
  }

  /** The checkpoints that are due, in whole seconds, rounded up. Each lease is due again after an interval. */
  takeCheckpoints(nowMs: number, leasesMax: number): readonly Checkpoint[] {
    const now = this.#time.at(nowMs);
    const due: Checkpoint[] = [];
    while (due.length < leasesMax) {
      const { first } = this.#checkpoints;
      if (first === undefined || first.at > now) break;
      const { timed } = first;
      this.#checkpointLater(timed, now);
      if (timed.at <= now) continue;
      timed.isWritten = true;
      const { id, grantedAt } = timed.lease;
      due.push({ id, grantedAt, remainingTtl: Math.ceil((timed.at - now) / 1000) });
    }
    return due;
  }

  #begin(lease: Lease, at: number, now: number): void {
    const timed = new Timed(lease);
    this.#timed.set(lease.id, timed);
    this.#ends.set(timed, at);
    this.#checkpointLater(timed, now);
  }

  /** A lease that ends before the next checkpoint needs none. */
  #checkpointLater(timed: Timed, now: number): void {
    const at = now + CHECKPOINT_INTERVAL_MS;
    if (timed.at > at) this.#checkpoints.set(timed.checkpoint, at);
    else this.#checkpoints.delete(timed.checkpoint);
  }
}

/** Whether it is at its end, or beyond. */
function isOver({ at, isEnding }: Timed, now: number): boolean {
  return isEnding || at <= now;
}

function leftMs({ ttl, remainingTtl }: Lease): number {
  return 1000 * (remainingTtl > 0 ? remainingTtl : ttl);
}

/**
 * Finds a second for each end that is not full yet: its own, or a later one.
 *
 *     at most 2 a second     5.1  5.7  5.2  6.9  5.3     ->     5.1  5.7  6.2  6.9  7.3
 */
class Spread {
  readonly #max: number;
  readonly #counts = new Map<number, number>();
  /** From a full second to a later one that was not full when it was last looked at. */
  readonly #next = new Map<number, number>();

  constructor(max: number) {
    this.#max = max;
  }

  place(atMs: number): number {
    const wanted = Math.floor(atMs / 1000);
    const second = this.#free(wanted);
    this.#counts.set(second, (this.#counts.get(second) ?? 0) + 1);
    return atMs + (second - wanted) * 1000;
  }

  #free(from: number): number {
    const passed: number[] = [];
    let second = from;
    while ((this.#counts.get(second) ?? 0) >= this.#max) {
      passed.push(second);
      second = this.#next.get(second) ?? second + 1;
    }
    for (const full of passed) this.#next.set(full, second);
    return second;
  }
}
