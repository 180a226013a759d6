/**
 * Leases, users, roles and alarms are written as etcd writes them: rows of its own snapshots come out byte by byte as
 * they went in.
 */

import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import type { Bytes } from '../../src/base/index.ts';
import {
  BoltReader,
  type BoltRow,
  decodeAlarmKey,
  decodeCount,
  decodeLeaseRow,
  decodeRevisionKey,
  decodeRoleRow,
  decodeUserRow,
  encodeAlarmKey,
  encodeCount,
  encodeLeaseRow,
  encodeRevisionKey,
  encodeRoleRow,
  encodeUserRow,
} from '../../src/snapshot/index.ts';

function rowsOf(sample: string, bucket: string): readonly BoltRow[] {
  const file = gunzipSync(readFileSync(new URL(`../storage/testdata/etcd/${sample}.db.gz`, import.meta.url)));
  const reader = new BoltReader({ bytes: file.length - 32, read: (at, length) => file.subarray(at, at + length) });
  return [...reader.rows(bucket)];
}

const hex = (rows: readonly BoltRow[]): string[] =>
  rows.map((row) => row.map((bytes: Bytes) => Buffer.from(bytes).toString('hex')).join(' '));

test.each([
  ['leases-auth', 'lease', 4, ([, value]: BoltRow) => encodeLeaseRow(decodeLeaseRow(value))],
  ['leases-auth', 'authUsers', 4, ([, value]: BoltRow) => encodeUserRow(decodeUserRow(value))],
  ['leases-auth', 'authRoles', 4, ([, value]: BoltRow) => encodeRoleRow(decodeRoleRow(value))],
  ['members3', 'alarm', 1, ([key, value]: BoltRow): BoltRow => [encodeAlarmKey(decodeAlarmKey(key)), value]],
] as const)('%s: %s', (sample, bucket, count, again) => {
  const rows = rowsOf(sample, bucket);
  expect(rows).toHaveLength(count);
  expect(hex(rows.map(again))).toEqual(hex(rows));
});

test('revisions, of puts and of deletes', () => {
  const rows = rowsOf('history', 'key');
  const again = rows.map(([key, value]): BoltRow => {
    const revision = decodeRevisionKey(key);
    return [
      revision === undefined ? key.subarray(0, 0) : encodeRevisionKey(revision.main, revision.sub, revision.tombstone),
      value,
    ];
  });
  expect(hex(again)).toEqual(hex(rows));
  expect(decodeRevisionKey(encodeRevisionKey(2 ** 52 + 1, 2 ** 31, true))).toEqual({
    main: 2 ** 52 + 1,
    sub: 2 ** 31,
    tombstone: true,
  });
  expect(decodeCount(encodeCount(2 ** 40 + 7))).toBe(2 ** 40 + 7);
});
