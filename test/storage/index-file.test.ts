import { expect, test } from 'vitest';
import { type Bytes, bytesOf, crc32c } from '../../src/base/index.ts';
import { IndexFile, IndexFileCorruptError } from '../../src/storage/datadir/index-file.ts';
import { MemoryDisk } from '../support/memory-disk.ts';

const BLOCKS = [1, 70_000, 1_100_000, 5].map((length) => new Uint8Array(length).fill(length % 251));

async function* all(blocks: readonly Bytes[]): AsyncIterable<Bytes> {
  yield* blocks;
}

/** Comparing a million numbers one by one would take seconds. */
const textsOf = (blocks: readonly Bytes[]): string[] => blocks.map((block) => `${block.length} ${crc32c(block)}`);

async function readOf(file: IndexFile, lastCrc: number): Promise<string[]> {
  const texts: string[] = [];
  for await (const block of file.read(lastCrc)) texts.push(...textsOf([block]));
  return texts;
}

interface Written {
  readonly disk: MemoryDisk;
  readonly file: IndexFile;
  readonly crc: number;
}

async function written(): Promise<Written> {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/member');
  const file = new IndexFile(disk, '/member');
  const crc = await file.write(all(BLOCKS));
  return { disk, file, crc };
}

test('a written index is read if its last CRC is the expected one', async () => {
  const { disk, file, crc } = await written();
  expect(await readOf(file, crc)).toEqual(textsOf(BLOCKS));
  await expect(readOf(file, crc ^ 1)).rejects.toThrow(IndexFileCorruptError);
  const other = await file.write(all([new Uint8Array(0), bytesOf('one')]));
  expect(await readOf(file, other)).toEqual(textsOf([bytesOf('one')]));
  await file.remove();
  expect(await disk.list('/member')).toEqual([]);
  expect(await readOf(file, crc)).toEqual([]);
});

test('a corrupt or cut file is rejected', async () => {
  const { disk, file, crc } = await written();
  const handle = await disk.open('/member/INDEX');
  const size = await handle.sizeBytes();
  for (const at of [0, 5, 20, 40, 50_000, 1_050_000, size - 1]) {
    const byte = new Uint8Array(1);
    await handle.read(byte, at);
    handle.write(Uint8Array.of((byte[0] as number) ^ 1), at);
    await expect(readOf(file, crc), `a bit at ${at}`).rejects.toThrow(IndexFileCorruptError);
    handle.write(byte, at);
  }
  expect(await readOf(file, crc)).toEqual(textsOf(BLOCKS));
  await handle.truncate(size - 8);
  await expect(readOf(file, crc)).rejects.toThrow('its end is missing');
});

test('a failed write leaves the earlier file', async () => {
  const { disk, file, crc } = await written();
  const broken = async function* (): AsyncIterable<Bytes> {
    yield bytesOf('some');
    throw new Error('no more');
  };
  await expect(file.write(broken())).rejects.toThrow('no more');
  expect(await disk.list('/member')).toEqual(['INDEX']);
  expect(await readOf(file, crc)).toEqual(textsOf(BLOCKS));
});
