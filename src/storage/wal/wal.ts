/**
 * The write-ahead log: the Raft log, the hard state and the snapshot marks of one member. When append() resolves, its
 * data are on disk, and open() will return them whatever happens in between.
 *
 * Group commit: calls are collected in groups (group-commit.ts). A group is written and synced at once:
 *
 * - A failed write is undone. It fails definitely with WalWriteError, together with the calls behind it, which would
 *   otherwise leave a gap; the WAL stays usable.
 * - After a failed sync nobody knows what is on disk, and Linux may drop the pages and report success the next time. So
 *   a sync is never repeated: the log ends with WalFailedError.
 *
 * A full disk does not stop the current file, only the creation of the next one, which begins when the current file is
 * half full; in a young log, whose files are smaller, when an eighth is used. If the disk is full then, isShortOfSpace
 * is set: the owner accepts nothing new, and pending writes have the rest of the file. If that is not enough, the log
 * waits for space. A member that lags is better than one that stops.
 *
 * Files, records and what a crash leaves of them: docs/disk-format.md, wal-segment.ts, wal-reader.ts, wal-end.ts.
 */

import { performance } from 'node:perf_hooks';
import { assert, type Clock, type FailpointName, type Failpoints, InvariantError, present } from '../../base/index.ts';
import {
  encodeHardState,
  encodeSnapshotMark,
  WAL_SEAL_BYTES_MAX,
  type WalEntry,
  type WalHardState,
  type WalMetadata,
  type WalPosition,
  WalRecordWriter,
  type WalSnapshotMark,
  walEntryBytesMax,
  walRecordBytesMax,
} from '../../codec/index.ts';
import { type Disk, type DiskFile, errorCode, isOutOfSpace } from '../disk/disk.ts';
import { GroupCommit, type WalCall, type WalGroup } from './group-commit.ts';
import { encodeHeader, HARD_STATE_BYTES_MAX, makeDurable, writeSeal } from './wal-bounds.ts';
import type { WalCut } from './wal-end.ts';
import { WalWriteError } from './wal-error.ts';
import { EMPTY_HARD_STATE, EMPTY_SNAPSHOT_MARK, readWal, type Segment, type WalContents } from './wal-reader.ts';
import { FIRST_BYTES, removeSpares, SEGMENT_BYTES, type Spare, SpareSegments, segmentFileName } from './wal-segment.ts';
import { writeZeros } from './wal-zeros.ts';

/**
 * The next segment is made when this share of the current one is used: late enough that a release may have left one to
 * reuse.
 */
const PREPARE_AT = 0.5;
/** In a file of less than the full size, so that much is left for pending writes. */
const PREPARE_YOUNG_AT = 1 / 8;

export interface WalOptions {
  /** The size of a file. A file with a single larger group is larger. */
  readonly segmentBytes?: number;
  /** Called with the duration of each sync, and of the write before it. */
  readonly onSync?: (seconds: number) => void;
  readonly onWrite?: (seconds: number) => void;
  /** Called when isShortOfSpace changes. */
  readonly onSpaceChange?: (isShort: boolean) => void;
  /** For repeated attempts to find space. Without a clock there is one at each append. */
  readonly clock?: Clock;
  readonly failpoints?: Failpoints | undefined;
}

/** The content of the log at open(). */
export interface RecoveredWal {
  readonly wal: Wal;
  readonly metadata: WalMetadata;
  readonly hardState: WalHardState;
  readonly snapshotMark: WalSnapshotMark;
  /**
   * Entries after the snapshot mark. Their data are views of whole files: code that keeps one keeps a segment in
   * memory.
   */
  readonly entries: readonly WalEntry[];
  /** A torn write that was truncated. */
  readonly cut: WalCut | undefined;
}

interface WalState {
  /** Oldest first. The last one is open. */
  readonly segments: readonly Segment[];
  readonly file: DiskFile;
  readonly metadata: WalMetadata;
  readonly hardState: WalHardState;
  readonly snapshotMark: WalSnapshotMark;
  readonly lastIndex: number;
  readonly crc: number;
  readonly position: WalPosition;
  readonly fileBytes: number;
}

export class Wal {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #options: WalOptions;
  readonly #segmentBytes: number;
  readonly #metadata: WalMetadata;
  readonly #spares: SpareSegments;
  readonly #writer = new WalRecordWriter();

