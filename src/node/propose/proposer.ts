/**
 * The pending proposals: from a service's request, through the log, to the outcome.
 *
 * Each proposal has an id, which is part of its entry. When the entry is applied, the id selects the proposal that gets
 * the outcome. Ids count up from a random number. So entries of an earlier run of this member, which are applied again
 * at its start, match no proposal.
 */

import { type Author, NOBODY } from '../../auth/index.ts';
import { AscendingMap, type Bytes, type Clock, type ErrorCode, RequestError, type Timer } from '../../base/index.ts';
import { encodeInternalRequest, internalRequestId } from '../../codec/index.ts';
import type { MachineRequest } from '../../machine/index.ts';
import { machineRequest } from '../apply/machine-request.ts';
import type { Proposed, ReplicatedLog } from '../log/log.ts';
import type { Outcome, Proposal } from '../member.ts';

/** etcd limits entries that are committed and not applied to this number. Here it limits all pending proposals. */
export const PROPOSALS_PENDING_MAX = 5000;

/** How often proposals past their deadline are looked for. */
const SWEEP_MS = 500;

/** An entry's request, its author, and the proposal's id. */
export interface DecodedRequest {
  readonly id: number;
  readonly by: Author;
  readonly decoded: MachineRequest;
}

interface PendingParts {
  readonly deadline: number;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: Error) => void;
  /**
   * The request that `data` encodes, so that it is not decoded again. Keeps the received bytes in memory until it is
   * applied.
   */
  readonly own?: DecodedRequest & { readonly data: Bytes };
  readonly caller?: Proposal['caller'];
  readonly applied?: Proposal['applied'];
}

/** A pending proposal. The log gets this object itself, which saves an allocation for each write. */
class Pending implements Proposed {
  readonly number: number;
  readonly parts: PendingParts;
  readonly #proposer: Proposer;

  constructor(proposer: Proposer, number: number, parts: PendingParts) {
    this.#proposer = proposer;
    this.number = number;
    this.parts = parts;
  }

  get isAwaited(): boolean {
    return this.parts.caller?.cancelled !== true && this.#proposer.isPending(this);
  }

  failed(error: RequestError): void {
    this.#proposer.fail(this, error);
  }
}

export interface ProposerOptions {
  readonly clock: Clock;
  readonly log: Pick<ReplicatedLog, 'propose' | 'proposeAsLeader'>;
  /** How long a proposal may wait for its outcome. */
  readonly timeoutMs: number;
  readonly firstId: number;
}

export class Proposer {
  readonly #clock: Clock;
  readonly #log: ProposerOptions['log'];
  readonly #timeoutMs: number;
  readonly #firstId: number;
  #proposed = 0;
  /** By id minus the first id: small numbers are found faster. The oldest proposal comes first and times out first. */
  readonly #pending = new AscendingMap<Pending>();
  #sweep: Timer | undefined;
  #rejection: ErrorCode | undefined;
  failed = 0;

  constructor(options: ProposerOptions) {
    this.#clock = options.clock;
    this.#log = options.log;
    this.#timeoutMs = options.timeoutMs;
    this.#firstId = options.firstId;
  }

  get pending(): number {
    return this.#pending.size;
  }

  /**
   * Resolves to the outcome. Rejects with a RequestError, which is definite if the request is in no log and never will
   * be. Throws ProtocolError if the request cannot be decoded: it must not get into the log.
   */
  propose(proposal: Proposal): Promise<Outcome> {
    const { kind, request, by = NOBODY, decoded = machineRequest(kind, request), caller, applied } = proposal;
    const rejection = this.#currentRejection(kind);
    if (rejection !== undefined) return Promise.reject(new RequestError(rejection));
    const number = this.#proposed++;
    const id = this.#firstId + number;
    const data = encodeInternalRequest({ id, kind, request, by });
    return new Promise((resolve, reject) => {
      const own = { id, by, decoded, data };
      this.#log.propose(data, this.#add(number, { deadline: this.#deadline(), resolve, reject, own, caller, applied }));
    });
  }

