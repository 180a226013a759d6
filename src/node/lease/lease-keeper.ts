/**
 * Keeps the time of the leases. Which leases exist comes from the log and is the same on every member (machine). Only
 * the leader knows when they end:
 *
 *     leads, and has applied an entry of its own term   ->  primary: creates a Lessor, in slices
 *     every tick    expired leases                      ->  revoke, through the log
 *                   long leases, every five minutes     ->  checkpoint, through the log
 *     a keepalive   a majority confirms the leader      ->  the Lessor renews the TTL
 *     leads no more                                     ->  drops the Lessor
 *
 * A primary's proposals are valid in its own term only. So a deposed leader that does not know it yet cannot end a
 * lease that its successor has renewed.
 */

import {
  type Clock,
  type Failpoints,
  type Key,
  type Logger,
  RequestError,
  STEP_RECORDS,
  type Timer,
} from '../../base/index.ts';
import {
  encodeLeaseCheckpoint,
  encodeLeaseRevoke,
  type PeerLeaseRequest,
  type PeerResponse,
} from '../../codec/index.ts';
import {
  CHECKPOINT_LEASES_MAX,
  type Checkpoint,
  LEASE_EXPIRIES_PER_SECOND_MAX,
  type Leases,
  Lessor,
} from '../../lease/index.ts';
import type { LeaseRevokeRequest, MachineRequest } from '../../machine/index.ts';
import type { RevisionEvents, Store } from '../../mvcc/index.ts';
import { Slices } from '../../scheduler/index.ts';
import type { ReplicatedLog } from '../log/log.ts';
import type { Proposer } from '../propose/proposer.ts';
import type { Reader } from '../read/reader.ts';

/**
 * The shortest and the longest time between two looks for expired leases. A lease lasts a second at least, so none that
 * begins after a look ends before the next one. The longest time is also below LEASE_TIME_STEP_MS_MAX.
 */
export const LEASE_TICK_MS = 100;
const LEASE_TICK_MS_MAX = 500;
const EXPIRIES_PER_TICK_MAX: number = (LEASE_EXPIRIES_PER_SECOND_MAX * LEASE_TICK_MS) / 1000;
/** Revocations at a time. Others wait. */
const EXPIRIES_PENDING_MAX = 500;
/** Leases whose ends are computed between two readings of the clock. */
const PROMOTION_STEP_LEASES = 256;
/**
 * The first pass renews most leases. More are needed for leases that were unknown, and for those whose remaining time
 * had to be reset first.
 */
const RENEWAL_PASSES_MAX = 4;
/**
 * Names the grant of a lease from a snapshot of etcd. Its 0 would be left out of the revocation, which would then end
 * any lease with the id. Entry 1 grants no lease, so it matches only one whose grant is unknown.
 */
const BEFORE_ALL_GRANTS = 1;

export interface LeaseCounts {
  renewed: number;
  expired: number;
}

export interface LeaseKeeperOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly log: ReplicatedLog;
  readonly proposer: Proposer;
  readonly reader: Reader;
  /** The leases as this member has applied them. */
  readonly leases: () => Leases;
  /** A new leader extends every lease by this: an election timeout. */
  readonly extensionMs: number;
  readonly failpoints?: Failpoints | undefined;
}

interface Primary {
  readonly term: number;
  readonly lessor: Lessor;
}

