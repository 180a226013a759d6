/** A member for tests of the services: behaves as configured, and records its calls. */

import { AuthStore } from '../../src/auth/index.ts';
import { Leases } from '../../src/lease/index.ts';
import type { RangeOperation, RangeResult, RangeView, TxnOperation, TxnResult } from '../../src/mvcc/index.ts';
import {
  AuthTracker,
  type ClusterMember,
  type HashAt,
  type LeaseAccess,
  type Member,
  type MemberStatus,
  type MembershipAccess,
  type Outcome,
  type Proposal,
  type Reads,
  ResponseBudget,
} from '../../src/node/index.ts';
import type { SavedSnapshot } from '../../src/snapshot/index.ts';
import { keysInOrder } from './lease-book.ts';
import { MemoryState } from './memory-state.ts';
import { viewOf } from './read-results.ts';
import { SteppedClock } from './stepped-clock.ts';

const RANGE_RESULT: RangeResult = { kind: 'range', kvs: [], more: false, count: 0, revision: 7 };

export class FakeMember implements Member {
  readonly clusterId = 0xcdf8_1859_4e17_8b21n;
  readonly memberId = 0x8e9e_05c5_2164_694dn;
  revision = 7;
  term = 3;
  /** The calls, in order: 'readIndex', 'range', 'readTxn', 'propose put'... */
  readonly calls: string[] = [];
  readonly proposals: Proposal[] = [];

  // The outcome of a proposal. Tests replace it.
  outcome: (proposal: Proposal) => Promise<Outcome> = async () => ({ ok: false, error: 'timeout' });
  ranges: (operation: RangeOperation) => RangeResult = () => RANGE_RESULT;
  read: () => Promise<void> = async () => {};
  hashes: (revision: number) => Promise<HashAt> = async () => ({ hash: 42, compactRevision: 2, hashRevision: 7 });
  readonly #auth = new AuthStore(new MemoryState());
  get auth(): AuthStore {
    return this.#auth;
  }
  readonly authTracker = new AuthTracker(new SteppedClock(), 300_000, () => this.auth);
  now: MemberStatus = {
    leader: this.memberId,
    term: 3,
    committedIndex: 11,
    appliedIndex: 10,
    sizeBytes: 1000,
    sizeInUseBytes: 900,
    quotaBytes: 2 ** 31,
    isLearner: false,
    alarms: [],
    disks: [{ part: 'store', path: '/data', state: 'writable' }],
  };

  /** Records the request, and does what `change` does. */
  change: () => Promise<void> = async () => {};
  readonly changes: MembershipAccess = {
    add: async (peerUrls, isLearner) => {
      this.calls.push(`add ${peerUrls.join()} ${isLearner ? 'learner' : 'voter'}`);
      await this.change();
      return { id: 9n, name: '', peerUrls, clientUrls: [], isLearner };
    },
    remove: (id) => this.#changed(`remove ${id}`),
    promote: (id) => this.#changed(`promote ${id}`),
    update: (id, peerUrls) => this.#changed(`update ${id} ${peerUrls.join()}`),
    moveLeader: (target) => this.#changed(`move leader ${target}`),
  };

  #changed(calls: string): Promise<void> {
    this.calls.push(calls);
    return this.change();
  }

  readonly leases: LeaseAccess = {
    grant: async (id, ttl) => ({ kind: 'leaseGrant', id: id === 0n ? 77n : id, ttl, revision: this.revision }),
    revoke: async () => this.revision,
    renew: async (ids) => ids.map((id) => (id === 7n ? 60 : 0)),
    timeOf: async () => ({ ttl: 21, grantedTtl: 60, keys: ['a'] }),
    list: async () => [7n],
    here: new Leases(),
    keysOf: (id) => keysInOrder(id === 7n ? ['a'] : []),
  };

  get leader(): bigint {
    return this.now.leader;
  }

  get isLearner(): boolean {
    return this.now.isLearner;
  }

  /** Chunks of the snapshot; `closedSnapshots` counts how many were closed. */
  chunks: readonly Uint8Array[] = [];
  closedSnapshots = 0;

  async defragment(): Promise<void> {
    this.calls.push('defragment');
  }

  async snapshot(): Promise<SavedSnapshot> {
    const { chunks } = this;
    return {
      bytes: chunks.reduce((sum, { length }) => sum + length, 0),
      chunks: (async function* () {
        yield* chunks;
      })(),
      close: () => {
        this.closedSnapshots++;
      },
    };
  }

  propose(proposal: Proposal): Promise<Outcome> {
    this.calls.push(`propose ${proposal.kind}`);
    this.proposals.push(proposal);
    return this.outcome(proposal);
  }

  readIndex(): Promise<void> {
    this.calls.push('readIndex');
    return this.read();
  }

  async range(operation: RangeOperation): Promise<RangeResult> {
    this.calls.push('range');
    return this.ranges(operation);
  }

  readonly reads: Reads = {
    budget: new ResponseBudget(2 ** 26),
    clock: new SteppedClock(),
    observe: () => undefined,
    retain: () => () => undefined,
    view: (operation) => this.view(operation),
    txn: async (operation, use) => await use(this.readTxn(operation)),
  };

  protected view(operation: RangeOperation): RangeView {
    this.calls.push('range');
    return viewOf(this.ranges(operation));
  }

  protected readTxn(operation: TxnOperation): TxnResult {
    this.calls.push('readTxn');
    return { kind: 'txn', succeeded: operation.compare.length === 0, results: [], revision: this.revision };
  }

  hashKv(revision: number): Promise<HashAt> {
    this.calls.push(`hashKv ${revision}`);
    return this.hashes(revision);
  }

  status(): MemberStatus {
    return this.now;
  }

  members(): readonly ClusterMember[] {
    return [
      {
        id: this.memberId,
        name: 'default',
        peerUrls: ['http://127.0.0.1:2380'],
        clientUrls: ['http://127.0.0.1:2379'],
        isLearner: false,
      },
    ];
  }
}
