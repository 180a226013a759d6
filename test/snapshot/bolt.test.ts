/** The pages of etcd's database: what is written is read again, and what has changed since is noticed. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Bytes, bytesOf, keyOf } from '../../src/base/index.ts';
import { BoltCorruptError, BoltReader, type BoltSource, BoltWriter } from '../../src/snapshot/index.ts';

const SEED = Number(process.env['BOLT_SEED'] ?? 20_261_218);
const RUNS = Number(process.env['BOLT_RUNS'] ?? 150);

type Rows = readonly (readonly [key: string, value: Bytes])[];

function written(buckets: ReadonlyMap<string, Rows>, bytes?: number): Buffer {
  const writer = new BoltWriter(bytes);
  const pages: Bytes[] = [];
  for (const [name, rows] of buckets) {
    writer.beginBucket(name);
    for (const [key, value] of rows) {
      writer.row(bytesOf(key), value);
      pages.push(...writer.finished());
    }
  }
  const end = writer.end();
  return Buffer.concat([end.head, ...pages, ...end.pages]);
}

const sourceOf = (file: Bytes): BoltSource => ({
  bytes: file.length,
  read: (at, length) => file.subarray(at, at + length),
});

function read(file: Bytes): Map<string, Rows> {
  const reader = new BoltReader(sourceOf(file));
  return new Map(
    reader.names().map((name) => [name, Array.from(reader.rows(name), ([key, value]) => [keyOf(key), value] as const)]),
  );
}

const described = (buckets: ReadonlyMap<string, Rows>): unknown =>
  [...buckets].map(([name, rows]) => [name, rows.map(([key, value]) => [key, Buffer.from(value).toString('hex')])]);

/** Rows whose keys and values have these lengths; keys ascend. */
const rowsOf = (lengths: readonly (readonly [key: number, value: number])[]): Rows =>
  lengths.map(([key, value], i) => [String(i).padStart(6, '0') + 'k'.repeat(key), new Uint8Array(value).fill(i % 251)]);

const length = fc.oneof(fc.nat(40), fc.nat(40), fc.nat(40), fc.nat(5000), fc.constantFrom(4050, 4058, 4059, 20_000));
const rows = fc
  .array(fc.tuple(fc.oneof(fc.nat(20), fc.nat(20), fc.nat(3000)), length), { maxLength: 400, size: 'max' })
  .map(rowsOf);

test('a database is read as it was written, whatever its rows', () => {
  const buckets = fc.uniqueArray(fc.tuple(fc.stringMatching(/^[a-z]{1,8}$/), rows), {
    selector: ([name]) => name,
    maxLength: 4,
  });
  fc.assert(
    fc.property(buckets, (given) => {
      const inOrder = new Map(given.toSorted(([a], [b]) => (a < b ? -1 : 1)));
      expect(described(read(written(new Map(given))))).toEqual(described(inOrder));
    }),
    { seed: SEED, numRuns: RUNS },
  );
});

/** How many children each branch of the file has. */
function branchesOf(file: Buffer): number[] {
  const counts: number[] = [];
  for (let at = 2 * 4096; at < file.length; at += 4096 * (1 + file.readUInt32LE(at + 12))) {
    if (file.readUInt16LE(at + 8) === 1) counts.push(file.readUInt16LE(at + 10));
  }
  return counts;
}

test('what is reserved for rows is enough for them, and not much more', () => {
  const valueBytes = fc.array(fc.oneof(fc.nat(200), fc.nat(5000)), { maxLength: 600, size: 'max' });
  fc.assert(
    fc.property(valueBytes, fc.nat(5), (lengths, others) => {
      const given = rowsOf(lengths.map((value) => [11, value]));
      const small = rowsOf(Array.from({ length: others }, () => [1, 9]));
      const counter = new BoltWriter('counting');
      counter.beginBucket('key');
      const bytes = lengths.reduce((sum, value) => sum + value, 0);
      counter.reserve(new Uint8Array(18), lengths.length, bytes);
      counter.beginBucket('lease');
      for (const [key, value] of small) counter.row(bytesOf(key), value);
      const reserved = counter.end();

      const buckets = new Map([
        ['key', given],
        ['lease', small],
      ]);
      const file = written(buckets, reserved.bytes);
      expect(file.subarray(0, reserved.head.length).equals(reserved.head)).toBe(true);
      expect(file).toHaveLength(reserved.bytes);
      expect(described(read(file))).toEqual(described(buckets));
      expect(file.length).toBeLessThan(1.02 * (bytes + 34 * lengths.length) + 10 * 4096);
    }),
    { seed: SEED, numRuns: 30 },
  );
});

test('a branch has at least two children, however many leaves there are', () => {
  // A branch of 4096 bytes holds four children with keys of 1004 bytes; each of these rows fills a leaf.
  for (const leaves of [1, 2, 3, 4, 5, 6, 7, 8, 9, 15, 16, 17, 18, 21, 65]) {
    const file = written(new Map([['key', rowsOf(Array.from({ length: leaves }, () => [998, 250_000]))]]));
    const branches = branchesOf(file);
    expect(branches.length, `${leaves} leaves`).toBeGreaterThanOrEqual(leaves > 1 ? 1 : 0);
    expect(Math.min(2, ...branches), `${leaves} leaves`).toBe(2);
    expect(read(file).get('key')).toHaveLength(leaves);
  }
});

test('a changed or truncated file is read correctly, or reported as corrupt', () => {
  const file = written(new Map([['key', rowsOf(Array.from({ length: 40 }, (_, i) => [i, 70 * i]))]]));
  const tryToRead = (corrupt: Bytes, what: string): void => {
    try {
      read(corrupt);
    } catch (error) {
      expect(error, what).toBeInstanceOf(BoltCorruptError);
    }
  };
  for (let at = 0; at < file.length; at++) {
    // All of what describes the pages, and some of what is in them.
    if (at % 4096 > 160 && at % 97 !== 0) continue;
    const corrupt = Buffer.from(file);
    corrupt[at] = (corrupt[at] ?? 0) ^ (1 << (at % 8));
    tryToRead(corrupt, `byte ${at}`);
    expect(() => read(file.subarray(0, at)), `until ${at}`).toThrow(BoltCorruptError);
  }
});
