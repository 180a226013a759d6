/**
 * Compacts the copy as the upstream is compacted. A watch does not report compactions, so the replica reads at its own
 * oldest revision. If the upstream rejects that, a binary search finds the oldest revision that it still has.
 */

import { type Clock, RequestError, type Timer } from '../../base/index.ts';
import { CallError } from '../../wire/index.ts';
import { Coalescer } from '../upstream/coalescer.ts';
import type { Upstream } from '../upstream/upstream.ts';

const CHECK_EVERY_MS = 5000;

export interface CompactionTrackerOptions {
  readonly upstream: Pick<Upstream, 'now' | 'retains'>;
  readonly clock: Clock;
  /** The oldest revision of the copy. */
  readonly compactRevision: () => number;
  /** Compacts the copy once it has that revision. Rejects with RequestError if that takes too long. */
  readonly compact: (revision: number) => Promise<void>;
}

export class CompactionTracker {
  readonly #clock: Clock;
  readonly #checks: Coalescer<void>;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor({ upstream, clock, compactRevision, compact }: CompactionTrackerOptions) {
    this.#clock = clock;
    this.#checks = new Coalescer(async () => {
      const known = Math.max(1, compactRevision());
      const found = await findCompactRevision(upstream, known);
      if (found > known) await compact(found);
    });
  }

  start(): void {
    if (this.#isStopped) return;
    this.#timer = this.#clock.after(CHECK_EVERY_MS, () => void this.trySync().then(() => this.start()));
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Resolves when the copy has every compaction that was acknowledged before the call. */
  sync(): Promise<void> {
    return this.#checks.next();
  }

  /** Also resolves if the upstream is unreachable or the copy is behind. The next check catches up. */
  async trySync(): Promise<void> {
    try {
      await this.sync();
    } catch (error) {
      if (!(error instanceof CallError || error instanceof RequestError)) throw error;
    }
  }
}

/**
 * Resolves to the oldest revision from `known` on that the upstream has. If it compacts during the search, the result
 * lies between the old and the new compact revision. Rejects with a CallError.
 */
export async function findCompactRevision(upstream: Pick<Upstream, 'now' | 'retains'>, known: number): Promise<number> {
  if (await upstream.retains(known)) return known;
  let [compacted, retained] = [known, (await upstream.now()).revision];
  while (retained - compacted > 1) {
    const middle = Math.floor((compacted + retained) / 2);
    if (await upstream.retains(middle)) retained = middle;
    else compacted = middle;
  }
  return retained;
}
