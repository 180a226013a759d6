/**
 * The replicated state machine: every member applies every entry of the log to it, in order (Ongaro, section
 * 3.2).
 *
 *     entry -> request -> apply -> the result, for the client
 *                            \---> events, for the watchers
 *                            \---> writes, in the backend's open batch
 *
 * It depends on the entries alone: the same entries give the same state, the same results and the same bytes on every
 * member. So a request is rejected here by state that came from the log. A rejection is a result, not an exception: it
 * changes nothing, and it is the same everywhere.
 */

import { type Author, AuthStore, isAuthRequest, NOBODY } from '../auth/index.ts';
import { type Bytes, type ErrorCode, present, RequestError, unreachable } from '../base/index.ts';
import type { Checkpoint, Lease, Leases } from '../lease/index.ts';
import {
  type CompactionJob,
  type Event,
  finish,
  KEYS_PER_STEP,
  type OperationResult,
  type RevisionEvents,
  type Steps,
  type Store,
} from '../mvcc/index.ts';
import { type Alarm, Alarms } from './alarm.ts';
import { encodeLease, LEASE_ITEMS, leaseName } from './lease-item.ts';
import { decodeMembership, encodeMembership, Membership } from './membership.ts';
import { checkRequest } from './permission.ts';
import {
  type AlarmRequest,
  costBytes,
  type LeaseGrantRequest,
  type LeaseRevokeRequest,
  type MachineRequest,
} from './request.ts';

/** Small named values beside the store, written with the backend's batches. storage/ implements it. */
export interface StateBackend {
  getState(name: string): Bytes | undefined;
  putState(name: string, value: Bytes): void;
  /** Writes one of many values of a kind. They are read only at the start. */
  putItem(kind: string, name: string, value: Bytes): void;
  deleteItem(kind: string, name: string): void;
}

export interface AlarmResult {
  readonly kind: 'alarm';
  readonly alarms: readonly Alarm[];
  readonly revision: number;
}

export interface CompactionStarted {
  readonly kind: 'compaction';
  readonly revision: number;
  readonly job: CompactionJob;
}

export interface MembershipResult {
  readonly kind: 'membership';
  readonly revision: number;
}

export interface LeaseGrantResult {
  readonly kind: 'leaseGrant';
  readonly id: bigint;
  readonly ttl: number;
  readonly revision: number;
}

/** A lease was revoked, or leases were checkpointed. */
export interface LeaseResult {
  readonly kind: 'lease';
  readonly revision: number;
}

export type MachineResult =
  | OperationResult
  | CompactionStarted
  | AlarmResult
  | MembershipResult
  | LeaseGrantResult
  | LeaseResult
  | AuthResult;

/** Users, roles or permissions have been changed. */
export interface AuthResult {
  readonly kind: 'auth';
  readonly revision: number;
}

export type Applied =
  | { readonly ok: true; readonly result: MachineResult; readonly events: RevisionEvents }
  | { readonly ok: false; readonly error: ErrorCode };

/**
 * Requests that the CORRUPT alarm forbids: those that change keys, or the leases that keep them. Authenticating,
 * replacing members and disarming the alarm stay possible.
 */
const OF_DATA: ReadonlySet<MachineRequest['kind']> = new Set([
  'put',
  'deleteRange',
  'txn',
  'compaction',
  'leaseGrant',
  'leaseRevoke',
]);

const NO_EVENTS: readonly Event[] = [];
export const ALARMS_STATE = 'alarms';
export const MEMBERSHIP_STATE = 'membership';
/**
 * The name of Raft's configuration at the applied entry. A member that starts from this state as a snapshot needs it.
 */
export const CONFIGURATION_STATE = 'configuration';

export class Machine {
  readonly store: Store;
  readonly #state: StateBackend;
  readonly #alarms: Alarms;
  readonly membership: Membership;
  readonly leases: Leases;
  readonly auth: AuthStore;

