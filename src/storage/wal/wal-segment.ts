/**
 * The segment files of the WAL: their names, and the supply of spares.
 *
 * All blocks of a segment are written and synced before its first record. Appending then changes neither its size nor
 * its extents. So a sync takes half the time, and a full disk cannot fail it.
 *
 * A released segment is recycled: it is renamed and later overwritten, with its stale records still in it (wal-end.ts).
 * Only a growing log needs new files, which are zero-filled in the background. So in a steady state each entry is
 * written once.
 *
 *     0000000000000004-00000000000012d6.wal    sequence 4, first entry 4822, in use
 *     spare-1.tmp                              a future segment; readers ignore it, and the next start removes it
 */

import type { Clock, Timer } from '../../base/index.ts';
import { type Disk, type DiskFile, errorCode, isOutOfSpace } from '../disk/disk.ts';
import { fillWithZeros, Pace } from './wal-zeros.ts';

/** Half the size of etcd's segments: a new log zero-fills about four of them before it only recycles. */
export const SEGMENT_BYTES: number = 32 * 1024 * 1024;
/**
 * A log begins with a small file, which is made and read quickly. Each of the next is so many times as large, up to the
 * full size.
 */
export const FIRST_BYTES: number = 4 * 1024 * 1024;
const GROWTH = 4;
/** With less free space a spare is filled at full speed, before others take that space. */
const PLENTY_BYTES = 1024 * 1024 * 1024;

export interface SegmentName {
  readonly sequence: number;
  /** The first entry that it was created for. */
  readonly firstIndex: number;
}

const hex = (value: number): string => value.toString(16).padStart(16, '0');

export function segmentFileName(name: SegmentName): string {
  return `${hex(name.sequence)}-${hex(name.firstIndex)}.wal`;
}

/** The sequence number and index in a segment's file name; undefined if it is not one. */
export function parseSegmentFileName(fileName: string): SegmentName | undefined {
  const match = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/.exec(fileName);
  if (match === null) return undefined;
  const name = { sequence: Number.parseInt(match[1] ?? '', 16), firstIndex: Number.parseInt(match[2] ?? '', 16) };
  return Number.isSafeInteger(name.sequence) && Number.isSafeInteger(name.firstIndex) ? name : undefined;
}

export function isSpareFileName(fileName: string): boolean {
  return fileName.endsWith('.tmp');
}

/** A fully allocated file that can become a segment. */
export interface Spare {
  readonly file: DiskFile;
  readonly path: string;
  readonly bytes: number;
}

export interface SpareOptions {
  readonly segmentBytes: number;
  /** The size of the last file; 0 for a new log. */
  readonly lastBytes: number;
  /** With a clock, a full disk is tried again every SPARE_RETRY_MS; without, at every call of prepare(). */
  readonly clock: Clock | undefined;
  /** Called when isShort changes. */
  readonly shortChanged: (isShort: boolean) => void;
}

/** An attempt may fill what is left of a user's quota before it frees it again, so attempts must be rare. */
export const SPARE_RETRY_MS = 5000;
/** Filling a file takes a tenth of a second of CPU time, which a start needs itself. */
const SPARE_LATER_MS = 1000;

class DiskFullError extends Error {
  override readonly name = 'DiskFullError';
  readonly code = 'ENOSPC';

  constructor() {
    super('no space left on device');
  }
}

/** Keeps one open spare and one more released file, so that a late release does not cause a zero-fill. */
export class SpareSegments {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #options: SpareOptions;
  #made = 0;
  #lastBytes: number;
  #spare: Promise<Spare> | undefined;
  /** The path of a released segment that becomes the next spare. */
  #recycled: string | undefined;
  /** Belongs to the spare that was begun last. */
  #pace = new Pace();
  #isShort = false;
  #retry: Timer | undefined;
  #isStopped = false;
  #waiting: (() => void)[] = [];

  constructor(disk: Disk, directory: string, options: SpareOptions) {
    this.#disk = disk;
    this.#directory = directory;
    this.#options = options;
    this.#lastBytes = options.lastBytes;
  }

  /** Whether the last attempt to make a spare has failed because the disk is full. */
  get isShort(): boolean {
    return this.#isShort;
  }

