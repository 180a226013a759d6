/**
 * Reads the log at the start.
 *
 * Records are read from the first file on, up to the first one that is invalid: its length word is zero, or its form or
 * CRC is wrong. In every file but the last, that offset must be the end of the log. This can be checked, because the
 * next file begins with the value of the CRC chain: if it is the value reached here, nothing is missing. Otherwise the
 * log is corrupt. wal-end.ts classifies the end of the last file.
 *
 * A file may begin with another entry than the one after the last, if a snapshot has replaced the log. Its header then
 * has the snapshot's mark, and all entries before the file are void.
 */

import { assert, type Bytes, EMPTY_BYTES, equalBytes, unreachable } from '../../base/index.ts';
import {
  decodeEntry,
  decodeHardState,
  decodeSnapshotMark,
  decodeWalMetadata,
  quickCrc32c,
  readWalRecord,
  sealAt,
  type WalEntry,
  type WalHardState,
  type WalMetadata,
  type WalRead,
  type WalSnapshotMark,
  walSegmentTag,
} from '../../codec/index.ts';
import type { Disk } from '../disk/disk.ts';
import { bytesToRead, classifyEnd, classifyFormat1End, type InvalidRecord, type WalCut } from './wal-end.ts';
import { WalCorruptError } from './wal-error.ts';
import { parseSegmentFileName, type SegmentName } from './wal-segment.ts';

/** Bytes parsed in one event-loop iteration. */
const SLICE_BYTES = 1024 * 1024;

export interface Segment extends SegmentName {
  readonly path: string;
  /** The highest index of its entries; 0 if it has none. */
  maxIndex: number;
}

export interface WalContents {
  readonly metadata: WalMetadata;
  readonly hardState: WalHardState;
  readonly snapshotMark: WalSnapshotMark;
  /**
   * Entries after the snapshot mark, without a gap. Their data are views of the files' bytes: copying them would take
   * twice the time.
   */
  readonly entries: readonly WalEntry[];
  readonly lastIndex: number;
  readonly segments: readonly Segment[];
  /** The last segment's tag, the offset of the next record, the chain's value there, and the file's size. */
  readonly tag: Bytes;
  readonly position: number;
  readonly crc: number;
  readonly fileBytes: number;
  readonly cut: WalCut | undefined;
  /**
   * The bytes before `position` that no seal confirms as synced. The process that wrote them may have ended before its
   * sync, or because the sync failed, after which Linux treats them as written. So they may exist in the kernel only.
   */
  readonly unsynced: Bytes;
}

type WalRecord = Extract<WalRead, { kind: 'record' }>;

/** Where reading a file has ended, and why. */
interface Stop {
  readonly path: string;
  readonly offset: number;
  readonly reason: string;
}

export const EMPTY_HARD_STATE: WalHardState = { term: 0, vote: 0n, commit: 0 };
export const EMPTY_SNAPSHOT_MARK: WalSnapshotMark = { index: 0, term: 0, confState: EMPTY_BYTES };

/** Reads all segments in `directory`. Changes nothing. Throws WalCorruptError. */
export async function readWal(disk: Disk, directory: string): Promise<WalContents> {
  const segments = segmentsOf(await disk.list(directory), directory);
  const reader = new WalReader(directory);
  for (const [at, segment] of segments.entries()) {
    await reader.read(disk, segment, at === segments.length - 1);
  }
  return reader.contents(segments);
}

/** Whether `directory` has a log, in any state. */
export async function hasWal(disk: Disk, directory: string): Promise<boolean> {
  return (await disk.list(directory)).some((name) => parseSegmentFileName(name) !== undefined);
}

function segmentsOf(fileNames: readonly string[], directory: string): Segment[] {
  const segments: Segment[] = [];
  for (const fileName of fileNames) {
    const name = parseSegmentFileName(fileName);
    if (name === undefined) continue;
    const path = `${directory}/${fileName}`;
    const before = segments.at(-1);
    if (before !== undefined && name.sequence !== before.sequence + 1) {
      throw new WalCorruptError(path, 0, `the file with sequence number ${before.sequence + 1} is missing before it`);
    }
    segments.push({ ...name, path, maxIndex: 0 });
  }
  if (segments.length === 0) throw new WalCorruptError(directory, 0, 'there is no file of the log');
  return segments;
}

