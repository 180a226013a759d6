/** What an import says of things that do not go over as they are. */

import { expect, test } from 'vitest';
import { type Bytes, bytesOf } from '../../src/base/index.ts';
import { encodeKeyValue } from '../../src/mvcc/index.ts';
import { BoltReader, BoltWriter, EtcdImport, encodeRevisionKey } from '../../src/snapshot/index.ts';
import { writeStore } from '../../src/storage/index.ts';
import { MemoryTable } from '../support/memory-table.ts';

type Buckets = Readonly<Record<string, readonly (readonly [key: Bytes, value: Bytes])[]>>;

function databaseOf(buckets: Buckets): BoltReader {
  const writer = new BoltWriter();
  for (const [name, rows] of Object.entries(buckets)) {
    writer.beginBucket(name);
    for (const [key, value] of rows) writer.row(key, value);
  }
  const { head, pages } = writer.end();
  const file = Buffer.concat([head, ...pages]);
  return new BoltReader({ bytes: file.length, read: (at, length) => file.subarray(at, at + length) });
}

/** A put of `key` at this revision. */
const put = (revision: number, key: string, lease: bigint): readonly [Bytes, Bytes] => [
  encodeRevisionKey(revision, 0, false),
  encodeKeyValue({ key, createRevision: revision, modRevision: revision, version: 1, value: bytesOf('v'), lease }),
];

test('buckets that are left out, and leases that had to be made, are reported with their numbers', async () => {
  const gadget = bytesOf('gadget');
  const imported = new EtcdImport(
    databaseOf({
      key: [put(2, 'a', 7n), put(3, 'b', 7n), put(4, 'c', 8n), put(5, 'd', 0n)],
      meta: [],
      gadgets: [
        [bytesOf('1'), gadget],
        [bytesOf('2'), gadget],
      ],
    }),
  );
  const table = new MemoryTable();
  await writeStore(table, (sink) => imported.writeTo(sink));
  expect(table.keys().filter((key) => key.includes('state/lease/'))).toHaveLength(2);
  expect(imported.notes).toEqual([
    expect.stringMatching(/^created 2 leases .* 3 keys refer to them$/),
    'left out bucket "gadgets" of a later etcd, with 2 rows',
  ]);
});
