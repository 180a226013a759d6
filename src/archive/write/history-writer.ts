/**
 * Writes the files of one history. Revisions are collected until the interval is over or a file is full. Files are
 * compressed concurrently and stored in order, so a kill leaves no hole.
 *
 * Memory is bounded by the queue: when it is full, `append` waits, the watch is not read, and the changes stay in the
 * cluster's own history.
 */

import { type Bytes, type Clock, present, type Timer } from '../../base/index.ts';
import { partsOf } from '../catalog.ts';
import { encodedBytes, type Revision, writeRevision } from '../format/changes.ts';
import type { Encrypt } from '../format/encryption.ts';
import { fingerprintOf, seal } from '../format/envelope.ts';
import { nameOf } from '../format/file-name.ts';
import type { BaseSnapshot } from './base-snapshot.ts';
import type { Tip } from './follower.ts';
import type { Condition } from './waiting.ts';

/** The uncompressed size of a base part, and that at which a changes file ends. A revision is never split. */
export const FILE_BYTES: number = 4 * 1024 * 1024;
/** Small changes take several times their size in memory, so their number ends a file, too. */
const FILE_CHANGES_MAX = 16_384;
export const QUEUED_FILES_MAX = 6;

export interface WriterOptions {
  readonly clock: Clock;
  readonly intervalMs: number;
  readonly encrypt: Encrypt | undefined;
  /** Stores a file, however many attempts that takes. Rejects only when the archiver gives up. */
  readonly put: (name: string, content: Bytes) => Promise<void>;
  /** Notified when a file has become durable. */
  readonly changed: Condition;
  readonly onFailure: (error: unknown) => void;
}

export class HistoryWriter {
  readonly history: number;
  /** The newest revision in the target. */
  durable: number;
  readonly #options: WriterOptions;
  /** The newest revision that has left #open. */
  #sealed: Tip;
  #open: Revision[] = [];
  #openBytes = 0;
  #openChanges = 0;
  #timer: Timer | undefined;
  #isDue = false;
  #queued = 0;
  #stored: Promise<void> = Promise.resolve();

  constructor(history: number, { revision, time, fingerprint }: Tip, options: WriterOptions) {
    this.history = history;
    this.durable = revision;
    this.#sealed = { revision, time, fingerprint };
    this.#options = options;
  }

  /** The newest revision that was appended. */
  get revision(): number {
    return this.#open.at(-1)?.revision ?? this.#sealed.revision;
  }

  tip(): Tip {
    const last = this.#open.at(-1);
    if (last === undefined) return this.#sealed;
    return { revision: last.revision, time: last.time, fingerprint: fingerprintOf(last.changes) };
  }

  /** Takes the revision at once. Resolves when there is capacity for another one. */
  async append(revision: Revision, signal: AbortSignal): Promise<void> {
    const { clock, intervalMs, changed } = this.#options;
    this.#open.push(revision);
    this.#openBytes += encodedBytes(revision);
    this.#openChanges += revision.changes.length;
    this.#timer ??= clock.after(intervalMs, () => {
      // While the target is busy or down the file keeps growing, so that small files do not fill the queue.
      this.#isDue = true;
      if (this.#queued === 0) this.#seal();
    });
    if (this.#openBytes < FILE_BYTES && this.#openChanges < FILE_CHANGES_MAX) return;
    this.#seal();
    await changed.until(() => this.#queued < QUEUED_FILES_MAX, signal);
  }

  /** Resolves when all that was appended is durable. */
  flush(): Promise<void> {
    this.#seal();
    return this.#stored;
  }

  async storeBase({ file, revision, time, fingerprint }: BaseSnapshot, signal: AbortSignal): Promise<void> {
    const { encrypt, put } = this.#options;
    const parts = Math.ceil(file.bytes / FILE_BYTES);
    for (const part of partsOf({ kind: 'base', history: this.history, revision, time, parts })) {
      signal.throwIfAborted();
      const name = nameOf(part);
      const content = file.source().read((part.part - 1) * FILE_BYTES, FILE_BYTES);
      await put(name, await seal({ name, fingerprint }, content, encrypt));
    }
  }

  #seal(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isDue = false;
    if (this.#open.length === 0) return;
    const { revision: first, time: firstTime } = present(this.#open[0], 'a revision');
    this.#sealed = this.tip();
    const { revision: last, time: lastTime, fingerprint } = this.#sealed;
    const content = Buffer.allocUnsafeSlow(this.#openBytes);
    this.#open.reduce((offset, revision) => writeRevision(content, offset, revision), 0);
    [this.#open, this.#openBytes, this.#openChanges] = [[], 0, 0];
    const name = nameOf({ kind: 'changes', history: this.history, first, last, firstTime, lastTime });
    this.#queued++;
    this.#stored = this.#store(name, last, seal({ name, fingerprint }, content, this.#options.encrypt), this.#stored);
    this.#stored.catch(this.#options.onFailure);
  }

  async #store(name: string, last: number, sealing: Promise<Bytes>, previous: Promise<void>): Promise<void> {
    const [file] = await Promise.all([sealing, previous]);
    await this.#options.put(name, file);
    this.durable = last;
    if (--this.#queued === 0 && this.#isDue) this.#seal();
    this.#options.changed.notify();
  }
}
