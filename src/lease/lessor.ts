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
 * - Time is that of LeaseClock.
 * - Only a member that has applied everything of earlier terms is promoted, and a majority confirms each renewal after
 *   it was requested (node/lease/lease-keeper.ts). So everything that an earlier leader promised was promised before
 *   this one began to count.
 * - A lease whose revocation was proposed is renewed only if that proposal has certainly failed.
 * - Before a lease with a checkpoint is renewed, the checkpoint is cleared. Otherwise the next leader would count
 *   from it.
 *
 * After a promotion, leases that were granted at different times would all end within the same seconds. Those that are
 * too many for their second end in a later one.
 */

import { DeadlineHeap } from './deadline-heap.ts';
import { LeaseRows } from './lease-rows.ts';
import type { Lease, Leases } from './leases.ts';
import {
  CHECKPOINT_INTERVAL_MS,
  EXPIRY_RETRY_MS,
  LEASE_ENDS_PER_SECOND_MAX,
  LEASE_TIME_STEP_MS_MAX,
} from './limits.ts';
import { NO_ROW } from './row-index.ts';

// The columns of a lease whose time runs.
const ENDS_AT = 0;
const GRANTED_AT = 1;
/** 1: the log may have a checkpoint of it, applied or not. */
const IS_WRITTEN = 2;
/** 1: the log may have its revocation, committed or not, so the lease cannot be renewed. */
const IS_ENDING = 3;
const COLUMNS = 4;

/** The whole seconds left of a lease. */
export interface Checkpoint {
  readonly id: bigint;
  readonly remainingTtl: number;
  /** Only for the lease that this entry granted; undefined for any lease with the id. */
  readonly grantedAt?: number;
}

/**
 * `unknown`: the lease does not exist or is ending. `written`: its checkpoint must be cleared first. `ttl` is in
 * seconds.
 */
export type Renewal = { readonly kind: 'renewed'; readonly ttl: number } | { readonly kind: 'unknown' | 'written' };

const UNKNOWN: Renewal = { kind: 'unknown' };
const WRITTEN: Renewal = { kind: 'written' };

export class Lessor {
  readonly #leases: Leases;
  readonly #time: LeaseClock;
  readonly #extensionMs: number;
  readonly #timed = new LeaseRows(COLUMNS);
  /** The deadlines of these rows. */
  readonly #ends = new DeadlineHeap();
  readonly #checkpoints = new DeadlineHeap();
  /** Leases that were there at the promotion and have no end yet. */
  #promoting: Iterator<Lease> | undefined;
  readonly #spread = new Spread(LEASE_ENDS_PER_SECOND_MAX);

  /** `extensionMs` is an election timeout. All times are milliseconds of a monotonic clock. */
  constructor(leases: Leases, nowMs: number, extensionMs: number) {
    this.#leases = leases;
    this.#time = new LeaseClock(nowMs);
    this.#extensionMs = extensionMs;
    this.#promoting = leases.all();
  }

