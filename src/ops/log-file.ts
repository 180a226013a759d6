/**
 * A log file with rotation. A full file is kept beside the new one, under a name with the time:
 *
 *     etcd.log                                 the current file
 *     etcd-2026-12-19T00-31-55.123.log.gz      the one before; compressed if configured
 *     etcd-2026-12-18T20-02-11.004.log.gz      removed when there are too many, or when it is too old
 */

import {
  createReadStream,
  createWriteStream,
  existsSync,
  readdirSync,
  renameSync,
  statSync,
  unlinkSync,
} from 'node:fs';
import { rename, unlink } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';

export interface LogRotation {
  readonly bytesMax: number;
  /** 0 means no limit. */
  readonly daysMax: number;
  readonly filesMax: number;
  readonly isCompressed: boolean;
  /** Whether the times in file names are local. Otherwise they are UTC. */
  readonly isLocalTime: boolean;
}

const DAY_MS = 86_400_000;

/** The name for a full file. */
export function keptName(path: string, wallMs: number, isLocalTime: boolean): string {
  const offsetMs = isLocalTime ? new Date(wallMs).getTimezoneOffset() * 60_000 : 0;
  const time = new Date(wallMs - offsetMs).toISOString().slice(0, -1).replaceAll(':', '-');
  const extension = extname(path);
  return join(dirname(path), `${basename(path, extension)}-${time}${extension}`);
}

export class LogFile {
  readonly #path: string;
  readonly #rotation: LogRotation;
  readonly #wall: () => number;
  readonly #onCleanupError: (error: unknown) => void;
  #bytes: number;

  /** `onCleanupError` is called if an old file cannot be removed or compressed. The rotation succeeds anyway. */
  constructor(path: string, rotation: LogRotation, wall: () => number, onCleanupError: (error: unknown) => void) {
    this.#path = path;
    this.#rotation = rotation;
    this.#wall = wall;
    this.#onCleanupError = onCleanupError;
    this.#bytes = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  }

  /**
   * Must be called before each line is written. If the line does not fit, renames the file and returns true: the caller
   * must open a new one.
   */
  rotateIfFull(lineBytes: number): boolean {
    const isFull = this.#bytes > 0 && this.#bytes + lineBytes > this.#rotation.bytesMax;
    this.#bytes = (isFull ? 0 : this.#bytes) + lineBytes;
    if (!isFull) return false;
    // Somebody has moved or removed the file.
    if (!existsSync(this.#path)) return true;
    const kept = keptName(this.#path, this.#wall(), this.#rotation.isLocalTime);
    renameSync(this.#path, kept);
    try {
      this.#removeOld();
    } catch (error) {
      // The next rotation tries again.
      this.#onCleanupError(error);
    }
    // In the background. If compressing fails, the file stays as it is.
    if (this.#rotation.isCompressed) compress(kept).catch(this.#onCleanupError);
    return true;
  }

  #removeOld(): void {
    const { daysMax, filesMax } = this.#rotation;
    const extension = extname(this.#path);
    const start = `${basename(this.#path, extension)}-`;
    const ends = new Set<string | undefined>([extension, `${extension}.gz`, `${extension}.tmp`]);
    const kept = readdirSync(dirname(this.#path))
      .filter((name) => name.startsWith(start) && ends.has(KEPT.exec(name.slice(start.length))?.[1]))
      .sort()
      .toReversed();
    const oldest = keptName(this.#path, this.#wall() - daysMax * DAY_MS, this.#rotation.isLocalTime);
    for (const [at, name] of kept.entries()) {
      const isTooMany = filesMax > 0 && at >= filesMax;
      const isTooOld = daysMax > 0 && name < basename(oldest);
      if (isTooMany || isTooOld) unlinkSync(join(dirname(this.#path), name));
    }
  }
}

/** The time in the name of a kept file, and what follows it. */
const KEPT = /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}(.*)$/;

async function compress(path: string): Promise<void> {
  const partial = `${path}.tmp`;
  await pipeline(createReadStream(path), createGzip(), createWriteStream(partial));
  await rename(partial, `${path}.gz`);
  await unlink(path);
}
