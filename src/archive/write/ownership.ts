/**
 * Keeps a target to one archiver. The owner rewrites archiver.json at every interval. A second archiver watches that
 * file: if it changes, the owner is alive; if it stays the same for three intervals, the owner is taken to be dead.
 * This needs neither synchronized clocks nor conditional writes, which some S3 servers lack.
 *
 * An owner that was only paused finds the other's id at its next heartbeat, and stops. What both wrote until then are
 * the same revisions, and readers accept files that overlap.
 */

import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import type { Clock, Logger } from '../../base/index.ts';
import { type ArchiverHeartbeat, encodeDocument, type HistoryEnd } from '../format/documents.ts';
import { ArchiveFileError } from '../format/envelope.ts';
import { HEARTBEAT_NAME } from '../format/file-name.ts';
import { readDocument } from '../read/archive.ts';
import type { Target } from '../target/target.ts';
import { sleep } from './waiting.ts';

const SILENT_INTERVALS = 3;
const POLLS_PER_INTERVAL = 4;

/** The target belongs to another archiver, or the archive is gone. Retrying does not help. */
export class NotOwnerError extends Error {
  override readonly name = 'NotOwnerError';
}

export interface OwnershipOptions {
  readonly target: Target;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly intervalMs: number;
}

export class Ownership {
  readonly #options: OwnershipOptions;
  readonly #id = randomUUID();
  #count = 0;

  constructor(options: OwnershipOptions) {
    this.#options = options;
  }

  /** Resolves to what the previous owner reported last. Rejects with NotOwnerError if that one is alive. */
  async claim(signal: AbortSignal): Promise<HistoryEnd | undefined> {
    const { clock, logger } = this.#options;
    const found = await this.#read();
    const owner = found === 'corrupt' ? undefined : found;
    if (owner !== undefined && !owner.stopped) {
      const waitMs = SILENT_INTERVALS * owner.intervalMs;
      logger.info('waiting to see whether the previous archiver still runs', { host: owner.host, 'wait-ms': waitMs });
      for (const deadline = clock.now() + waitMs; clock.now() < deadline; ) {
        await sleep(clock, owner.intervalMs / POLLS_PER_INTERVAL, signal);
        const next = await this.#read();
        if (typeof next !== 'object' || next.stopped) return await this.claim(signal);
        if (next.id !== owner.id || next.count !== owner.count) throw this.#taken(next);
      }
    }
    await this.#write(owner?.end, false);
    return owner?.end;
  }

  /** Rejects with NotOwnerError, or with the target's error. */
  async verify(): Promise<void> {
    const owner = await this.#read();
    if (owner === undefined) {
      throw new NotOwnerError(`${HEARTBEAT_NAME} is gone: ${this.#options.target.location} was emptied or unmounted`);
    }
    if (owner !== 'corrupt' && owner.id !== this.#id) throw this.#taken(owner);
  }

  /** Rejects like verify. With `stopped`, the next archiver need not wait. */
  async heartbeat(end: HistoryEnd | undefined, stopped: boolean): Promise<void> {
    await this.verify();
    await this.#write(end, stopped);
  }

  #taken({ host }: ArchiverHeartbeat): NotOwnerError {
    return new NotOwnerError(`another archiver, on host ${host}, writes to ${this.#options.target.location}`);
  }

  /** A corrupt heartbeat names no owner, and the next one replaces it. */
  async #read(): Promise<ArchiverHeartbeat | 'corrupt' | undefined> {
    try {
      return (await readDocument(this.#options.target, HEARTBEAT_NAME)) as ArchiverHeartbeat | undefined;
    } catch (error) {
      if (!(error instanceof ArchiveFileError)) throw error;
      this.#options.logger.warn('the heartbeat file is corrupt; replacing it', { error });
      return 'corrupt';
    }
  }

  #write(end: HistoryEnd | undefined, stopped: boolean): Promise<void> {
    const { target, clock, intervalMs } = this.#options;
    const time = Math.floor(clock.wall());
    const heartbeat = { id: this.#id, host: hostname(), count: ++this.#count, intervalMs, time, stopped, end };
    return target.put(HEARTBEAT_NAME, encodeDocument(heartbeat));
  }
}
