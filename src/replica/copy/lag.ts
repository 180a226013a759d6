/**
 * Measures the replication lag. It requests the upstream's revision every second, so a partitioned replica notices it,
 * and one whose upstream is idle counts as current.
 *
 *     request at 10.0 s: revision 41    41 is stored at 10.1 s    -> current as of 10.0 s
 *     request at 11.0 s: no response                              -> at 14.0 s the lag is 4 s
 */

import { type Clock, RequestError, type Timer } from '../../base/index.ts';
import { CallError } from '../../wire/index.ts';
import { Coalescer } from '../upstream/coalescer.ts';
import type { UpstreamHeader } from '../upstream/messages.ts';

const CHECK_EVERY_MS = 1000;

/** A copy counts as current for this long after the last check: a request and its response may take as long. */
const CURRENT_WITHIN_MS = 3000;

export interface LagOptions {
  readonly clock: Clock;
  /** A linearizable read at the upstream. Rejects with a CallError. */
  readonly now: () => Promise<UpstreamHeader>;
  /** Resolves when the copy has the revision. Rejects with RequestError timeout. */
  readonly reached: (revision: number) => Promise<void>;
  /** Called when the upstream is first seen in a term. */
  readonly newTerm: () => void;
}

export class Lag {
  /** The newest known revision of the upstream, and its term. */
  upstreamRevision = 0;
  term = 0;
  /** Why the last request for the revision failed; undefined if it succeeded. */
  problem: string | undefined;
  readonly #options: LagOptions;
  readonly #requests: Coalescer<number>;
  #currentAsOf: number;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: LagOptions) {
    this.#options = options;
    this.#requests = new Coalescer(() => this.#request());
    // A replica does not count as current before its first check.
    this.#currentAsOf = options.clock.now() - CURRENT_WITHIN_MS;
  }

  /** Requests for the upstream's revision since the start. */
  get requests(): number {
    return this.#requests.count;
  }

  /** Milliseconds since the copy last had everything, or since the start. 0 while it is current. */
  get milliseconds(): number {
    const behind = this.#options.clock.now() - this.#currentAsOf;
    return behind < CURRENT_WITHIN_MS ? 0 : Math.round(behind);
  }

  get isCurrent(): boolean {
    return this.milliseconds === 0;
  }

  /** The replica's ReadIndex: a revision that has everything acknowledged before the call. Rejects with a CallError. */
  readIndex(): Promise<number> {
    return this.#requests.next();
  }

  /** Checks once whether the copy catches up with the upstream. */
  async check(): Promise<'current' | 'behind' | 'unreachable'> {
    const { clock, reached } = this.#options;
    const began = clock.now();
    try {
      await reached(await this.readIndex());
    } catch (error) {
      if (error instanceof CallError) return 'unreachable';
      if (error instanceof RequestError) return 'behind';
      throw error;
    }
    this.#currentAsOf = Math.max(this.#currentAsOf, began);
    return 'current';
  }

  start(): void {
    if (this.#isStopped) return;
    this.#timer = this.#options.clock.after(CHECK_EVERY_MS, () => void this.check().then(() => this.start()));
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #request(): Promise<number> {
    try {
      const { revision, term } = await this.#options.now();
      this.problem = undefined;
      this.upstreamRevision = Math.max(this.upstreamRevision, revision);
      if (term > this.term) {
        this.term = term;
        this.#options.newTerm();
      }
      return revision;
    } catch (error) {
      if (error instanceof CallError) this.problem = error.message;
      throw error;
    }
  }
}
