/** Corrupts every byte of a log once, and checks how each kind of end is classified. */

import { beforeAll, describe, expect, test } from 'vitest';
import { present } from '../../src/base/index.ts';
import {
  encodeHardState,
  encodeWalMetadata,
  readWalRecord,
  taggedSeals,
  WalRecordWriter,
  type WalSeal,
  walSegmentTag,
} from '../../src/codec/index.ts';
import { Wal, WalCorruptError } from '../../src/storage/index.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { entries, entry, hardState, indexesOf, METADATA, stateOf } from '../support/wal-entry.ts';

const OPTIONS = { segmentBytes: 2560 };

/** Three files, groups of one and of several records, marks, truncation, and an entry over several sectors. */
async function smallLog(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/d');
  const wal = await Wal.create(disk, '/d', METADATA, OPTIONS);
  await wal.append(entries(1, 4), hardState(1, 2));
  await wal.append([entry(5, 1, 900)]);
  await wal.append(entries(4, 6, 2), hardState(2, 3));
  await wal.markSnapshot({ index: 2, term: 1, confState: Uint8Array.of(8, 1) });
  await wal.append(entries(7, 9, 2), hardState(2, 9));
  await wal.append([entry(10, 2, 700)], hardState(3, 9));
  await wal.append([{ ...entry(11, 3), data: new Uint8Array(0) }]);
  await wal.append([entry(12, 3, 600), entry(13, 3, 600)]);
  await wal.append(entries(14, 15, 3), hardState(3, 13));
  // The log is not closed, so it ends with the seal of the last group.
  return disk;
}

async function filesOf(disk: MemoryDisk): Promise<readonly string[]> {
  return (await disk.list('/d')).filter((name) => name.endsWith('.wal')).map((name) => `/d/${name}`);
}

/** The state after opening, or the error. */
async function opened(disk: MemoryDisk): Promise<string> {
  try {
    const found = await Wal.open(disk, '/d', OPTIONS);
    return `${stateOf(found)}${found.cut === undefined ? '' : `\ncut ${found.cut.bytes}`}`;
  } catch (error) {
    if (error instanceof WalCorruptError) return 'corrupt';
    throw error;
  }
}

describe('a byte is corrupt', () => {
  let disk: MemoryDisk;
  let intact: string;
  beforeAll(async () => {
    disk = await smallLog();
    intact = await opened(disk.copy());
    expect((await filesOf(disk)).length).toBe(3);
  });

  test.each<[string, (at: number) => number]>([
    ['all its bits are', () => 0xff],
    ['one of its bits is', (at) => 1 << (at % 8)],
    ['another of its bits is', (at) => 1 << ((at + 3) % 8)],
  ])('%s flipped: rejected, or nothing is lost', async (_, maskOf) => {
    const counts = { corrupt: 0, intact: 0, cut: 0 };
    for (const file of await filesOf(disk)) {
      for (let at = 0; at < disk.bytesOf(file).length; at++) {
        const copy = disk.copy();
        const bytes = copy.bytesOf(file);
        bytes[at] = (bytes[at] ?? 0) ^ maskOf(at);
        const state = await opened(copy);
        if (state === 'corrupt') counts.corrupt++;
        else if (state === intact) counts.intact++;
        else {
          // A byte behind the end, or of the last seal: it is truncated, and that is all.
          expect(state.split('\ncut ')[0], `${file} at ${at}`).toBe(intact);
          counts.cut++;
        }
      }
    }
    // 4.6 KB are written; behind the end of the files before the last nothing is looked at.
    expect(counts.corrupt).toBeGreaterThan(4000);
    expect(counts.intact).toBeGreaterThan(0);
    expect(counts.cut).toBeGreaterThan(0);
  });

  test('the error names the offset and the remedy', async () => {
    const file = present((await filesOf(disk))[1], 'the second file');
    const copy = disk.copy();
    const bytes = copy.bytesOf(file);
    const seal = present(sealsOf(bytes, file)[0], 'the first seal');
    bytes[seal.end + 12] = (bytes[seal.end + 12] ?? 0) ^ 1;
    const error: unknown = await Wal.open(copy, '/d', OPTIONS).catch((failure: unknown) => failure);
    expect(error).toBeInstanceOf(WalCorruptError);
    if (!(error instanceof WalCorruptError)) return;
    expect(error.file).toBe(file);
    expect(error.offset).toBe(seal.end);
    expect(error.message).toContain(`${file} at byte ${seal.end}`);
    expect(error.message).toContain('Restore the data directory from a backup');
  });
});

function sealsOf(bytes: Uint8Array, path: string): readonly WalSeal[] {
  const opening = readWalRecord(bytes, 0);
  const sequence = Number.parseInt(path.slice('/d/'.length, '/d/'.length + 16), 16);
  return [...taggedSeals(bytes, 0, walSegmentTag(sequence, opening.kind === 'record' ? opening.crc : 0))];
}

const large = { segmentBytes: 8192 };

/** A segment with another sequence number, full of records and seals. */
async function staleSegment(): Promise<Uint8Array> {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/d');
  const wal = await Wal.create(disk, '/d', METADATA, large);
  while ((await filesOf(disk)).length < 3) await wal.append([entry(wal.lastIndex + 1, 7, 100)]);
  return disk.bytesOf(present((await filesOf(disk))[1], 'the second file'));
}