  /** Sets the ends of up to `leasesMax` leases found at the promotion. Returns true when all have one. */
  promote(nowMs: number, leasesMax: number): boolean {
    const now = this.#time.at(nowMs);
    for (let count = 0; this.#promoting !== undefined && count < leasesMax; count++) {
      const { value: lease, done } = this.#promoting.next();
      if (done === true) this.#promoting = undefined;
      else if (this.#timed.find(lease.id) === NO_ROW)
        this.#begin(lease, this.#spread.schedule(now + this.#extensionMs + leftMs(lease)), now);
    }
    return this.#promoting === undefined;
  }

  granted(id: bigint, nowMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    const now = this.#time.at(nowMs);
    this.#begin(lease, now + leftMs(lease), now);
  }

  /** A revocation was applied. */
  revoked(id: bigint): void {
    const row = this.#timed.delete(id);
    if (row !== NO_ROW) this.#clearDeadlines(row);
  }

  /** Starts the lease's TTL again. Only for a member that was the leader after the renewal was requested. */
  renew(id: bigint, nowMs: number): Renewal {
    const now = this.#time.at(nowMs);
    const lease = this.#leases.get(id);
    const row = this.#timed.find(id);
    const isTimed = row !== NO_ROW;
    if (lease === undefined || (isTimed && this.#isOver(row, now))) return UNKNOWN;
    if (lease.remainingTtl > 0 || (isTimed && this.#timed.get(row, IS_WRITTEN) === 1)) {
      // No checkpoint is made until this one has been cleared.
      if (isTimed) this.#checkpointLater(row, now);
      return WRITTEN;
    }
    const at = now + lease.ttl * 1000;
    if (isTimed) {
      // The lease may end later than that, for instance after a promotion.
      this.#setEnd(row, Math.max(this.#timed.get(row, ENDS_AT), at));
      this.#checkpointLater(row, now);
    } else this.#begin(lease, at, now);
    return { kind: 'renewed', ttl: lease.ttl };
  }

  /** An applied entry has cleared the checkpoint of the lease, so it can be renewed. */
  checkpointCleared(id: bigint): void {
    const row = this.#timed.find(id);
    if (row !== NO_ROW) this.#timed.set(row, IS_WRITTEN, 0);
  }

  /** Milliseconds left of a lease: 0 if it has ended and waits for its revocation, undefined if it does not exist. */
  remainingMs(id: bigint, nowMs: number): number | undefined {
    const now = this.#time.at(nowMs);
    const lease = this.#leases.get(id);
    if (lease === undefined) return undefined;
    const row = this.#timed.find(id);
    if (row === NO_ROW) return leftMs(lease);
    return this.#isOver(row, now) ? 0 : this.#timed.get(row, ENDS_AT) - now;
  }

  /**
   * Takes up to `leasesMax` expired leases, the earliest first. The caller revokes them, and calls `retry` if that
   * fails.
   */
  takeExpired(nowMs: number, leasesMax: number): readonly bigint[] {
    const now = this.#time.at(nowMs);
    const ids: bigint[] = [];
    while (ids.length < leasesMax && this.#ends.firstAt <= now) {
      const row = this.#ends.first;
      this.#clearDeadlines(row);
      ids.push(this.#timed.idOf(row));
    }
    return ids;
  }

  /** Milliseconds until a lease expires or a checkpoint is due, as far as is known. Infinite if there is neither. */
  untilDueMs(nowMs: number): number {
    const now = this.#time.at(nowMs);
    return Math.max(0, Math.min(this.#ends.firstAt, this.#checkpoints.firstAt) - now);
  }

  /**
   * The revocation has failed as far as is known, so the lease expires again a little later. `mayBeLogged`: the
   * revocation may be in the log and could still be committed, so the lease cannot be renewed meanwhile.
   */
  retry(id: bigint, nowMs: number, mayBeLogged: boolean): void {
    const row = this.#timed.find(id);
    if (row === NO_ROW) return;
    if (mayBeLogged) this.#timed.set(row, IS_ENDING, 1);
    this.#setEnd(row, this.#time.at(nowMs) + EXPIRY_RETRY_MS);
  }

  /** The checkpoints that are due, in whole seconds, rounded up. Each lease is due again after an interval. */
  takeCheckpoints(nowMs: number, leasesMax: number): readonly Checkpoint[] {
    const now = this.#time.at(nowMs);
    const timed = this.#timed;
    const due: Checkpoint[] = [];
    while (due.length < leasesMax && this.#checkpoints.firstAt <= now) {
      const row = this.#checkpoints.first;
      this.#checkpointLater(row, now);
      const remainingTtl = Math.ceil((timed.get(row, ENDS_AT) - now) / 1000);
      if (remainingTtl <= 0) continue;
      timed.set(row, IS_WRITTEN, 1);
      due.push({ id: timed.idOf(row), grantedAt: timed.get(row, GRANTED_AT), remainingTtl });
    }
    return due;
  }

  #begin(lease: Lease, at: number, now: number): void {
    const row = this.#timed.add(lease.id);
    this.#timed.set(row, GRANTED_AT, lease.grantedAt);
    this.#timed.set(row, IS_WRITTEN, lease.remainingTtl > 0 ? 1 : 0);
    this.#timed.set(row, IS_ENDING, 0);
    this.#setEnd(row, at);
    this.#checkpointLater(row, now);
  }

  #setEnd(row: number, at: number): void {
    this.#timed.set(row, ENDS_AT, at);
    this.#ends.set(row, at);
  }

  /** A lease that ends before the next checkpoint needs none. */
  #checkpointLater(row: number, now: number): void {
    const at = now + CHECKPOINT_INTERVAL_MS;
    if (this.#timed.get(row, ENDS_AT) > at) this.#checkpoints.set(row, at);
    else this.#checkpoints.delete(row);
  }

  #clearDeadlines(row: number): void {
    this.#ends.delete(row);
    this.#checkpoints.delete(row);
  }

  /** Whether the lease is at its end, or beyond. */
  #isOver(row: number, now: number): boolean {
    return this.#timed.get(row, IS_ENDING) === 1 || this.#timed.get(row, ENDS_AT) <= now;
  }
}

/**
 * The time by which leases end: the clock's, without the time in which the process was stopped.
 *
 *     clock    0   100   200            9 200   9 300        the process was stopped for nine seconds
 *     leases   0   100   200            1 200   1 300
 *
 * A process that is stopped, or whose event loop is blocked, cannot receive keepalives. If that time counted, leases
 * would end although their owners did everything right. So between two clock readings at most one step counts, and the
 * lessor must read the clock often. This time never runs faster than the clock, so no lease ends early.
 */
export class LeaseClock {
  #clockMs: number;
  #timeMs = 0;

  /** `clockMs` comes from a monotonic clock, here and below. */
  constructor(clockMs: number) {
    this.#clockMs = clockMs;
  }

  /** Milliseconds since the beginning. */
  at(clockMs: number): number {
    this.#timeMs += Math.min(Math.max(clockMs - this.#clockMs, 0), LEASE_TIME_STEP_MS_MAX);
    this.#clockMs = clockMs;
    return this.#timeMs;
  }
}

function leftMs({ ttl, remainingTtl }: Lease): number {
  return 1000 * (remainingTtl > 0 ? remainingTtl : ttl);
}

/**
 * Limits the expiries per second. An expiry whose second is full moves to the next second that is not.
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

  schedule(atMs: number): number {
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
