/**
 * Group commit. A sync takes a hundred microseconds, for one entry or for a hundred. So calls are collected during a
 * sync, and the next write and sync carries all of them:
 *
 *     append a ─ write a ─ sync ──────────┐ a done
 *          append b, append c  (collect)  └ write b c ─ sync ──────────┐ b, c done
 *                           append d  (collect) ...                    └ write d ...
 */

import { WAL_SEAL_BYTES_MAX, type WalEntry, type WalHardState, type WalSnapshotMark } from '../../codec/index.ts';
import { WalFailedError, WalWriteError } from './wal-error.ts';

/** Calls are added to a group up to this size; later calls wait for the next group. A single call may be larger. */
const GROUP_BYTES_MAX = 8 * 1024 * 1024;
/** All waiting data. Beyond it calls are rejected: the caller is too far ahead of the disk. */
const QUEUE_BYTES_MAX = 512 * 1024 * 1024;

/** A call of append, markSnapshot or resetTo. */
export interface WalCall {
  readonly entries: readonly WalEntry[];
  readonly hardState: WalHardState | undefined;
  readonly mark: WalSnapshotMark | undefined;
  /** Drops all entries: the log restarts after the mark. */
  readonly resets: boolean;
  /** The log's last index after this call. */
  readonly lastIndex: number;
  /** Its records take at most this. */
  readonly bytesMax: number;
}

/** Calls that are written together. They share a promise. */
export class WalGroup {
  readonly calls: WalCall[] = [];
  bytesMax: number = WAL_SEAL_BYTES_MAX;
  readonly done: Promise<void>;
  resolve: () => void = () => undefined;
  reject: (error: Error) => void = () => undefined;

  constructor() {
    this.done = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  /** Such a call is alone in its group. */
  get resets(): boolean {
    return this.calls[0]?.resets === true;
  }
}

export interface WalQueueOptions {
  readonly segmentBytes: number;
  /** Writes and syncs a group. Throws WalWriteError if that had no effect. Any other error ends the log. */
  readonly commit: (group: WalGroup) => Promise<void>;
  /** The log's last index on disk. */
  readonly syncedIndex: () => number;
}

export class GroupCommit {
  readonly #options: WalQueueOptions;
  /** At most half a file: a group that is larger than a file needs space that was not reserved. */
  readonly #groupBytesMax: number;
  readonly #groups: WalGroup[] = [];
  #bytes = 0;
  #lastIndex: number;
  /** Resolves when nothing is being written. Undefined if nothing is. */
  #running: Promise<void> | undefined;
  #failure: WalFailedError | undefined;

  constructor(options: WalQueueOptions) {
    this.#options = options;
    this.#groupBytesMax = Math.min(GROUP_BYTES_MAX, options.segmentBytes / 2);
    this.#lastIndex = options.syncedIndex();
  }

  /** The log's last index after all calls so far. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** Why the WAL has failed. */
  get failure(): WalFailedError | undefined {
    return this.#failure;
  }

  /** Resolves when the call's data are on disk. */
  add(call: WalCall): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const { bytesMax } = call;
    if (this.#bytes + bytesMax > QUEUE_BYTES_MAX) return Promise.reject(new WalWriteError('too much is waiting'));
    let group = this.#groups.at(-1);
    if (group === undefined || call.resets || group.resets || group.bytesMax + bytesMax > this.#groupBytesMax) {
      group = new WalGroup();
      this.#groups.push(group);
    }
    group.calls.push(call);
    group.bytesMax += bytesMax;
    this.#bytes += bytesMax;
    this.#lastIndex = call.lastIndex;
    // At the end of the caller's step, so that everything which it appends goes into one group.
    this.#running ??= Promise.resolve().then(() => this.#run());
    return group.done;
  }

  /** Waits until nothing is being written. */
  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  async #run(): Promise<void> {
    for (;;) {
      const group = this.#groups.shift();
      if (group === undefined) break;
      try {
        await this.#options.commit(group);
        this.#bytes -= group.bytesMax - WAL_SEAL_BYTES_MAX;
        group.resolve();
      } catch (error) {
        const failure = error instanceof WalWriteError ? error : new WalFailedError(error);
        if (failure instanceof WalFailedError) this.#failure = failure;
        this.#rejectAll(group, failure);
      }
    }
    this.#running = undefined;
  }

  /** Calls after a failed group would leave a gap, so they fail too. */
  #rejectAll(failed: WalGroup, error: Error): void {
    for (const group of [failed, ...this.#groups.splice(0)]) group.reject(error);
    this.#bytes = 0;
    this.#lastIndex = this.#options.syncedIndex();
  }
}
