/**
 * Measures how far the copy is behind the upstream. It asks the upstream for its revision every second. So a replica
 * that is cut off notices it, and one whose upstream is idle counts as current.
 *
 *     question at 10.0 s: revision 41    41 is here at 10.1 s    -> current as of 10.0 s
 *     question at 11.0 s: no answer                              -> at 14.0 s the copy is 4 s behind
 */

import type { Clock, Timer } from '../../base/index.ts';
import type { UpstreamHeader } from '../upstream/messages.ts';
import type { RevisionWaiters } from './revision-waiters.ts';

const ASK_EVERY_MS = 1000;

/** A copy counts as current for this long after the last check: a question and its answer may take as long. */
export const CURRENT_WITHIN_MS = 3000;

export class Lag {
  readonly #clock: Clock;
  readonly #ask: () => Promise<UpstreamHeader>;
  readonly #revisionWaiters: RevisionWaiters;
  #currentAsOf: number;
  #revision = 0;
  #term = 0;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(clock: Clock, ask: () => Promise<UpstreamHeader>, revisionWaiters: RevisionWaiters) {
    this.#clock = clock;
    this.#ask = ask;
    this.#revisionWaiters = revisionWaiters;
    // A new replica does not count as current before its first check.
    this.#currentAsOf = clock.now() - CURRENT_WITHIN_MS;
  }

  /** The newest known revision of the upstream. */
  get upstreamRevision(): number {
    return this.#revision;
  }

  get term(): number {
    return this.#term;
  }

  /** Milliseconds since the copy last had everything, or since the start. 0 while it is current. */
  get milliseconds(): number {
    const behind = this.#clock.now() - this.#currentAsOf;
    return behind < CURRENT_WITHIN_MS ? 0 : Math.round(behind);
  }

  get isCurrent(): boolean {
    return this.milliseconds === 0;
  }

  heard({ revision, term }: UpstreamHeader): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#term = Math.max(this.#term, term);
  }

  start(): void {
    void this.#look();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #look(): Promise<void> {
    const asked = this.#clock.now();
    try {
      const header = await this.#ask();
      this.heard(header);
      await this.#revisionWaiters.reached(header.revision);
      this.#currentAsOf = asked;
    } catch {
      // The cause is logged where the connection is lost.
    }
    if (!this.#isStopped) this.#timer = this.#clock.after(ASK_EVERY_MS, () => void this.#look());
  }
}