  /** The same for requests that only this term's leader may make. */
  proposeAsLeader(term: number, { kind, request, by = NOBODY }: Proposal): Promise<Outcome> {
    return this.#track((id, pending) =>
      this.#log.proposeAsLeader(term, encodeInternalRequest({ id, kind, request, by }), pending),
    );
  }

  /** Resolves to the outcome of the proposal that `begin` makes with the given id. */
  track(begin: (id: number, failed: (error: RequestError) => void) => void): Promise<Outcome> {
    return this.#track((id, pending) => begin(id, (error) => pending.failed(error)));
  }

  #track(begin: (id: number, pending: Pending) => void): Promise<Outcome> {
    const rejection = this.#currentRejection();
    if (rejection !== undefined) return Promise.reject(new RequestError(rejection));
    const number = this.#proposed++;
    return new Promise<Outcome>((resolve, reject) => {
      begin(this.#firstId + number, this.#add(number, { deadline: this.#deadline(), resolve, reject }));
    });
  }

  /**
   * The decoded request, if `data` is the very object that was proposed here. Undefined for all other entries, which
   * must be decoded.
   */
  own(data: Bytes): DecodedRequest | undefined {
    if (this.#pending.size === 0) return undefined;
    const own = this.#pending.get(internalRequestId(data) - this.#firstId)?.parts.own;
    return own?.data === data ? own : undefined;
  }

  /** The proposal's entry was applied. Does nothing for an id of an earlier run, or of a proposal that was given up. */
  settle(id: number, outcome: Outcome): void {
    const parts = this.#pending.delete(id - this.#firstId)?.parts;
    parts?.applied?.(outcome);
    parts?.resolve(outcome);
  }

  /** The proposal has failed, or its outcome is unknown. Does nothing if it is settled. */
  fail({ number }: Pick<Pending, 'number'>, error: RequestError): void {
    const pending = this.#pending.delete(number);
    if (pending === undefined) return;
    this.failed++;
    pending.parts.reject(error);
  }

  isPending({ number }: Pick<Pending, 'number'>): boolean {
    return this.#pending.get(number) !== undefined;
  }

  /** Whether a disk is full. If so, new proposals are rejected; pending ones still fit. */
  shortOfSpace = false;
  /** Whether the store can be compacted all the same. That takes little of the log, and may free space. */
  canCompact = false;

  /** Rejects all new proposals. Pending ones continue. */
  rejectNew(code: ErrorCode): void {
    this.#rejection ??= code;
  }

  /** Rejects new proposals and gives up pending ones. What is in a log may still be applied. */
  stop(): void {
    this.rejectNew('stopped');
    this.#sweep?.cancel();
    this.#sweep = undefined;
    for (const pending of this.#pending.values()) this.fail(pending, new RequestError('stopped'));
  }

  #currentRejection(kind?: Proposal['kind']): ErrorCode | undefined {
    if (this.#rejection !== undefined) return this.#rejection;
    if (this.shortOfSpace && !(this.canCompact && kind === 'compaction')) return 'logFailed';
    return this.#pending.size >= PROPOSALS_PENDING_MAX ? 'tooManyRequests' : undefined;
  }

  #deadline(): number {
    return this.#clock.now() + this.#timeoutMs;
  }

  #add(number: number, parts: PendingParts): Pending {
    const pending = new Pending(this, number, parts);
    this.#pending.set(number, pending);
    this.#armSweep();
    return pending;
  }

  #armSweep(): void {
    if (this.#sweep !== undefined || this.#pending.size === 0) return;
    this.#sweep = this.#clock.after(SWEEP_MS, () => {
      this.#sweep = undefined;
      const now = this.#clock.now();
      for (
        let { oldest } = this.#pending;
        oldest !== undefined && oldest.parts.deadline <= now;
        { oldest } = this.#pending
      ) {
        this.fail(oldest, new RequestError('timeout'));
      }
      this.#armSweep();
    });
  }
}
