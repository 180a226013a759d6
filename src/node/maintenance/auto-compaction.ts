/**
 * Automatic compaction (--auto-compaction-mode, --auto-compaction-retention), by one of etcd's two rules:
 *
 *     revision   keeps the last N revisions; every five minutes
 *     periodic   keeps what is younger than the retention. The revision is noted ten times in each interval (an
 *                hour, or the retention if that is shorter). When the notes reach back a whole retention, the
 *                oldest one is compacted, and again after each interval.
 */

import type { Clock, Logger, Timer } from '../../base/index.ts';
import { encodeCompaction } from '../../codec/index.ts';
import type { Proposer } from '../propose/proposer.ts';

export type AutoCompactionMode =
  | { readonly mode: 'revision'; readonly keepRevisions: number }
  | { readonly mode: 'periodic'; readonly retentionMs: number };

const REVISION_INTERVAL_MS = 5 * 60_000;
const PERIODIC_INTERVAL_MS_MAX = 60 * 60_000;
const NOTES_PER_INTERVAL = 10;

export interface AutoCompactionOptions {
  readonly clock: Clock;
  readonly mode: AutoCompactionMode;
  readonly currentRevision: () => number;
  readonly compactRevision: () => number;
  /** Only the leader compacts. */
  readonly isLeader: () => boolean;
  /** Proposes a compaction. Errors are ignored: the next interval tries again. */
  readonly compact: (revision: number) => void;
}

export class AutoCompaction {
  readonly #options: AutoCompactionOptions;
  /** Revisions noted, oldest first; at most those of one retention. */
  #notes: number[] = [];
  #sinceCompaction = 0;
  #timer: Timer | undefined;

  constructor(options: AutoCompactionOptions) {
    this.#options = options;
  }

  start(): void {
    this.#notes = [this.#options.currentRevision()];
    this.#schedule();
  }

  #schedule(): void {
    const { mode } = this.#options;
    const every =
      mode.mode === 'revision' ? REVISION_INTERVAL_MS : this.#intervalMs(mode.retentionMs) / NOTES_PER_INTERVAL;
    this.#timer = this.#options.clock.after(every, () => {
      if (mode.mode === 'revision') this.#compact(this.#options.currentRevision() - mode.keepRevisions);
      else this.#note(mode.retentionMs);
      this.#schedule();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #intervalMs(retentionMs: number): number {
    return Math.min(retentionMs, PERIODIC_INTERVAL_MS_MAX);
  }

  #note(retentionMs: number): void {
    // A note at each end of the retention.
    const notesMax = 1 + Math.ceil((retentionMs / this.#intervalMs(retentionMs)) * NOTES_PER_INTERVAL);
    this.#notes.push(this.#options.currentRevision());
    if (this.#notes.length > notesMax) this.#notes.shift();
    this.#sinceCompaction++;
    if (this.#notes.length < notesMax || this.#sinceCompaction < NOTES_PER_INTERVAL) return;
    this.#sinceCompaction = 0;
    this.#compact(this.#notes[0] ?? 0);
  }

  #compact(revision: number): void {
    if (revision <= this.#options.compactRevision() || revision <= 0 || !this.#options.isLeader()) return;
    this.#options.compact(revision);
  }
}

/** Proposes a compaction. Never rejects: the next interval tries again. */
export async function proposeCompaction(
  proposer: Pick<Proposer, 'propose'>,
  logger: Logger,
  revision: number,
): Promise<void> {
  const request = encodeCompaction({ kind: 'compaction', revision, physical: false });
  try {
    const outcome = await proposer.propose({ kind: 'compaction', request, by: 'member' });
    if (outcome.ok) logger.info('completed auto-compaction', { revision });
    else logger.warn('auto-compaction was refused', { revision, reason: outcome.error });
  } catch (error) {
    logger.warn('auto-compaction failed; the next interval tries again', { revision, error });
  }
}
