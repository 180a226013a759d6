/**
 * The state of a LevelDB database, read from its table files without LevelDB. Only what LevelDB has written out is in
 * them. While LevelDB works on, a copy is read, because it removes files (OrderedTable.files).
 *
 * A key may be in several files. They are in order: the newest files of level 0 first, then level 1, and so on. The
 * first one that has the key has its newest value, or says that it was deleted.
 */

import { readFileSync } from 'node:fs';
import { type Bytes, bytesOf, EMPTY_BYTES } from '../base/index.ts';
import { BackendCorruptError } from './backend/backend.ts';
import type { Row, TableView } from './backend/ordered-table.ts';
import { LevelRows } from './level-block.ts';
import { filesInManifest, type LevelFile, levelFilePath } from './level-manifest.ts';
import { type Blocks, LevelTableFile } from './level-table-file.ts';

/** Rows and bytes passed in one step of a scan. Deleted and replaced rows count, too. */
const SCAN_ROWS = 1000;
const SCAN_BYTES = 1024 * 1024;

export interface BlockTaker {
  /** Takes whole blocks. `last` has the key before them, and is to get their last one. */
  readonly take: (blocks: Blocks, last: LevelRows) => void;
  /** How much of a file it takes at once. At most BLOCKS_BYTES_MAX. */
  readonly bytesMax: number;
}

export class LevelFiles implements TableView {
  readonly #path: string;
  /** Files that do not overlap, in order of their keys. The newest first. */
  readonly #runs: readonly (readonly LevelFile[])[];
  /** Files that get() has opened. A key is in one of each run at most. */
  readonly #files = new Map<number, LevelTableFile>();

  /** Throws BackendCorruptError. */
  constructor(path: string) {
    this.#path = path;
    this.#runs = runsOf(filesOf(path));
  }

  get(key: string): Bytes | undefined {
    const rows = new LevelRows();
    for (const { number, first, last } of this.#runs.flat()) {
      if (key < first || key > last) continue;
      const file = this.#files.get(number) ?? new LevelTableFile(levelFilePath(this.#path, number));
      this.#files.set(number, file);
      if (file.find(bytesOf(key), rows)) return rows.isPut ? rows.value() : undefined;
    }
    return undefined;
  }

  async *scan(from: string, to: string): AsyncIterable<readonly Row[]> {
    let rows: Row[] = [];
    for (const _ of this.each(from, to, (row) => void rows.push([row.keyText(), row.value()]))) {
      yield rows;
      rows = [];
    }
  }