  /** The full segments, oldest first, and the current one. */
  readonly #older: Segment[];
  #segment: Segment;
  #file: DiskFile;
  #fileBytes: number;
  /** Whether the file has nothing but its header. */
  #isFresh = false;
  /** After the last sync: the position of the next group, and what is on disk. */
  #position: WalPosition;
  #crc: number;
  #lastIndex: number;
  #hardState: WalHardState;
  #mark: WalSnapshotMark;

  readonly #queue: GroupCommit;
  #releasing: Promise<void> = Promise.resolve();
  #closed = false;
  #waitsForSpace = true;
  #droppedAtClose: WalSnapshotMark | undefined;
  #bytesWritten = 0;

  private constructor(disk: Disk, directory: string, options: WalOptions, spares: SpareSegments, state: WalState) {
    this.#disk = disk;
    this.#directory = directory;
    this.#options = options;
    this.#segmentBytes = options.segmentBytes ?? SEGMENT_BYTES;
    this.#spares = spares;
    this.#older = state.segments.slice(0, -1);
    this.#segment = present(state.segments.at(-1), 'a segment to write to');
    this.#file = state.file;
    this.#metadata = state.metadata;
    this.#hardState = state.hardState;
    this.#mark = state.snapshotMark;
    this.#lastIndex = state.lastIndex;
    this.#crc = state.crc;
    this.#position = state.position;
    this.#fileBytes = state.fileBytes;
    this.#queue = new GroupCommit({
      segmentBytes: this.#segmentBytes,
      commit: (group) => this.#commit(group),
      syncedIndex: () => this.#lastIndex,
    });
  }

  /** Creates an empty log in a directory without one. Rejects with the disk's error, and leaves no log then. */
  static async create(disk: Disk, directory: string, metadata: WalMetadata, options: WalOptions = {}): Promise<Wal> {
    await removeSpares(disk, directory);
    const spares = spareSegments(disk, directory, options, 0);
    const spare = await spares.take().finally(() => {
      // If the disk is full, creating fails at once instead of waiting for space.
      if (spares.isShort) spares.stop();
    });
    const { file } = spare;
    const writer = new WalRecordWriter();
    const header = { sequence: 0, crc: 0, metadata, hardState: EMPTY_HARD_STATE, mark: EMPTY_SNAPSHOT_MARK };
    const position = encodeHeader(writer, header);
    file.write(writer.written, 0);
    await file.sync();
    const name = { sequence: 0, firstIndex: 0 };
    const path = `${directory}/${segmentFileName(name)}`;
    await disk.rename(spare.path, path);
    await disk.syncDirectory(directory);
    return new Wal(disk, directory, options, spares, {
      segments: [{ ...name, path, maxIndex: 0 }],
      file,
      metadata,
      hardState: EMPTY_HARD_STATE,
      snapshotMark: EMPTY_SNAPSHOT_MARK,
      lastIndex: 0,
      crc: writer.crc,
      position,
      fileBytes: Math.max(spare.bytes, writer.written.length),
    });
  }

  /**
   * Reads the log, truncates a torn write and prepares to append. Rejects with WalCorruptError, having changed nothing.
   */
  static async open(disk: Disk, directory: string, options: WalOptions = {}): Promise<RecoveredWal> {
    const contents = await readWal(disk, directory);
    await removeSpares(disk, directory);
    const file = await disk.open(present(contents.segments.at(-1), 'a segment').path);
    await makeDurable(file, contents);
    const { tag, position: offset } = contents;
    const position = await writeSeal(file, { tag, offset, syncedOffset: offset }, contents.crc);
    const spares = spareSegments(disk, directory, options, contents.fileBytes);
    const state = { ...contents, file, position, fileBytes: Math.max(contents.fileBytes, position.offset) };
    const wal = new Wal(disk, directory, options, spares, state);
    if (wal.#nextDue > 0) await spares.prepareLater();
    return { wal, ...recovered(contents) };
  }

  /** The last entry on disk, or the snapshot mark's index if no entry follows it. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** The current file is partly used, and the disk has no space for the next one. The log keeps trying. */
  get isShortOfSpace(): boolean {
    return this.#spares.isShort;
  }

  /** Bytes written by this process, including framing. */
  get bytesWritten(): number {
    return this.#bytesWritten;
  }

  /**
   * Appends entries and the hard state. The entries' indexes are consecutive; the first is at most one above the last
   * index, and a lower one replaces existing entries. Resolves when they are on disk, in the order of the calls. Keeps
   * `entries` until then. Rejects with WalWriteError (definitely not written) or WalFailedError (unknown; every later
   * call fails too).
   */
  append(entries: readonly WalEntry[], hardState?: WalHardState): Promise<void> {
    const last = entries.at(-1);
    if (last === undefined && hardState === undefined) return Promise.resolve();
    const { failure, lastIndex: lastBefore } = this.#queue;
    if (failure !== undefined) return Promise.reject(failure);
    checkSequence(entries, lastBefore);
    const lastIndex = last === undefined ? lastBefore : last.index;
    if (hardState !== undefined)
      assert(hardState.commit <= lastIndex, () => `commit ${hardState.commit} is beyond the log`);
    let bytesMax = hardState === undefined ? 0 : walRecordBytesMax(HARD_STATE_BYTES_MAX);
    for (const entry of entries) bytesMax += walEntryBytesMax(entry);
    return this.#enqueue({ entries, hardState, mark: undefined, resets: false, lastIndex, bytesMax });
  }

  /** Records that everything up to mark.index is safe in the store. Resolves and rejects as append does. */
  markSnapshot(mark: WalSnapshotMark): Promise<void> {
    assert(mark.index >= this.#mark.index, `a snapshot mark goes back, to ${mark.index}`);
    const bytesMax = walRecordBytesMax(HARD_STATE_BYTES_MAX + mark.confState.length);
    const lastIndex = Math.max(this.#queue.lastIndex, mark.index);
    return this.#enqueue({ entries: [], hardState: undefined, mark, resets: false, lastIndex, bytesMax });
  }

  /**
   * Drops every entry, including those after mark.index: a snapshot has replaced the log, and the next entry is the one
   * behind it. The hard state stays. The log continues in a new file, whose name and mark appear together: a crash
   * leaves the whole old log or nothing of it. Resolves and rejects as append does.
   */
  resetTo(mark: WalSnapshotMark): Promise<void> {
    assert(mark.index > this.#mark.index, `a snapshot mark goes back, to ${mark.index}`);
    return this.#enqueue({
      entries: [],
      hardState: undefined,
      mark,
      resets: true,
      lastIndex: mark.index,
      bytesMax: 0,
    });
  }

  /**
   * Removes files that have only entries up to `index`, or up to the snapshot mark on disk if that is lower. Oldest
   * first, each durably before the next, because a crash must not leave a gap. Rejects with the disk's error.
   */
  release(index: number): Promise<void> {
    const released = this.#release(this.#releasing, index);
    // The caller gets the error. The next release tries the same file again.
    this.#releasing = released.catch(() => undefined);
    return released;
  }

  async #release(before: Promise<void>, index: number): Promise<void> {
    await before;
    const upTo = Math.min(index, this.#mark.index);
    for (;;) {
      const oldest = this.#older[0];
      if (oldest === undefined || oldest.maxIndex > upTo || this.#closed) return;
      await this.#spares.recycle(oldest.path);
      this.#older.shift();
    }
  }

  /**
   * Lets close() drop all entries up to mark.index, if none follow: the store has them, durably, and no other member
   * needs them. The next start then need not read them.
   */
  dropAtClose(mark: WalSnapshotMark): void {
    this.#droppedAtClose = mark;
  }

  /** From now on calls fail that would have to wait for disk space. Call it before shutting down. */
  stopWaiting(): void {
    this.#waitsForSpace = false;
    this.#spares.stop();
  }

  /** Waits for pending calls, then closes the files. A last seal, which is synced, confirms the last group. */
  async close(): Promise<void> {
    this.#closed = true;
    this.stopWaiting();
    await this.#queue.idle();
    await this.#releasing;
    await this.#spares.close();
    try {
      if (this.#queue.failure !== undefined) return;
      await this.#dropEntries();
      await writeSeal(this.#file, this.#position, this.#crc);
    } finally {
      await this.#file.close();
    }
  }

  async #dropEntries(): Promise<void> {
    const mark = this.#droppedAtClose;
    const isSmall = this.#older.length === 0 && this.#fileBytes <= FIRST_BYTES;
    if (mark?.index !== this.#lastIndex || isSmall) return;
    try {
      await this.#switch(mark);
    } catch (error) {
      // There is no space for a new file. The log stays as it is.
      if (error instanceof WalWriteError) return;
      throw error;
    }
    for (const { path } of this.#older) await this.#spares.recycle(path);
  }

  #enqueue(call: WalCall): Promise<void> {
    if (this.#closed) return Promise.reject(new WalWriteError('it is closed'));
    if (this.isShortOfSpace) this.#spares.prepare();
    return this.#queue.add(call);
  }

  /** Writes and syncs a group. Throws WalWriteError if it had no effect. Any other error ends the log. */
  async #commit(group: WalGroup): Promise<void> {
    if (group.resets) {
      await this.#switch(group.calls[0]?.mark);
      return;
    }
    // The group's confirmation and the segment's last seal must fit too.
    const bytesMax = group.bytesMax + WAL_SEAL_BYTES_MAX;
    while (this.#position.offset + bytesMax > this.#capacity && !this.#isLargest) await this.#switch();
    const { failpoints } = this.#options;
    if (failpoints !== undefined) await this.#reach(failpoints, 'raftBeforeSave');
    const bytes = this.#encode(group);
    const writeBegun = performance.now();
    try {
      this.#write(bytes);
    } catch (cause) {
      await this.#undoWrite(bytes.length);
      throw new WalWriteError('writing failed', { cause });
    }
    this.#options.onWrite?.((performance.now() - writeBegun) / 1000);
    if (failpoints !== undefined) await this.#reach(failpoints, 'walBeforeSync');
    const begun = performance.now();
    await this.#file.sync();
    this.#options.onSync?.((performance.now() - begun) / 1000);
    if (failpoints !== undefined) await this.#reach(failpoints, 'walAfterSync');
    this.#synced(group);
    if (failpoints !== undefined) await this.#reach(failpoints, 'raftAfterSave');
  }

  #synced(group: WalGroup): void {
    this.#isFresh = false;
    this.#crc = this.#writer.crc;
    this.#confirm(this.#position.offset + this.#writer.length);
    for (const { entries, hardState, mark, lastIndex } of group.calls) {
      this.#segment.maxIndex = Math.max(this.#segment.maxIndex, entries.at(-1)?.index ?? 0);
      this.#hardState = hardState ?? this.#hardState;
      this.#mark = mark ?? this.#mark;
      this.#lastIndex = lastIndex;
    }
    const due = this.#nextDue;
    if (due > 0) this.#spares.prepare(due);
  }

  /**
   * Records that the segment is synced up to `offset`, with a seal that the next sync carries. Without it, corruption
   * of the last group would look like a torn write (wal-end.ts).
   */
  #confirm(offset: number): void {
    const writer = this.#writer;
    const { tag } = this.#position;
    this.#position = { tag, offset, syncedOffset: offset };
    writer.begin(this.#crc, WAL_SEAL_BYTES_MAX);
    writer.seal(this.#position);
    try {
      this.#write(writer.written);
    } catch (error) {
      // The group is durable, so its calls must succeed. The next group overwrites this seal, or reports the error.
      if (errorCode(error) !== undefined) return;
      throw error;
    }
    this.#position = { tag, offset: offset + writer.length, syncedOffset: offset };
  }

  /** A failpoint that returns an error acts like a failing disk: it ends the log. */
  async #reach(failpoints: Failpoints, name: FailpointName): Promise<void> {
    const text = await failpoints.reach(name);
    if (text !== undefined) throw new Error(`failpoint ${name}: ${text}`);
  }

  /** The part of the next file that is due. It is 0 where the making begins, and 1 halfway from there to the end. */
  get #nextDue(): number {
    const begin = this.#fileBytes < this.#segmentBytes ? PREPARE_YOUNG_AT : PREPARE_AT;
    return (this.#position.offset / this.#capacity - begin) / ((1 - begin) / 2);
  }

  /** The bytes of the current file that are to be used. The first one after a reset is small. */
  get #capacity(): number {
    return Math.min(this.#fileBytes, this.#segmentBytes);
  }

  /** Whether a group that does not fit will not fit into another file either. */
  get #isLargest(): boolean {
    return this.#isFresh && this.#fileBytes >= this.#segmentBytes;
  }

  #encode(group: WalGroup): Uint8Array {
    const writer = this.#writer;
    writer.begin(this.#crc, group.bytesMax);
    for (const { entries, hardState, mark } of group.calls) {
      for (const entry of entries) writer.entry(entry);
      if (mark !== undefined) writer.record('snapshotMark', encodeSnapshotMark(mark));
      if (hardState !== undefined) writer.record('hardState', encodeHardState(hardState));
    }
    writer.seal(this.#position);
    return writer.written;
  }

  #write(bytes: Uint8Array): void {
    const { offset } = this.#position;
    this.#file.write(bytes, offset);
    this.#fileBytes = Math.max(this.#fileBytes, offset + bytes.length);
    this.#bytesWritten += this.#writer.length;
  }

  /**
   * Removes a partly written group, durably. Otherwise a crash could leave some of it within the next group, and it
   * would look like corruption.
   */
  async #undoWrite(bytes: number): Promise<void> {
    const { offset } = this.#position;
    const end = offset + bytes;
    if (end > this.#fileBytes) await this.#file.truncate(this.#fileBytes);
    writeZeros(this.#file, offset, Math.min(end, this.#fileBytes));
    await this.#file.sync();
  }

  /**
   * Takes a new file, and waits for space if necessary. Throws WalWriteError for any other problem, or after
   * stopWaiting.
   */
  async #takeSpare(isUrgent: boolean): Promise<Spare> {
    for (;;) {
      try {
        return await this.#spares.take(isUrgent);
      } catch (cause) {
        if (!this.#waitsForSpace || !isOutOfSpace(cause)) {
          throw new WalWriteError('there can be no new file', { cause });
        }
        await this.#spares.untilSpace();
      }
    }
  }

  /**
   * Continues in a new file. Its header is synced before it gets its name, and the name before anything else is
   * written. Then the old file records that it has a successor, so that the loss of that one would be noticed. With
   * `newMark` the log restarts after it: the file's header has that mark, and its name has the next index.
   */
  async #switch(newMark?: WalSnapshotMark): Promise<void> {
    const mark = newMark ?? this.#mark;
    const lastIndex = newMark?.index ?? this.#lastIndex;
    const name = { sequence: this.#segment.sequence + 1, firstIndex: lastIndex + 1 };
    const path = `${this.#directory}/${segmentFileName(name)}`;
    // A member that resets its log serves nobody until it has the file.
    const { file, path: sparePath, bytes } = await this.#takeSpare(newMark !== undefined);
    const writer = this.#writer;
    const header = { ...name, crc: this.#crc, metadata: this.#metadata, hardState: this.#hardState, mark };
    const position = encodeHeader(writer, header);
    const { crc } = writer;
    try {
      file.write(writer.written, 0);
    } catch (cause) {
      await Promise.allSettled([file.close(), this.#disk.remove(sparePath)]);
      throw new WalWriteError('a new file could not be written', { cause });
    }
    await file.sync();
    await this.#disk.rename(sparePath, path);
    await this.#disk.syncDirectory(this.#directory);
    await writeSeal(this.#file, this.#position, this.#crc, name.sequence);
    await this.#file.close();

    this.#bytesWritten += position.offset;
    this.#older.push(this.#segment);
    if (newMark !== undefined) for (const segment of this.#older) segment.maxIndex = 0;
    this.#mark = mark;
    this.#lastIndex = lastIndex;
    this.#segment = { ...name, path, maxIndex: 0 };
    this.#file = file;
    this.#isFresh = true;
    this.#fileBytes = Math.max(bytes, position.offset);
    this.#position = position;
    this.#crc = crc;
  }
}

function spareSegments(disk: Disk, directory: string, options: WalOptions, lastBytes: number): SpareSegments {
  return new SpareSegments(disk, directory, {
    segmentBytes: options.segmentBytes ?? SEGMENT_BYTES,
    lastBytes,
    clock: options.clock,
    shortChanged: (isShort) => options.onSpaceChange?.(isShort),
  });
}

function checkSequence(entries: readonly WalEntry[], lastIndex: number): void {
  let expected = Math.min(entries[0]?.index ?? 1, lastIndex + 1);
  for (const { index } of entries) {
    if (index !== expected || index < 1) throw new InvariantError(`entry ${index} where ${expected} is next`);
    expected++;
  }
}

function recovered(contents: WalContents): Omit<RecoveredWal, 'wal'> {
  const { metadata, hardState, snapshotMark, entries, cut } = contents;
  return { metadata, hardState, snapshotMark, entries, cut };
}