describe.each(['new', 'recycled'])('the end of a %s segment', (kind) => {
  let path: string;
  let disk: MemoryDisk;
  /** The file before the last group was written. */
  let old: Uint8Array;
  /** Where the last group begins and ends, its seal included. */
  let begin: number;
  let end: number;

  /** Entries 1..3 in one group, then 4..6 of 1000 bytes each in the last. */
  beforeAll(async () => {
    disk = new MemoryDisk();
    await disk.makeDirectory('/d');
    const wal = await Wal.create(disk, '/d', METADATA, large);
    await wal.append(entries(1, 3));
    path = present((await filesOf(disk)).at(-1), 'the last file');
    begin = present(sealsOf(disk.bytesOf(path), path).at(-1), 'a seal').end;
    if (kind === 'recycled') disk.bytesOf(path).set((await staleSegment()).subarray(begin + 64), begin + 64);
    old = disk.bytesOf(path).slice();
    await wal.append(entries(4, 6, 1, 1000));
    end = present(sealsOf(disk.bytesOf(path), path).at(-2), 'a seal').end;
    expect(end - begin).toBeGreaterThan(3000);
  });

  /** A power failure during the last group's sync: these bytes were not written, nor anything behind the group. */
  const torn = (from: number, to: number): MemoryDisk => {
    const copy = disk.copy();
    copy.bytesOf(path).set(old.subarray(from, to), from);
    copy.bytesOf(path).fill(0, end, end + 64);
    return copy;
  };

  test('an intact end is clean', async () => {
    const found = await Wal.open(disk.copy(), '/d', large);
    expect([indexesOf(found), found.cut]).toEqual(['1..6', undefined]);
  });

  test('a torn last group is truncated, and everything before it stays', async () => {
    for (let tear = begin; tear < end; tear += 3) {
      const copy = torn(tear, end);
      const found = await Wal.open(copy, '/d', large);
      // Some of the group's whole records may have come through; nothing was said of them.
      expect(indexesOf(found), `torn at ${tear}`).toMatch(/^1\.\.[3456]$/);
      await found.wal.append([entry(found.wal.lastIndex + 1, 2)]);
      await found.wal.close();
      const again = await Wal.open(copy, '/d', large);
      expect(again.cut).toBeUndefined();
      expect(indexesOf(again)).toMatch(/^1\.\.[3456] [4567]@2/);
    }
  });

  test('any unwritten sector of the last group is a torn write', async () => {
    for (let sector = Math.ceil(begin / 512) * 512; sector < end; sector += 512) {
      const found = await Wal.open(torn(sector, Math.min(end, sector + 512)), '/d', large);
      expect(found.cut, `sector at ${sector}`).toBeDefined();
      expect(indexesOf(found)).toMatch(/^1\.\.[3456]$/);
    }
    // The one that it shares with the group before, from where it begins.
    const found = await Wal.open(torn(begin, Math.ceil(begin / 512) * 512), '/d', large);
    expect(indexesOf(found)).toBe('1..3');
  });

  test('once the group is acknowledged, the same state is corruption', async () => {
    for (let sector = Math.ceil(begin / 512) * 512; sector + 512 <= end; sector += 512) {
      const copy = disk.copy();
      copy.bytesOf(path).set(old.subarray(sector, sector + 512), sector);
      await expect(Wal.open(copy, '/d', large), `sector at ${sector}`).rejects.toThrow('written later follow');
    }
  });

  test("a later group reveals corruption, even if the group's own seals are lost", async () => {
    const copy = disk.copy();
    await (await Wal.open(copy, '/d', large)).wal.append([entry(7)]);
    copy.bytesOf(path).fill(0, begin, end + 96);
    await expect(Wal.open(copy, '/d', large)).rejects.toThrow('written later follow');
  });

  test('data behind the cut never reappears', async () => {
    // The first sector of the group is lost, the rest of it is there.
    const copy = torn(begin, Math.ceil(begin / 512) * 512);
    const found = await Wal.open(copy, '/d', large);
    expect(found.cut).toEqual({ file: path, offset: begin, bytes: expect.any(Number), reason: expect.any(String) });
    expect(
      copy
        .bytesOf(path)
        .subarray(begin + 64)
        .every((byte) => byte === 0),
    ).toBe(true);
    await found.wal.append(entries(4, 4, 2));
    expect(indexesOf(await Wal.open(copy, '/d', large))).toBe('1..3 4@2..4@2');
  });

  test('a log that ends before its own commit index is corrupt', async () => {
    const writer = new WalRecordWriter();
    writer.begin(0, 1000);
    writer.opening();
    writer.record('metadata', encodeWalMetadata(METADATA));
    for (const each of entries(1, 3)) writer.entry(each);
    writer.record('hardState', encodeHardState(hardState(1, 4)));
    writer.seal({ tag: walSegmentTag(0, 0), offset: 0, syncedOffset: 0 });
    const copy = new MemoryDisk();
    await copy.makeDirectory('/d');
    const file = await copy.create(path);
    file.write(writer.written, 0);
    await expect(Wal.open(copy, '/d', OPTIONS)).rejects.toThrow('ends with entry 3, but entry 4 was committed');
  });
});