  /**
   * Starts to make a spare in the background, unless there is one. If that fails, take() tries again. The part `due`
   * of it is made at full speed, the rest slowly.
   */
  prepare(due = 1): void {
    if (this.#spare === undefined && this.#retry === undefined && !this.#isStopped) void this.#begin(this.#make());
    this.#pace.demand(due);
  }

  /**
   * The same for a process that has just started: not at once, unless the disk may be full. That must be known, because
   * writes are rejected then.
   */
  async prepareLater(): Promise<void> {
    const freeBytes = await this.#disk.freeBytes(this.#directory);
    if (freeBytes >= 2 * this.#options.segmentBytes) this.#tryAfter(SPARE_LATER_MS);
    if (this.#retry === undefined) this.prepare();
  }

  /**
   * Resolves to the spare as soon as there is one. Rejects if it cannot be made, and leaves nothing behind then. If it
   * is urgent and there is none, one of the first size is made.
   */
  take(isUrgent = false): Promise<Spare> {
    if (isUrgent && this.#spare === undefined) this.#lastBytes = 0;
    const spare = this.#spare ?? this.#begin(this.#make());
    this.#pace.demand(1);
    this.#spare = undefined;
    return spare;
  }

  /**
   * Resolves when an attempt has succeeded or has failed for another reason than a full disk. Also resolves at stop().
   */
  async untilSpace(): Promise<void> {
    if (!this.#isStopped) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  /**
   * Keeps an old segment as a spare, or removes it if there are enough. When it resolves, the removal of its name is
   * durable.
   */
  async recycle(path: string): Promise<void> {
    this.#openRecycled();
    if (this.#recycled !== undefined || this.#isStopped) {
      await this.#disk.remove(path);
      await this.#disk.syncDirectory(this.#directory);
      return;
    }
    const sparePath = this.#nextPath();
    // The new name must be durable before the file is overwritten, or a crash could leave the old name without records.
    await this.#disk.rename(path, sparePath);
    await this.#disk.syncDirectory(this.#directory);
    this.#recycled = sparePath;
    this.#openRecycled();
  }

  #openRecycled(): void {
    if (this.#recycled !== undefined && this.#spare === undefined && !this.#isStopped) void this.#begin(this.#make());
  }

  /** Makes no further attempts. Callers that wait for one continue. */
  stop(): void {
    this.#isStopped = true;
    this.#pace.demand(1);
    this.#retry?.cancel();
    this.#wake();
  }

  /** Ends the current attempt and closes the spare. */
  async close(): Promise<void> {
    this.stop();
    const recycled = this.#recycled;
    this.#recycled = undefined;
    if (recycled !== undefined) await this.#disk.remove(recycled);
    const spare = this.#spare;
    this.#spare = undefined;
    if (spare === undefined) return;
    this.#pace.isAbandoned = true;
    const [made] = await Promise.allSettled([spare]);
    if (made.status === 'fulfilled') await made.value.file.close();
  }

  #begin(spare: Promise<Spare>): Promise<Spare> {
    this.#spare = spare;
    void this.#follow(spare);
    return spare;
  }

  /** Never rejects: take() reports the error. */
  async #follow(spare: Promise<Spare>): Promise<void> {
    try {
      this.#lastBytes = (await spare).bytes;
      this.#setShort(false);
    } catch (error) {
      if (this.#spare === spare) this.#spare = undefined;
      if (isOutOfSpace(error)) {
        this.#setShort(true);
        this.#tryAfter(SPARE_RETRY_MS);
        return;
      }
    }
    this.#wake();
  }

  #setShort(isShort: boolean): void {
    if (this.#isShort === isShort) return;
    this.#isShort = isShort;
    this.#options.shortChanged(isShort);
  }

  /** Until then prepare() does nothing. */
  #tryAfter(delayMs: number): void {
    if (this.#isStopped) return;
    this.#retry ??= this.#options.clock?.after(delayMs, () => {
      this.#retry = undefined;
      this.prepare(0);
    });
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  #nextPath(): string {
    return `${this.#directory}/spare-${this.#made++}.tmp`;
  }

  /** While writes are rejected for lack of a spare, it is made at full speed. */
  #newPace(): Pace {
    this.#pace = new Pace(this.#isShort ? undefined : this.#options.clock);
    return this.#pace;
  }

  async #make(): Promise<Spare> {
    const recycled = this.#recycled;
    this.#recycled = undefined;
    const path = recycled ?? this.#nextPath();
    const pace = this.#newPace();
    return this.#fill(await (recycled === undefined ? this.#disk.create(path) : this.#disk.open(path)), path, pace);
  }

  /** Extends the file with zeros to the size of the next segment. */
  async #fill(file: DiskFile, path: string, pace: Pace): Promise<Spare> {
    const wantedBytes = Math.max(FIRST_BYTES, GROWTH * this.#lastBytes);
    try {
      const sizeBytes = await file.sizeBytes();
      const bytes = Math.min(this.#options.segmentBytes, Math.max(wantedBytes, sizeBytes));
      if (sizeBytes > bytes) await file.truncate(bytes);
      const freeBytes = await this.#disk.freeBytes(this.#directory);
      // Otherwise the store would find the disk full, too, until this attempt has failed.
      if (freeBytes < bytes - sizeBytes) throw new DiskFullError();
      if (freeBytes < PLENTY_BYTES) pace.demand(1);
      await fillWithZeros(file, sizeBytes, bytes, pace);
      return { file, path, bytes };
    } catch (error) {
      // Frees the space. The first error is the one to report.
      await Promise.allSettled([file.close(), this.#disk.remove(path)]);
      throw error;
    }
  }
}

/** Removes spares of an earlier run. */
export async function removeSpares(disk: Disk, directory: string): Promise<void> {
  for (const fileName of await disk.list(directory)) {
    if (!isSpareFileName(fileName)) continue;
    try {
      await disk.remove(`${directory}/${fileName}`);
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw error;
    }
  }
  await disk.syncDirectory(directory);
}