  /** The store, the state and the leases must have been loaded. */
  constructor(store: Store, state: StateBackend, leases: Leases) {
    this.store = store;
    this.leases = leases;
    this.#state = state;
    const alarms = state.getState(ALARMS_STATE);
    this.#alarms = alarms === undefined ? new Alarms() : Alarms.decode(alarms);
    const membership = state.getState(MEMBERSHIP_STATE);
    this.membership = new Membership(membership === undefined ? undefined : decodeMembership(membership));
    this.auth = new AuthStore(state);
  }

  alarms(): readonly Alarm[] {
    return this.#alarms.list();
  }

  /** Whether the request may block the event loop for too long. If so, use applySteps. */
  isLong(request: MachineRequest): boolean {
    if (request.kind === 'deleteRange' || request.kind === 'txn') return this.store.isLong(request);
    if (request.kind === 'leaseRevoke') return this.leases.keysOf(request.id).size > KEYS_PER_STEP;
    return isAuthRequest(request) && this.auth.isLong(request);
  }

  /**
   * Applies the request of the entry at `index`, if its author has the permission. Throws only for a broken
   * invariant.
   */
  apply(request: MachineRequest, author: Author = NOBODY, index = 0): Applied {
    try {
      this.#check(request, author);
      return this.#carryOut(request, index);
    } catch (error) {
      return rejectedBy(error);
    }
  }

  /**
   * The same in steps. Until the last step, readers see none of its changes, except that keys leave their leases. Apply
   * nothing else meanwhile.
   */
  *applySteps(request: MachineRequest, author: Author = NOBODY, index = 0): Steps<Applied> {
    try {
      this.#check(request, author);
      if (request.kind === 'leaseRevoke') return yield* this.#revokeLease(request);
      if (isAuthRequest(request)) {
        yield* this.auth.applySteps(request);
        return this.#authChanged();
      }
      if (request.kind !== 'deleteRange' && request.kind !== 'txn') return this.#carryOut(request, index);
      const { result, events } = yield* this.store.applySteps(request);
      return { ok: true, result, events };
    } catch (error) {
      return rejectedBy(error);
    }
  }

