/**
 * The file of the audit log. Lines are collected in memory and written in the background, one write at a time. No
 * request waits for it: what a slow or full disk does not take is dropped and counted.
 */

import { type FileHandle, open } from 'node:fs/promises';
import { type Clock, type Logger, messageOf, type Timer } from '../base/index.ts';
import { LineBuffer } from './line-buffer.ts';
import { LogFile, type LogRotation } from './log-file.ts';

const FLUSH_MS = 20;
export const AUDIT_BYTES_QUEUED_MAX: number = 16 * 1024 * 1024;
const REPORT_MS = 10_000;
/** How long a shutdown waits for the disk. */
const CLOSE_MS = 2000;
const NEWLINE = 0x0a;

export interface AuditFileOptions {
  readonly path: string;
  readonly rotation: LogRotation;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface OpenFile {
  readonly handle: FileHandle;
  /** Undefined for a pipe or a device. */
  readonly rotating: LogFile | undefined;
}

export class AuditFile {
  readonly #options: AuditFileOptions;
  /** Undefined after an error; the next write opens it again. */
  #file: OpenFile | undefined;
  /** One buffer is filled while the other is written. */
  #filling = new LineBuffer();
  #writing = new LineBuffer();
  #timer: Timer | undefined;
  #flushing: Promise<void> | undefined;
  #isClosed = false;
  #reportTimer: Timer | undefined;
  #reported = 0;
  #reason = '';
  /** Lines that were lost since the start. */
  dropped = 0;

  private constructor(options: AuditFileOptions, file: OpenFile) {
    this.#options = options;
    this.#file = file;
  }

  /** Rejects if the file cannot be opened. */
  static async open(options: AuditFileOptions): Promise<AuditFile> {
    try {
      return new AuditFile(options, await openFile(options));
    } catch (cause) {
      throw new Error(`--audit-log: ${messageOf(cause)}`, { cause });
    }
  }

  /** Calls `encode` at once, to add one line with its line end. */
  readonly write = (encode: (buffer: LineBuffer) => void): void => {
    if (this.#isClosed) return;
    const { length } = this.#filling;
    encode(this.#filling);
    if (this.#queuedBytes > AUDIT_BYTES_QUEUED_MAX) {
      this.#filling.length = length;
      this.#drop(1, 'the disk is too slow');
    }
    this.#timer ??= this.#options.clock.after(FLUSH_MS, () => void this.flush());
  };

  /** Resolves when all lines so far are written or dropped. Never rejects. */
  flush(): Promise<void> {
    this.#flushing ??= this.#writeQueued().finally(() => {
      this.#flushing = undefined;
      this.#timer?.cancel();
      this.#timer = this.#queuedBytes > 0 ? this.#options.clock.after(FLUSH_MS, () => void this.flush()) : undefined;
    });
    return this.#flushing;
  }

  async close(): Promise<void> {
    const { clock, logger } = this.#options;
    this.#isClosed = true;
    let deadline: Timer | undefined;
    await Promise.race([
      this.flush()
        .then(() => this.flush())
        .then(() => this.#closeFile()),
      new Promise<void>((resolve) => (deadline = clock.after(CLOSE_MS, resolve))),
    ]);
    deadline?.cancel();
    this.#reportTimer?.cancel();
    this.#report();
    if (this.#queuedBytes > 0) logger.warn('the end of the audit log was not written', { bytes: this.#queuedBytes });
  }

  get #queuedBytes(): number {
    return this.#filling.length + this.#writing.length;
  }

  async #writeQueued(): Promise<void> {
    [this.#writing, this.#filling] = [this.#filling, this.#writing];
    const bytes = this.#writing.content;
    let written = 0;
    try {
      if (bytes.length === 0) return;
      const { handle } = await this.#fileFor(bytes.length);
      while (written < bytes.length) written += (await handle.write(bytes, written)).bytesWritten;
    } catch (error) {
      let lines = 0;
      for (let at = bytes.indexOf(NEWLINE, written); at >= 0; at = bytes.indexOf(NEWLINE, at + 1)) lines++;
      this.#drop(lines, messageOf(error));
      await this.#closeFile();
    } finally {
      this.#writing.clear();
    }
  }

  async #fileFor(bytes: number): Promise<OpenFile> {
    this.#file ??= await openFile(this.#options);
    if (this.#file.rotating?.rotateIfFull(bytes) !== true) return this.#file;
    await this.#closeFile();
    return await this.#fileFor(bytes);
  }

  async #closeFile(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.handle.close().catch((error: unknown) => {
      this.#options.logger.warn('could not close the audit log', { error });
    });
  }

  /** The first loss is logged at once, further ones together. */
  #drop(lines: number, reason: string): void {
    this.dropped += lines;
    this.#reason = reason;
    if (this.#reportTimer === undefined) this.#report();
  }

  #report(): void {
    const { clock, logger, path } = this.#options;
    this.#reportTimer = undefined;
    if (this.dropped === this.#reported) return;
    const lines = this.dropped - this.#reported;
    this.#reported = this.dropped;
    logger.warn('dropped lines of the audit log', { path, lines, total: this.dropped, error: this.#reason });
    if (!this.#isClosed) this.#reportTimer = clock.after(REPORT_MS, () => this.#report());
  }
}

/** Ends a line that a crash or a full disk has cut, so that it does not spoil the next one. */
async function openFile({ path, rotation, clock, logger }: AuditFileOptions): Promise<OpenFile> {
  const handle = await open(path, 'a+', 0o600);
  try {
    const stats = await handle.stat();
    if (!stats.isFile()) return { handle, rotating: undefined };
    const last = Buffer.of(NEWLINE);
    if (stats.size > 0) await handle.read(last, 0, 1, stats.size - 1);
    if (last[0] !== NEWLINE) await handle.write('\n');
    const onCleanupError = (error: unknown): void =>
      logger.warn('cannot clean up after rotating the audit log', { error });
    return { handle, rotating: new LogFile(path, rotation, () => clock.wall(), onCleanupError) };
  } catch (error) {
    await handle.close();
    throw error;
  }
}
