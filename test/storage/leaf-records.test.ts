/** Records of an etcd snapshot are stored as they are in it. What etcd would not have written is rejected. */

import { closeSync, openSync, writeFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type Bytes, below, bytesOf, crc32c, SeededPrng } from '../../src/base/index.ts';
import { BoltReader, BoltWriter, encodeRevisionKey } from '../../src/codec/index.ts';
import { decodeKeyValue, encodeKeyValue } from '../../src/mvcc/index.ts';
import { decodeRecord } from '../../src/storage/backend/record-encoding.ts';
import { LevelDatabase, LevelDatabases } from '../../src/storage/index.ts';
import type { LeafRecords } from '../../src/storage/leaf-records.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';

const SEED = Number(process.env['LEAF_SEED'] ?? 20_261_224);

let directory: string;
beforeEach(async () => {
  directory = await makeTemporaryDirectory();
});
afterEach(() => removeDirectory(directory));

type Row = readonly [key: Bytes, value: Bytes];

let loads = 0;

interface LoadOptions {
  readonly compacted?: number;
  /** Changes the file. */
  readonly change?: (file: Buffer) => void;
}

/** Loads the rows of a bucket "key" into a table, and reads that. */
async function loaded(
  rows: readonly Row[],
  { compacted = -1, change }: LoadOptions = {},
): Promise<readonly [LeafRecords[], string[]]> {
  const writer = new BoltWriter();
  writer.beginBucket('key');
  for (const [key, value] of rows) writer.row(key, value);
  const { head, pages } = writer.end();
  const file = Buffer.concat([head, ...pages]);
  change?.(file);
  const path = `${directory}/${++loads}`;
  writeFileSync(`${path}.db`, file);
  await mkdir(path);
  const fd = openSync(`${path}.db`, 'r');
  const found: LeafRecords[] = [];
  const database = new BoltReader({ bytes: file.length, read: (at, length) => file.subarray(at, at + length) });
  try {
    await new LevelDatabases().load(path, async (table) => {
      found.push(...(await table.records({ fd, leaves: () => database.leaves('key'), compacted })));
    });
  } finally {
    closeSync(fd);
  }
  const table = await LevelDatabase.open(path);
  const records: string[] = [];
  for await (const some of table.scan('', 's')) {
    for (const [key, value] of some) {
      const { main, sub, tombstone, keyValue } = decodeRecord(key, value) ?? expect.unreachable(key);
      records.push(`${main}.${sub} ${tombstone} ${crc32c(keyValue)}`);
    }
  }
  await table.close();
  return [found, records];
}

const put = (main: number, sub = 0, lease = 0n, valueBytes = 3): Row => [
  encodeRevisionKey(main, sub, false),
  encodeKeyValue({
    key: `key-${main % 97}`,
    createRevision: 2,
    modRevision: main,
    version: 1 + (main % 300),
    value: new Uint8Array(valueBytes).fill(main),
    lease,
  }),
];
const tombstone = (main: number, sub = 0): Row => [
  encodeRevisionKey(main, sub, true),
  encodeKeyValue({ key: 'gone', createRevision: 0, modRevision: 0, version: 0, value: bytesOf(''), lease: 0n }),
];

test(`all records are there, whatever their size and revision (seed ${SEED})`, async () => {
  const random = new SeededPrng(SEED);
  const rows: Row[] = [];
  const expected: string[] = [];
  // Beyond 32 bits, too.
  const from = 0xffff_f000;
  for (let main = from; main < from + 9000; main++) {
    for (let sub = 0; sub <= below(random, 3); sub++) {
      const isPut = below(random, 5) > 0;
      const lease = below(random, 4) === 0 ? BigInt(7 + below(random, 3)) - 9n : 0n;
      const row = isPut
        ? put(main, sub, lease, below(random, main % 1000 === 0 ? 3_000_000 : 3000))
        : tombstone(main, sub);
      rows.push(row);
      expected.push(`${main}.${sub} ${!isPut} ${crc32c(row[1])}`);
    }
  }
  const [found, records] = await loaded(rows, { compacted: from - 1 });
  expect(records).toEqual(expected);
  expect(found.reduce((sum, { count }) => sum + count, 0)).toBe(rows.length);
  expect(found.length).toBeGreaterThan(1);
  expect(new Set(found.flatMap(({ leases }) => leases))).toEqual(new Set([-2n, -1n]));
});

test('records that etcd would not have written are rejected', async () => {
  const refused = (rows: readonly Row[], options?: LoadOptions) => expect(loaded(rows, options)).rejects;
  await refused([put(2), put(4)]).toThrow('records are missing after revision 2.0');
  await refused([put(2), put(3, 1)]).toThrow('records are missing');
  await refused([put(2), [encodeRevisionKey(3, 0, false), put(4)[1]]]).toThrow(
    'revision 3.0 is not as etcd writes one',
  );
  await refused([[encodeRevisionKey(2, 0, true), put(2)[1]]]).toThrow('revision 2.0 is not as etcd writes one');
  await refused([[encodeRevisionKey(2, 0, false), tombstone(2)[1]]]).toThrow('revision 2.0 is not as etcd writes one');
  await refused([[encodeRevisionKey(2, 0, false), bytesOf('')]]).toThrow('revision 2.0 is not as etcd writes one');
  await refused([[bytesOf('no revision'), put(2)[1]]]).toThrow('is no revision');
  // The second row begins where the first one does. The leaf is page 2.
  const change = (file: Buffer): void => void file.writeUInt32LE(16, 2 * 4096 + 16 + 16 + 4);
  await refused([put(2), put(3)], { change }).toThrow('a row of page 2 is not where it should be');
  // Up to the compacted revision records may be missing, and an empty one marks a revision.
  expect(
    (await loaded([put(2), put(4), [encodeRevisionKey(7, 0, false), bytesOf('')], put(10)], { compacted: 9 }))[1],
  ).toHaveLength(4);
});

test(`a changed byte in a record is refused, or gives another record (seed ${SEED})`, async () => {
  const random = new SeededPrng(SEED);
  let refused = 0;
  for (let i = 0; i < 40; i++) {
    const [key, value] = put(300, 0, i % 2 === 0 ? 0n : 5n);
    const changed = Uint8Array.from(value);
    changed[below(random, value.length)] = below(random, 256);
    try {
      await loaded([[key, changed]], { compacted: 299 });
      const { key: name, modRevision, version } = decodeKeyValue(changed);
      expect([name !== '', modRevision, version > 0]).toEqual([true, 300, true]);
    } catch (error) {
      expect(String(error)).toContain('is not as etcd writes one');
      refused++;
    }
  }
  expect(refused).toBeGreaterThan(8);
});
