/**
 * The rows of a new store, in ascending order, and last the summary, which says that all of them are there. They come
 * from another member's snapshot, or from another program as records and states.
 */

import { type Bytes, bytesOf } from '../base/index.ts';
import type { StoreMark } from '../mvcc/index.ts';
import { type Applied, SnapshotCorruptError } from './backend/backend.ts';
import type { RecordSource, Row, TableLoader } from './backend/ordered-table.ts';
import {
  encodeChecked,
  encodeSummary,
  itemKey,
  RECORD_HEAD_BYTES,
  SUMMARY_KEY,
  stateKey,
  writeRecordValue,
} from './backend/record-encoding.ts';
import { recordHash } from './backend/record-hash.ts';
import { recordKey } from './backend/record-key.ts';
import { RecordTotals } from './backend/record-totals.ts';
import type { RecordPosition } from './leaf-records.ts';
import { SnapshotReader } from './snapshot-encoding.ts';

export interface StateRows {
  readonly rows: AsyncIterable<readonly Row[]>;
  /** Called after the rows were read to their end. */
  readonly summary: () => Bytes;
}

/** The rows of a snapshot. Both parts throw SnapshotCorruptError. */
export function snapshotRows(chunks: AsyncIterable<Bytes>): StateRows {
  const reader = new SnapshotReader();
  async function* rows(): AsyncIterable<readonly Row[]> {
    for await (const chunk of chunks) yield reader.push(chunk);
  }
  return { rows: rows(), summary: () => reader.finish() };
}

/** A state from etcd. */
export interface ImportedState extends RecordSource {
  /** Everything else. Called after the records were read to their end, with the leases that they name. */
  readonly states: (newest: number, leases: ReadonlySet<bigint>) => ImportedStates;
}

export interface ImportedStates {
  readonly applied: Applied;
  readonly mark: StoreMark;
  /** The KeyValue of a tombstone, if the newest revision has no record. */
  readonly newest?: Bytes | undefined;
  /** By name, as for a backend's putState. */
  readonly states: ReadonlyMap<string, Bytes>;
  /** By kind and name, as for putItem. */
  readonly items: readonly (readonly [kind: string, name: string, value: Bytes])[];
}

/** Writes the state to a new table. Rejects with SnapshotCorruptError. */
export async function importRows(state: ImportedState, table: TableLoader): Promise<void> {
  const totals = new RecordTotals();
  let bytes = 0;
  let last: RecordPosition = { main: 1, sub: 0 };
  const leases = new Set<bigint>();
  for (const part of await table.records(state)) {
    // A store that never had a key has one empty leaf.
    if (part.first === undefined) continue;
    checkNext(last, part.first, state.compacted);
    last = part.last;
    totals.addAll(part.count, part.hashSum);
    bytes += part.bytes;
    for (const lease of part.leases) leases.add(lease);
  }
  const { applied, mark, newest, states, items } = state.states(last.main, leases);
  if (newest !== undefined) {
    const { currentRevision } = mark;
    const value = new Uint8Array(RECORD_HEAD_BYTES + newest.length);
    writeRecordValue(value, 0, recordHash(currentRevision, 0), true, newest);
    table.row(bytesOf(recordKey(currentRevision, 0)), value);
    totals.add(currentRevision, 0);
    bytes += value.length;
  }
  const all = [
    ...Array.from(states, ([name, value]) => [stateKey(name), value] as const),
    ...items.map(([kind, name, value]) => [itemKey(kind, name), value] as const),
  ];
  for (const [key, value] of all.sort(([a], [b]) => (a < b ? -1 : 1))) {
    await table.room();
    table.row(bytesOf(key), encodeChecked(key, value));
  }
  const { count, hashSum } = totals;
  table.row(bytesOf(SUMMARY_KEY), encodeSummary({ applied, mark, count, hashSum, bytes }));
}

/** Checks the first record of a part. Those within parts are checked where these are written. */
function checkNext(last: RecordPosition, { main, sub }: RecordPosition, compacted: number): void {
  const isNext = main === last.main ? sub === last.sub + 1 : main === Math.max(last.main, compacted) + 1 && sub === 0;
  const isLater = main > last.main || (main === last.main && sub > last.sub);
  if (main > compacted ? isNext : isLater) return;
  throw new SnapshotCorruptError(`records are missing behind revision ${last.main}.${last.sub}`);
}
