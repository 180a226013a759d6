/** A member with a real machine, store and watchers, alone and without a log: what is proposed is applied at once. */

import type { AuthStore } from '../../src/auth/index.ts';
import { RequestError } from '../../src/base/index.ts';
import { encodeLeaseGrant, encodeLeaseRevoke } from '../../src/codec/index.ts';
import { Leases } from '../../src/lease/index.ts';
import {
  finish,
  type RangeOperation,
  type RangeResult,
  type RangeView,
  type TxnOperation,
  type TxnResult,
} from '../../src/mvcc/index.ts';
import { AppliedState } from '../../src/node/apply/applied-state.ts';
import { machineRequest } from '../../src/node/apply/machine-request.ts';
import type { LeaseAccess, Outcome, Proposal } from '../../src/node/index.ts';
import { RecordBackend } from '../../src/storage/index.ts';
import { WatchableStore } from '../../src/watch/index.ts';
import { FakeMember } from './fake-member.ts';
import { MemoryTable } from './memory-table.ts';
import { SimulatedClock } from './simulated-clock.ts';
import { UNBATCHED } from './unbatched.ts';

const FIRST_LEASE = 1000n;

export class StoredMember extends FakeMember {
  readonly clock: SimulatedClock;
  readonly watchable: WatchableStore;
  readonly #state: AppliedState;
  #nextLease = FIRST_LEASE;
  #index = 0;

  private constructor(state: AppliedState, clock: SimulatedClock) {
    super();
    this.#state = state;
    this.clock = clock;
    this.watchable = new WatchableStore(state, clock);
    this.revision = state.currentRevision;
  }

  static async open(): Promise<StoredMember> {
    const clock = new SimulatedClock();
    const backend = await RecordBackend.open(new MemoryTable(), {
      ...UNBATCHED,
      onFailure: (error) => {
        throw error;
      },
    });
    return new StoredMember(await AppliedState.load(backend, clock), clock);
  }

  override get auth(): AuthStore {
    return this.#state.machine.auth;
  }

  override async propose({ kind, request, by, caller }: Proposal): Promise<Outcome> {
    // As if through a log: the response is asynchronous.
    await Promise.resolve();
    if (caller?.cancelled === true) throw new RequestError('timeout');
    const decoded = machineRequest(kind, request);
    const applied = this.#state.machine.apply(decoded, by);
    this.#index++;
    this.revision = this.#state.currentRevision;
    if (!applied.ok) return applied;
    this.authTracker.applied(decoded, this.#index);
    if (applied.events?.length !== 0) this.watchable.notify(this.revision, applied.events);
    const { result } = applied;
    if (result.kind === 'auth') return { ok: true, result: { ...result, index: this.#index } };
    if (result.kind !== 'compaction') return { ok: true, result };
    while (!result.job.step(Number.POSITIVE_INFINITY)) continue;
    return { ok: true, result: { kind: 'compaction', revision: result.revision, removed: Promise.resolve() } };
  }

  override async range(operation: RangeOperation): Promise<RangeResult> {
    return this.#state.store.range(operation);
  }

  protected override view(operation: RangeOperation): RangeView {
    return this.#state.store.view(operation);
  }

  protected override readTxn(operation: TxnOperation): TxnResult {
    return finish(this.#state.store.readTxnSteps(operation));
  }

  override readonly leases: LeaseAccess = {
    grant: async (id, ttl, by) => {
      const given = id === 0n ? this.#nextLease++ : id;
      const outcome = await this.propose({
        kind: 'leaseGrant',
        request: encodeLeaseGrant({ kind: 'leaseGrant', id: given, ttl }),
        by,
      });
      if (!outcome.ok) throw new RequestError(outcome.error);
      return { kind: 'leaseGrant', id: given, ttl, revision: this.revision };
    },
    revoke: async (id, by) => {
      const outcome = await this.propose({
        kind: 'leaseRevoke',
        request: encodeLeaseRevoke({ kind: 'leaseRevoke', id }),
        by,
      });
      if (!outcome.ok) throw new RequestError(outcome.error);
      return this.revision;
    },
    renew: async (ids) => ids.map(() => 60),
    timeOf: async () => ({ ttl: 60, grantedTtl: 60, keys: [] }),
    list: async () => [],
    here: new Leases(),
    keysOf: (id) => this.#state.machine.leases.keysOf(id),
  };
}
