/** Records in leaf pages of etcd's bucket "key", for a table file. wasm/leaves.ts checks and copies them. */

import { readSync } from 'node:fs';
import { compiled, compiledMemory } from './compiled.ts';

/** Leaf pages of an open file, in order. */
export interface Leaves {
  readonly fd: number;
  /** Where each begins and ends. */
  readonly places: readonly number[];
  /** Up to this revision some records are missing. */
  readonly compacted: number;
}

export interface RecordPosition {
  readonly main: number;
  readonly sub: number;
}

export interface LeafRecords {
  /** Undefined if there are no records. */
  readonly first: RecordPosition | undefined;
  readonly last: RecordPosition;
  readonly count: number;
  /** The sum of the records' hashes (record-hash.ts). */
  readonly hashSum: number;
  /** The size of their values in the table. */
  readonly bytes: number;
  /** The leases that they name. */
  readonly leases: readonly bigint[];
}

const COUNT_AT = 10;

/** Reads the pages into the memory, end to end from `to` on. Returns how many records they say they have. */
export function readLeaves({ fd, places }: Leaves, memory: Buffer, to: number): number {
  let at = to;
  for (let i = 0; i < places.length; ) {
    let begin = places[i] as number;
    let end = begin;
    // Pages that follow each other in the file are read together.
    for (; places[i] === end; i += 2) end = places[i + 1] as number;
    while (begin < end) {
      const read = readSync(fd, memory, at, end - begin, begin);
      if (read === 0) throw new Error('the snapshot has become shorter while it was read');
      begin += read;
      at += read;
    }
  }
  let records = 0;
  for (const [page] of pagesOf(places, to)) records += memory.readUInt16LE(page + COUNT_AT);
  return records;
}

/**
 * Adds the records to the table file that was begun. The pages are at `from`, and `leases` has room for 8 bytes of each
 * record. Returns what is wrong if they are not as etcd writes them.
 */
export function addLeaves({ places, compacted }: Leaves, from: number, leases: number): LeafRecords | string {
  const code = compiled();
  code.beginLeaves(compacted, leases);
  for (const [page, end] of pagesOf(places, from)) {
    const problem = code.addLeaf(page, end);
    if (problem !== 0) return problemText(problem, compiledMemory(0).readUInt32LE(page));
  }
  const count = code.leafRecords.value;
  const ids = new BigInt64Array(compiledMemory(0).buffer, leases, (code.leasesEnd.value - leases) / 8);
  return {
    first: count === 0 ? undefined : { main: code.firstMain.value, sub: code.firstSub.value >>> 0 },
    last: lastPlace(),
    count,
    hashSum: code.leafHashSum.value >>> 0,
    bytes: code.leafBytes.value,
    leases: [...new Set(ids)],
  };
}

/** Where the pages are in the memory. */
function* pagesOf(places: readonly number[], from: number): Iterable<readonly [page: number, end: number]> {
  let page = from;
  for (let i = 0; i < places.length; i += 2) {
    const end = page + (places[i + 1] as number) - (places[i] as number);
    yield [page, end];
    page = end;
  }
}

/** The last record, or the one that is wrong. */
function lastPlace(): RecordPosition {
  const { lastMain, lastSub } = compiled();
  return { main: lastMain.value, sub: lastSub.value >>> 0 };
}

/** The numbers are those of wasm/leaves.ts. */
function problemText(problem: number, page: number): string {
  const { main, sub } = lastPlace();
  switch (problem) {
    case 1:
      return `a row of page ${page} is not where it should be`;
    case 2:
      return `a row of page ${page} is of another kind`;
    case 3:
      return `a key of page ${page} is out of order`;
    case 4:
      return `a key of page ${page}, in bucket "key", is no revision`;
    case 5:
      return `records are missing after revision ${main}.${sub}`;
    default:
      return `the record of revision ${main}.${sub} is not as etcd writes one`;
  }
}
