/** Records of an etcd snapshot are stored as they are in it. What etcd would not have written is rejected. */

import { expect, test } from 'vitest';
import { type Bytes, below, bytesOf, crc32c, SeededPrng } from '../../src/base/index.ts';
import { decodeKeyValue, encodeKeyValue } from '../../src/mvcc/index.ts';
import { BoltReader, BoltWriter, EtcdImport, encodeRevisionKey } from '../../src/snapshot/index.ts';
import { decodeRecord, writeStore } from '../../src/storage/index.ts';
import { MemoryTable } from '../support/memory-table.ts';

const SEED = Number(process.env['LEAF_SEED'] ?? 20_261_224);

type Row = readonly [key: Bytes, value: Bytes];

interface LoadOptions {
  readonly compacted?: number;
  /** Changes the file. */
  readonly change?: (file: Buffer) => void;
}

/** Loads the rows of a bucket "key" into a table, and reads that. */
async function loaded(rows: readonly Row[], { compacted = -1, change }: LoadOptions = {}): Promise<string[]> {
  const writer = new BoltWriter();
  writer.beginBucket('key');
  for (const [key, value] of rows) writer.row(key, value);
  writer.beginBucket('meta');
  if (compacted > 0) writer.row(bytesOf('finishedCompactRev'), encodeRevisionKey(compacted, 0, false));
  const { head, pages } = writer.end();
  const file = Buffer.concat([head, ...pages]);
  change?.(file);
  const database = new BoltReader({ bytes: file.length, read: (at, length) => file.subarray(at, at + length) });
  const table = new MemoryTable();
  await writeStore(table, (sink) => new EtcdImport(database).writeTo(sink));
  const records: string[] = [];
  for await (const some of table.scan('r', 's')) {
    for (const [key, value] of some) {
      const { main, sub, tombstone, keyValue } = decodeRecord(key, value) ?? expect.unreachable(key);
      records.push(`${main}.${sub} ${tombstone} ${crc32c(keyValue)}`);
    }
  }
  await table.close();
  return records;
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
  for (let main = from; main < from + 5000; main++) {
    for (let sub = 0; sub <= below(random, 3); sub++) {
      const isPut = below(random, 5) > 0;
      const lease = below(random, 4) === 0 ? BigInt(7 + below(random, 3)) - 9n : 0n;
      const row = isPut
        ? put(main, sub, lease, below(random, main % 1000 === 0 ? 3_000_000 : 300))
        : tombstone(main, sub);
      rows.push(row);
      expected.push(`${main}.${sub} ${!isPut} ${crc32c(row[1])}`);
    }
  }
  const records = await loaded(rows, { compacted: from - 1 });
  expect(records).toEqual(expected);
});

test('records that etcd would not have written are rejected', async () => {
  const rejected = (rows: readonly Row[], options?: LoadOptions) => expect(loaded(rows, options)).rejects;
  await rejected([put(2), put(4)]).toThrow('records are missing after revision 2.0');
  await rejected([put(2), put(3, 1)]).toThrow('records are missing');
  await rejected([put(2), [encodeRevisionKey(3, 0, false), put(4)[1]]]).toThrow(
    'revision 3.0 is not as etcd writes one',
  );
  await rejected([[encodeRevisionKey(2, 0, true), put(2)[1]]]).toThrow('revision 2.0 is not as etcd writes one');
  await rejected([[encodeRevisionKey(2, 0, false), tombstone(2)[1]]]).toThrow('revision 2.0 is not as etcd writes one');
  await rejected([[encodeRevisionKey(2, 0, false), bytesOf('')]]).toThrow('revision 2.0 is not as etcd writes one');
  await rejected([[bytesOf('no revision'), put(2)[1]]]).toThrow('is no revision');
  // The second row begins where the first one does. The leaf is page 2.
  const change = (file: Buffer): void => void file.writeUInt32LE(16, 2 * 4096 + 16 + 16 + 4);
  await rejected([put(2), put(3)], { change }).toThrow('a row of page 2 is not where it should be');
  // Up to the compacted revision records may be missing, and an empty one marks a revision.
  expect(
    await loaded([put(2), put(4), [encodeRevisionKey(7, 0, false), bytesOf('')], put(10)], { compacted: 9 }),
  ).toHaveLength(4);
});

test(`a changed byte in a record is rejected, or gives another record (seed ${SEED})`, async () => {
  const random = new SeededPrng(SEED);
  let rejected = 0;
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
      rejected++;
    }
  }
  expect(rejected).toBeGreaterThan(8);
});