  /** Throws RequestError. */
  #check(request: MachineRequest, author: Author): void {
    const rejection = this.#rejection(request);
    if (rejection !== undefined) throw new RequestError(rejection);
    checkRequest(this.auth, author, request, this.leases);
  }

  /** Why an alarm forbids the request, if one does. */
  #rejection(request: MachineRequest): ErrorCode | undefined {
    if (!OF_DATA.has(request.kind)) return undefined;
    if (this.#alarms.has('corrupt')) return 'corrupt';
    if (this.#alarms.has('nospace') && costBytes(request) > 0) return 'noSpace';
    return undefined;
  }

  #carryOut(request: MachineRequest, index: number): Applied {
    if (isAuthRequest(request)) {
      this.auth.apply(request);
      return this.#authChanged();
    }
    switch (request.kind) {
      case 'put':
      case 'deleteRange':
      case 'txn': {
        const { result, events } = this.store.apply(request);
        return { ok: true, result, events };
      }
      case 'compaction': {
        const job = this.store.compact(request.revision);
        return {
          ok: true,
          result: { kind: 'compaction', revision: this.store.currentRevision, job },
          events: NO_EVENTS,
        };
      }
      case 'alarm':
        return { ok: true, result: this.#applyAlarm(request), events: NO_EVENTS };
      case 'configuration':
        this.membership.change(request.change);
        this.#state.putState(CONFIGURATION_STATE, request.configuration);
        return this.#membershipChanged();
      case 'memberAttributes':
        this.membership.setAttributes(request.id, request.name, request.clientUrls);
        return this.#membershipChanged();
      case 'memberUpdate':
        this.membership.setPeerUrls(request.id, request.peerUrls);
        return this.#membershipChanged();
      case 'leaseGrant':
        return this.#grantLease(request, index);
      case 'leaseRevoke':
        return finish(this.#revokeLease(request));
      case 'leaseCheckpoint':
        for (const checkpoint of request.checkpoints) this.#checkpointLease(checkpoint);
        return this.#leaseChanged(NO_EVENTS);
      default:
        return unreachable(request);
    }
  }

  #authChanged(): Applied {
    return { ok: true, result: { kind: 'auth', revision: this.store.currentRevision }, events: NO_EVENTS };
  }

  #grantLease({ id, ttl }: LeaseGrantRequest, index: number): Applied {
    this.#putLease(this.leases.grant(id, ttl, index));
    const revision = this.store.currentRevision;
    return { ok: true, result: { kind: 'leaseGrant', id, ttl, revision }, events: NO_EVENTS };
  }

  #checkpointLease({ id, remainingTtl, grantedAt }: Checkpoint): void {
    const lease = this.leases.get(id);
    if (lease === undefined || isAnother(lease, grantedAt)) return;
    this.#putLease(present(this.leases.checkpoint(id, remainingTtl), 'a lease that was just found'));
  }

  /** Deletes the lease's keys in order, all in one revision. A lease without keys makes no revision. */
  *#revokeLease({ id, grantedAt }: LeaseRevokeRequest): Steps<Applied> {
    const lease = this.leases.get(id);
    if (lease === undefined || isAnother(lease, grantedAt)) throw new RequestError('leaseNotFound');
    const write = this.store.begin();
    // Each key leaves the lease when it is deleted.
    for (const keys of this.leases.keysOf(id).runs()) {
      for (const key of keys) {
        yield* write.deleteRangeSteps({ kind: 'deleteRange', range: { key, end: undefined }, prevKv: false });
      }
    }
    const events = write.end();
    this.leases.remove(id);
    this.#state.deleteItem(LEASE_ITEMS, leaseName(id));
    return this.#leaseChanged(events);
  }

  #putLease(lease: Lease): void {
    this.#state.putItem(LEASE_ITEMS, leaseName(lease.id), encodeLease(lease));
  }

  #leaseChanged(events: RevisionEvents): Applied {
    return { ok: true, result: { kind: 'lease', revision: this.store.currentRevision }, events };
  }

  #membershipChanged(): Applied {
    this.#state.putState(MEMBERSHIP_STATE, encodeMembership(this.membership.snapshot()));
    return { ok: true, result: { kind: 'membership', revision: this.store.currentRevision }, events: NO_EVENTS };
  }

  #applyAlarm(request: AlarmRequest): AlarmResult {
    const revision = this.store.currentRevision;
    const { action, memberId, alarm: type } = request;
    if (action === 'get')
      return { kind: 'alarm', alarms: this.#alarms.list(type === 'none' ? undefined : type), revision };
    if (type === 'none') return { kind: 'alarm', alarms: [], revision };
    const alarm: Alarm = { memberId, type };
    const changed =
      action === 'activate'
        ? this.#alarms.activate(alarm, this.membership.get(memberId) !== undefined)
        : this.#alarms.deactivate(alarm);
    if (changed) this.#state.putState(ALARMS_STATE, this.#alarms.encode());
    // Raising an alarm returns it, even if it was on. Disarming one that was off returns nothing.
    return { kind: 'alarm', alarms: changed || action === 'activate' ? [alarm] : [], revision };
  }
}

/** Rethrows everything that is not a rejection. */
function rejectedBy(error: unknown): Applied {
  if (error instanceof RequestError) return { ok: false, error: error.code };
  throw error;
}

/** Whether the lease has the id, but was granted later than the one meant. */
function isAnother(lease: Lease, grantedAt: number | undefined): boolean {
  return grantedAt !== undefined && lease.grantedAt !== 0 && grantedAt !== lease.grantedAt;
}