export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions;
  readonly counts: LeaseCounts = { renewed: 0, expired: 0 };
  #primary: Primary | undefined;
  #expiriesPending = 0;
  #timer: Timer | undefined;

  constructor(options: LeaseKeeperOptions) {
    this.#options = options;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  // ---- Called by the applier ----

  /** Everything up to an entry of this term has been applied. */
  advanced(term: number): void {
    const { clock, extensionMs, leases, log } = this.#options;
    if (this.#primary?.term === log.term || !log.isLeader || term !== log.term) return;
    // An entry of its own term is applied, so all entries of earlier terms are.
    const lessor = new Lessor(leases(), clock.now(), extensionMs);
    this.#primary = { term, lessor };
    this.#timer?.cancel();
    this.#tickLater(lessor);
    void this.#promote(lessor);
  }

  applied(request: MachineRequest, ok: boolean): void {
    const { clock } = this.#options;
    if (!ok || this.#primary === undefined) return;
    if (request.kind === 'leaseGrant') this.#primary.lessor.granted(request.id, clock.now());
    else if (request.kind === 'leaseRevoke') this.#primary.lessor.revoked(request.id);
  }

  /** The state has been replaced by a snapshot, so this member does not lead. */
  replaced(): void {
    this.#primary = undefined;
  }

  // ---- Requests of this member and of others ----

  /** Serves a request of another member. */
  async serve(request: PeerLeaseRequest): Promise<PeerResponse> {
    if (request.kind === 'renewLeases') await this.#options.failpoints?.reach('beforeServeHTTPLeaseRenew');
    else await this.#options.failpoints?.reach('beforeLookupWhenForwardLeaseTimeToLive');
    return (await this.serveHere(request)) ?? { kind: 'rejected' };
  }

  /** The lessor, if this member is the primary. */
  #lessor(): Lessor | undefined {
    const { log } = this.#options;
    return this.#primary !== undefined && log.isLeader && this.#primary.term === log.term
      ? this.#primary.lessor
      : undefined;
  }

  /** Undefined if this member is not the primary, or could not confirm that it is. */
  async serveHere(request: PeerLeaseRequest): Promise<PeerResponse | undefined> {
    try {
      if (request.kind === 'leaseTime') return await this.#timeHere(request.id, request.withKeys);
      return await this.#renewHere(request.ids);
    } catch (error) {
      if (error instanceof RequestError && error.code !== 'stopped') return undefined;
      throw error;
    }
  }

  async #timeHere(id: bigint, withKeys: boolean): Promise<PeerResponse | undefined> {
    const { clock, leases, reader } = this.#options;
    await reader.readIndex();
    await this.#options.failpoints?.reach('beforeLookupWhenLeaseTimeToLive');
    const lessor = this.#lessor();
    if (lessor === undefined) return undefined;
    const remainingMs = lessor.remainingMs(id, clock.now());
    const lease = leases().get(id);
    if (lease === undefined || remainingMs === undefined) {
      return { kind: 'leaseTime', time: { ttl: -1, grantedTtl: 0, keys: [] } };
    }
    const keys = withKeys ? leases().keysOf(id).all() : [];
    return { kind: 'leaseTime', time: { ttl: Math.floor(remainingMs / 1000), grantedTtl: lease.ttl, keys } };
  }

  /**
   * Renews leases without waiting for entries to be applied. One ReadIndex request serves all renewals of this
   * tick. Only two kinds of lease wait: those that this member does not know yet, and those whose remaining time is in
   * the log and must be reset first.
   *
   * So a lease may be renewed although another member has already applied its revocation. This gives the lease no more
   * time, because the revocation is in the log. Its holder learns of it from the next keepalive, as if the revocation
   * had come right after the response. An expired lease is not renewed once this member has proposed to revoke it
   * (Lessor).
   */
  async #renewHere(ids: readonly bigint[]): Promise<PeerResponse | undefined> {
    const { clock, log, reader } = this.#options;
    await log.readIndex();
    await this.#options.failpoints?.reach('beforeCheckpointInLeaseRenew');
    const ttls = ids.map(() => 0);
    let left = ids.map((_, i) => i);
    for (let pass = 1; ; pass++) {
      const lessor = this.#lessor();
      if (lessor === undefined) return undefined;
      const now = clock.now();
      const unknown: number[] = [];
      const written: number[] = [];
      for (const i of left) {
        const renewal = lessor.renew(ids[i] ?? 0n, now);
        if (renewal.kind === 'renewed') ttls[i] = renewal.ttl;
        else (renewal.kind === 'unknown' ? unknown : written).push(i);
      }
      const isLast = pass === RENEWAL_PASSES_MAX;
      if (isLast && written.length > 0) return undefined;
      left = [...(pass === 1 ? unknown : []), ...written];
      if (left.length === 0) break;
      if (pass === 1 && unknown.length > 0) await reader.readIndex();
      if (written.length > 0) await this.#takeBack(written.map((i) => ids[i] ?? 0n));
    }
    this.counts.renewed += ttls.filter((ttl) => ttl > 0).length;
    return { kind: 'renewedLeases', ttls };
  }

  /** Resets the remaining times in the log. Rejects with a RequestError. */
  async #takeBack(ids: readonly bigint[]): Promise<void> {
    const primary = this.#primary;
    if (primary === undefined) throw new RequestError('notLeader');
    for (let at = 0; at < ids.length; at += CHECKPOINT_LEASES_MAX) {
      const some = ids.slice(at, at + CHECKPOINT_LEASES_MAX);
      await this.#checkpoint(
        primary.term,
        some.map((id) => ({ id, remainingTtl: 0 })),
      );
      for (const id of some) primary.lessor.checkpointCleared(id);
    }
  }

  async #checkpoint(term: number, checkpoints: readonly Checkpoint[]): Promise<void> {
    const request = encodeLeaseCheckpoint({ kind: 'leaseCheckpoint', checkpoints });
    const outcome = await this.#options.proposer.proposeAsLeader(term, {
      kind: 'leaseCheckpoint',
      request,
      by: 'member',
    });
    if (!outcome.ok) throw new RequestError(outcome.error);
  }

  // ---- The primary's work ----

  /** In slices. Never rejects. */
  async #promote(lessor: Lessor): Promise<void> {
    const { clock, leases, logger, log } = this.#options;
    const slices = new Slices(clock);
    while (!lessor.promote(clock.now(), PROMOTION_STEP_LEASES)) {
      if (!slices.isOver) continue;
      await slices.next();
      if (this.#lessor() !== lessor) return;
    }
    logger.info('keeps the time of the leases', { 'raft-term': log.term, leases: leases().size });
  }

  /** Ticks as long as this member is the primary. */
  #tickLater(lessor: Lessor): void {
    const { clock } = this.#options;
    const delayMs = Math.max(LEASE_TICK_MS, Math.min(lessor.untilDueMs(clock.now()), LEASE_TICK_MS_MAX));
    this.#timer = clock.after(delayMs, () => {
      if (this.#lessor() !== lessor) return;
      this.#tick(lessor);
      this.#tickLater(lessor);
    });
  }

  #tick(lessor: Lessor): void {
    const { term } = this.#options.log;
    const now = this.#options.clock.now();
    const capacity = Math.min(EXPIRIES_PER_TICK_MAX, EXPIRIES_PENDING_MAX - this.#expiriesPending);
    for (const id of lessor.takeExpired(now, capacity)) void this.#expire(id, term, lessor);
    const due = lessor.takeCheckpoints(now, CHECKPOINT_LEASES_MAX);
    if (due.length > 0) void this.#writeDown(due, term);
  }

  /** Never rejects: a revocation that fails is tried again. */
  async #expire(id: bigint, term: number, lessor: Lessor): Promise<void> {
    this.#expiriesPending++;
    // A new lease with the same id may exist when this is applied.
    const grantedAt = (): number | undefined => this.#options.leases().get(id)?.grantedAt;
    const meant = grantedAt();
    const retry = (mayBeLogged: boolean): void => {
      if (grantedAt() === meant) lessor.retry(id, this.#options.clock.now(), mayBeLogged);
    };
    try {
      const request = encodeLeaseRevoke({ kind: 'leaseRevoke', id, grantedAt: meant || BEFORE_ALL_GRANTS });
      const outcome = await this.#options.proposer.proposeAsLeader(term, {
        kind: 'leaseRevoke',
        request,
        by: 'member',
      });
      if (outcome.ok) this.counts.expired++;
      // If another request has revoked it, the lessor knows. Any other reason, such as an alarm, may pass.
      else retry(false);
    } catch (error) {
      this.#options.logger.debug('could not revoke a lease at its end', { id, error });
      const isRejected = error instanceof RequestError && error.definite;
      retry(!isRejected);
    } finally {
      this.#expiriesPending--;
    }
  }

  /** Never rejects: the next checkpoint is due in five minutes. Without one a lease may end later, never earlier. */
  async #writeDown(due: readonly Checkpoint[], term: number): Promise<void> {
    try {
      await this.#checkpoint(term, due);
    } catch (error) {
      this.#options.logger.warn('could not write down what is left of leases', { leases: due.length, error });
    }
  }
}

export interface EndedLease {
  readonly id: bigint;
  /** Otherwise a client has revoked it. */
  readonly hasExpired: boolean;
  /** The store's revision afterwards. */
  readonly revision: number;
  /** How many keys were deleted with it, and the first of them. */
  readonly deleted: number;
  readonly firstKeys: readonly Key[];
}

/**
 * Describes the end of a lease that has just been applied.
 *
 * The events of a large revision are only in the store.
 */
export function endedLease(request: LeaseRevokeRequest, events: RevisionEvents, store: Store): EndedLease {
  const revision = store.currentRevision;
  const deleted = events?.length ?? store.operationsOf(revision);
  const first = events?.slice(0, STEP_RECORDS) ?? store.eventsOf(revision, 0, Math.min(deleted, STEP_RECORDS));
  // Only the leader's own revocations name the grant.
  const hasExpired = (request.grantedAt ?? 0) > 0;
  return { id: request.id, hasExpired, revision, deleted, firstKeys: first.map(({ key }) => key) };
}
