/** Segments of format 1 are read, and segments of today can be read the way etcd reads them. */

import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { crc32c, present } from '../../src/base/index.ts';
import { findSeal, walSegmentTag } from '../../src/codec/index.ts';
import { raftpb, walpb } from '../../src/gen/etcd.js';
import { NodeDisk, Wal, WalCorruptError } from '../../src/storage/index.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { entry, METADATA } from '../support/wal-entry.ts';

const ENTRY_TYPE = 2;
const CRC_TYPE = 4;

/** The indexes of the entries. Like etcd's decoder, it reads each file up to a zero length word and checks the CRCs. */
function readLikeEtcd(files: readonly Uint8Array[]): readonly number[] {
  const indexes: number[] = [];
  let crc = 0;
  for (const file of files.map((bytes) => Buffer.from(bytes))) {
    for (let at = 0; at < file.length && file.readBigUInt64LE(at) !== 0n; ) {
      const length = file.readUInt32LE(at);
      const record = walpb.Record.decode(file.subarray(at + 8, at + 8 + length));
      if (Number(record.type) !== CRC_TYPE) crc = crc32c(record.data, crc);
      else if (crc === 0) crc = record.crc;
      expect(record.crc).toBe(crc);
      if (Number(record.type) === ENTRY_TYPE) indexes.push(Number(raftpb.Entry.decode(record.data).Index));
      at += 8 + Math.ceil(length / 8) * 8;
    }
  }
  return indexes;
}

test('a reader that stops at a zero length word never sees a stale record', async () => {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/d');
  const wal = await Wal.create(disk, '/d', METADATA, { segmentBytes: 4096 });
  for (let index = 1; index <= 150; index++) {
    await wal.append([entry(index, 1, (index * 37) % 400)]);
    if (index % 10 === 0) {
      await wal.markSnapshot({ index, term: 1, confState: new Uint8Array(0) });
      await wal.release(index - 5);
    }
    const names = (await disk.list('/d')).filter((name) => name.endsWith('.wal'));
    const indexes = readLikeEtcd(names.map((name) => disk.bytesOf(`/d/${name}`)));
    expect(indexes).toEqual(indexes.map((_, at) => index - indexes.length + 1 + at));
    expect(indexes.length).toBeGreaterThanOrEqual(Math.min(index, 5));
  }
  await wal.close();
});

/** Opens the WAL of a killed 0.2.0 after `change`, which gets the file and the ends of its seals. */
async function openFormat1(change: (file: Buffer, sealEnds: readonly number[]) => void): Promise<string> {
  return await withTemporaryDirectory(async (root) => {
    execFileSync('tar', ['-xzf', `${import.meta.dirname}/../e2e/testdata/store-0.2.0.tar.gz`, '-C', root]);
    const directory = `${root}/member/wal`;
    const path = `${directory}/0000000000000000-0000000000000000.wal`;
    const file = await readFile(path);
    const sealEnds: number[] = [];
    const tag = walSegmentTag(0, 0);
    for (let seal = findSeal(file, 0, tag); seal; seal = findSeal(file, seal.end, tag)) sealEnds.push(seal.end);
    change(file, sealEnds);
    await writeFile(path, file);
    const { wal, cut } = await Wal.open(new NodeDisk(), directory);
    const index = wal.lastIndex + 1;
    await wal.append([entry(index, 9)]);
    await wal.close();
    const again = await Wal.open(new NodeDisk(), directory);
    await again.wal.close();
    expect([again.entries.at(-1)?.index, again.cut]).toEqual([index, undefined]);
    return cut === undefined ? 'clean' : 'torn';
  });
}

test('a segment of format 1 is continued, and a torn tail in it is distinguished from corruption', async () => {
  const flip = (file: Buffer, at: number): number => file.writeUInt8(file.readUInt8(at) ^ 1, at);
  const end = (ends: readonly number[], at: number): number => present(ends.at(at), 'a seal');
  expect(await openFormat1(() => undefined)).toBe('clean');
  expect(await openFormat1((file, ends) => file.fill(0, end(ends, -2) + 16))).toBe('torn');
  await expect(openFormat1((file, ends) => flip(file, end(ends, -2) + 20))).rejects.toThrow(WalCorruptError);
  await expect(openFormat1((file, ends) => file.fill(0, end(ends, -4), end(ends, -3)))).rejects.toThrow(
    WalCorruptError,
  );
});