  async close(): Promise<void> {
    for (const file of this.#files.values()) file.close();
    this.#files.clear();
  }

  /** The size, when decompressed, of all blocks that have rows with from <= key < to; and perhaps of two others. */
  blockBytes(from: string, to: string): number {
    let bytes = 0;
    for (const { number, first, last } of this.#runs.flat()) {
      if (last < from || first >= to) continue;
      const file = new LevelTableFile(levelFilePath(this.#path, number));
      try {
        bytes += file.blockBytes(bytesOf(from), bytesOf(to));
      } finally {
        file.close();
      }
    }
    return bytes;
  }

  /**
   * Gives `take` each row with from <= key < to, and pauses after some and after the last. If `blockTaker` is given, it
   * gets most of the blocks whose rows are not mixed with those of other files.
   */
  *each(from: string, to: string, take: (row: LevelRows) => void, blockTaker?: BlockTaker): Iterable<void> {
    const runs = this.#runs
      .map((files) => files.filter(({ first, last }) => last >= from && first < to))
      .filter((files) => files.length > 0)
      .map((files) => new LevelRun(files.map(({ number }) => levelFilePath(this.#path, number))));
    try {
      for (const run of runs) run.seek(bytesOf(from));
      yield* merged(runs, bytesOf(to), take, blockTaker);
    } finally {
      for (const run of runs) run.close();
    }
  }
}

/** The rows of files that do not overlap, in order of their keys. */
class LevelRun extends LevelRows {
  isAtEnd = false;
  readonly #paths: string[];
  #file: LevelTableFile | undefined;
  #from: Bytes = EMPTY_BYTES;

  constructor(paths: string[]) {
    super();
    this.#paths = paths;
  }

  /** Goes to the first row from `from` on. */
  seek(from: Bytes): void {
    this.#from = from;
    do this.advance();
    while (this.isBefore(from));
  }

  /** Goes to the next row, or to the end. */
  advance(): void {
    while (!this.hasNext) {
      if (this.#file?.next(this)) continue;
      this.close();
      const path = this.#paths.shift();
      if (path === undefined) {
        this.isAtEnd = true;
        return;
      }
      this.#file = new LevelTableFile(path);
      if (this.#from.length > 0) this.#file.seek(this.#from);
    }
    if (!this.next()) this.#file?.damaged();
  }

  /** Gives away some of the blocks behind this one whose keys are all less than `until`. False if there are none. */
  giveBlocks(until: Bytes, untilBytes: number, { take, bytesMax }: BlockTaker): boolean {
    const blocks = this.#file?.blocksBefore(until, untilBytes, bytesMax);
    if (blocks === undefined || blocks.places.length === 0) return false;
    take(blocks, this);
    return true;
  }

  /** Whether there is a row, and its key is less than this one. */
  override isBefore(key: Bytes, keyBytes = key.length): boolean {
    return !this.isAtEnd && super.isBefore(key, keyBytes);
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }
}

/** Gives `take` the newest value of each key below `to`. `runs` are in order, the newest first. */
function* merged(
  runs: readonly LevelRun[],
  to: Bytes,
  take: (row: LevelRows) => void,
  blockTaker: BlockTaker | undefined,
): Iterable<void> {
  let rows = 0;
  let bytes = 0;
  for (;;) {
    const run = smallest(runs);
    if (!run?.isBefore(to)) break;
    const others = runs.filter((other) => other !== run);
    for (const other of others) {
      while (!other.isAtEnd && !run.isBefore(other.key, other.keyBytes)) {
        rows++;
        bytes += other.valueEnd - other.valueAt;
        other.advance();
      }
    }
    // Up to there no other run has a key.
    const next = smallest(others);
    const [until, untilBytes] = next?.isBefore(to) ? [next.key, next.keyBytes] : [to, to.length];
    do {
      if (run.isPut && !run.isRepeated) take(run);
      rows++;
      bytes += run.valueEnd - run.valueAt;
      if (!run.hasNext && blockTaker !== undefined) while (run.giveBlocks(until, untilBytes, blockTaker)) yield;
      run.advance();
      if (rows < SCAN_ROWS && bytes < SCAN_BYTES) continue;
      yield;
      rows = 0;
      bytes = 0;
    } while (run.isBefore(until, untilBytes));
  }
  yield;
}

/** The run with the smallest key; the first of several. Undefined when all are at their ends. */
function smallest(runs: readonly LevelRun[]): LevelRun | undefined {
  let found: LevelRun | undefined;
  for (const run of runs) {
    if (!run.isAtEnd && (found === undefined || run.isBefore(found.key, found.keyBytes))) found = run;
  }
  return found;
}

/** Throws BackendCorruptError. */
function filesOf(path: string): readonly LevelFile[] {
  const manifest = readFileSync(`${path}/CURRENT`, 'latin1').trim();
  const files = filesInManifest(readFileSync(`${path}/${manifest}`));
  if (files === undefined) throw new BackendCorruptError(`${path}/${manifest}`, 'it is not as LevelDB wrote it');
  return files;
}

/** Level 0 has files that overlap, so each is a run, the newest first. Each other level is one run. */
function runsOf(files: readonly LevelFile[]): readonly (readonly LevelFile[])[] {
  const newest = files.filter(({ level }) => level === 0).toSorted((a, b) => b.number - a.number);
  const levels = [...new Set(files.map(({ level }) => level))].filter((level) => level > 0).toSorted((a, b) => a - b);
  const sorted = files.toSorted((a, b) => (a.first < b.first || (a.first === b.first && a.last < b.last) ? -1 : 1));
  return [...newest.map((file) => [file]), ...levels.map((level) => sorted.filter((file) => file.level === level))];
}