class WalReader {
  readonly #directory: string;
  /** The content of the current file, without most of the zeros at its end. */
  #file: Bytes = EMPTY_BYTES;
  /** The size on disk. */
  #fileBytes = 0;
  #crc = 0;
  #position = 0;
  #tag: Bytes = EMPTY_BYTES;
  /** Whether the current file was begun in format 1. */
  #isFormat1 = false;
  /** The end of the file's last seal, and the offset up to which that seal confirms a sync. */
  #sealEnd = 0;
  #syncedOffset = 0;
  #nextSequence: number | undefined;
  /** Where reading the previous file has ended. */
  #stop: Stop | undefined;
  #metadataBytes: Bytes | undefined;
  #metadata: WalMetadata | undefined;
  #hardState = EMPTY_HARD_STATE;
  #mark = EMPTY_SNAPSHOT_MARK;
  /** The index before the first of #entries. */
  #base = 0;
  #entries: WalEntry[] = [];
  /** The last segment with which the log was reset. */
  #resetSequence = 0;
  #cut: WalCut | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  async read(disk: Disk, segment: Segment, isLast: boolean): Promise<void> {
    await this.#load(disk, segment.path);
    this.#open(segment);
    const read = await this.#readRecords(segment);
    const reason = read.kind === 'bad' ? read.reason : 'nothing is written there';
    this.#stop = { path: segment.path, offset: this.#position, reason };
    if (!isLast) return;
    const classify = this.#isFormat1 ? classifyFormat1End : classifyEnd;
    this.#cut = classify({ path: segment.path, file: this.#file, tag: this.#tag, at: this.#position, read });
  }

  contents(segments: readonly Segment[]): WalContents {
    const { path, offset } = this.#stop ?? { path: this.#directory, offset: 0 };
    if (this.#nextSequence !== undefined) {
      throw new WalCorruptError(path, offset, `the next file, with sequence number ${this.#nextSequence}, is missing`);
    }
    const lastIndex = this.#lastIndex;
    if (this.#hardState.commit > lastIndex) {
      const reason = `the log ends with entry ${lastIndex}, but entry ${this.#hardState.commit} was committed`;
      throw new WalCorruptError(path, offset, reason);
    }
    if (this.#mark.index < this.#base) {
      const reason = `the entries from ${this.#mark.index + 1} to ${this.#base} are missing before it`;
      throw new WalCorruptError(segments[0]?.path ?? path, 0, reason);
    }
    assert(this.#metadata !== undefined, 'every segment that was read has metadata');
    for (const segment of segments) if (segment.sequence < this.#resetSequence) segment.maxIndex = 0;
    return {
      metadata: this.#metadata,
      hardState: this.#hardState,
      snapshotMark: this.#mark,
      entries: this.#entries.slice(this.#mark.index - this.#base),
      lastIndex,
      segments,
      tag: this.#tag,
      position: this.#position,
      crc: this.#crc,
      fileBytes: this.#fileBytes,
      cut: this.#cut,
      unsynced: this.#file.subarray(this.#syncedOffset, this.#position),
    };
  }

  get #lastIndex(): number {
    return this.#base + this.#entries.length;
  }

  async #load(disk: Disk, path: string): Promise<void> {
    const file = await disk.open(path);
    try {
      this.#fileBytes = await file.sizeBytes();
      const bytes = new Uint8Array(await bytesToRead(file, this.#fileBytes));
      this.#file = bytes.subarray(0, await file.read(bytes, 0));
    } finally {
      await file.close();
    }
  }

  /**
   * Reads the first two records: the value of the chain, and the log's owner. They were synced before the file got its
   * name.
   */
  #open(segment: Segment): void {
    const opening = readWalRecord(this.#file, 0);
    if (opening.kind !== 'record' || opening.type !== 'crc' || opening.data.length > 0) {
      throw new WalCorruptError(segment.path, 0, 'it does not begin as a file of the log does');
    }
    const stop = this.#stop;
    if (stop !== undefined && opening.crc !== this.#crc) throw new WalCorruptError(stop.path, stop.offset, stop.reason);
    if (stop === undefined) this.#base = Math.max(0, segment.firstIndex - 1);
    this.#crc = opening.crc;
    this.#position = opening.end;
    this.#tag = walSegmentTag(segment.sequence, opening.crc);
    this.#sealEnd = 0;
    this.#syncedOffset = 0;
    this.#nextSequence = undefined;

    const record = readWalRecord(this.#file, this.#position);
    const metadata =
      record.kind === 'record' && record.type === 'metadata' ? decodeWalMetadata(record.data) : undefined;
    if (record.kind !== 'record' || metadata === undefined || quickCrc32c(record.data, this.#crc) !== record.crc) {
      throw new WalCorruptError(segment.path, this.#position, 'it does not say whose log it is');
    }
    if (this.#metadataBytes !== undefined && !equalBytes(record.data, this.#metadataBytes)) {
      throw new WalCorruptError(segment.path, this.#position, 'it is from the log of another member');
    }
    this.#metadata = metadata;
    this.#metadataBytes = record.data.slice();
    this.#crc = record.crc;
    this.#position = record.end;
    if (stop !== undefined && segment.firstIndex !== this.#lastIndex + 1) this.#restart(segment);
  }

  /** Drops all entries so far if the header says so. The header's CRC is checked when it is read as a record. */
  #restart(segment: Segment): void {
    const before = segment.firstIndex - 1;
    if (headerMark(this.#file, this.#position)?.index !== before) {
      const reason = `its name says entry ${segment.firstIndex}, but entry ${this.#lastIndex + 1} is next`;
      throw new WalCorruptError(segment.path, 0, reason);
    }
    this.#base = before;
    this.#entries = [];
    this.#resetSequence = segment.sequence;
  }

  /** Reads records up to the first invalid one. Returns that. */
  async #readRecords(segment: Segment): Promise<InvalidRecord> {
    let pause = this.#position + SLICE_BYTES;
    for (;;) {
      const read = readWalRecord(this.#file, this.#position);
      if (read.kind !== 'record') return read;
      const fault = this.#take(read, segment);
      if (fault !== undefined) return { kind: 'bad', reason: fault, end: read.end };
      this.#position = read.end;
      if (this.#position < pause) continue;
      pause = this.#position + SLICE_BYTES;
      await new Promise<void>((resolve) => setImmediate(resolve));
    }
  }

  /** Applies a record. Returns what is wrong with it, if anything. */
  #take(record: WalRecord, segment: Segment): string | undefined {
    if (record.type === 'crc') {
      const seal = sealAt(this.#position, record, this.#tag);
      if (seal === undefined || record.crc !== this.#crc) return 'a seal that does not fit';
      this.#nextSequence = seal.nextSequence;
      if (this.#sealEnd === 0) this.#isFormat1 = seal.syncedOffset === undefined;
      this.#syncedOffset = seal.syncedOffset ?? this.#sealEnd;
      this.#sealEnd = seal.end;
      return undefined;
    }
    const crc = quickCrc32c(record.data, this.#crc);
    if (crc !== record.crc) return 'a CRC that does not fit';
    const fault = this.#takeData(record, segment);
    if (fault !== undefined) return fault;
    this.#crc = crc;
    this.#nextSequence = undefined;
    return undefined;
  }

  #takeData(record: WalRecord, segment: Segment): string | undefined {
    switch (record.type) {
      case 'entry': {
        const entry = decodeEntry(record.data);
        if (entry === undefined) return 'not an entry';
        this.#takeEntry(entry, segment);
        return undefined;
      }
      case 'hardState': {
        const hardState = decodeHardState(record.data);
        if (hardState === undefined) return 'not a hard state';
        this.#hardState = hardState;
        return undefined;
      }
      case 'snapshotMark': {
        const mark = decodeSnapshotMark(record.data);
        if (mark === undefined) return 'not a snapshot mark';
        this.#takeMark({ ...mark, confState: mark.confState.slice() });
        return undefined;
      }
      case 'metadata':
      case 'crc':
        return `a record of type ${record.type} in the wrong place`;
      default:
        return unreachable(record.type);
    }
  }

  /** An entry with an existing index replaces that entry and all after it: Raft has discarded them. */
  #takeEntry(entry: WalEntry, segment: Segment): void {
    if (entry.index > this.#lastIndex + 1) {
      const reason = `entry ${entry.index} follows entry ${this.#lastIndex}`;
      throw new WalCorruptError(segment.path, this.#position, reason);
    }
    if (entry.index <= this.#base) {
      this.#base = entry.index - 1;
      this.#entries = [];
    } else this.#entries.length = entry.index - this.#base - 1;
    this.#entries.push(entry);
    segment.maxIndex = Math.max(segment.maxIndex, entry.index);
  }

  #takeMark(mark: WalSnapshotMark): void {
    this.#mark = mark;
    if (mark.index >= this.#lastIndex) {
      this.#base = mark.index;
      this.#entries = [];
    } else if (mark.index > this.#base) {
      this.#entries.splice(0, mark.index - this.#base);
      this.#base = mark.index;
    }
  }
}

/** The snapshot mark in a file's header. At most a hard state precedes it. */
function headerMark(file: Bytes, position: number): WalSnapshotMark | undefined {
  let read = readWalRecord(file, position);
  if (read.kind === 'record' && read.type === 'hardState') read = readWalRecord(file, read.end);
  return read.kind === 'record' && read.type === 'snapshotMark' ? decodeSnapshotMark(read.data) : undefined;
}
