/**
 * Writes the state at a point as an etcd snapshot, which etcd and watchraft both restore.
 *
 * The snapshot is compacted at the point. With every change since the base it could be far larger than the store ever
 * was, and exceed its quota. It has the leases that its keys use, the base's users and roles, and no alarms.
 */

import { bytesOf, EMPTY_BYTES } from '../../base/index.ts';
import { IndexedFields } from '../../mvcc/index.ts';
import { type BoltRow, BoltWriter, ETCD_BUCKETS, encodeLeaseRow, encodeRevisionKey } from '../../snapshot/index.ts';
import type { ScratchFile } from '../scratch-file.ts';
import type { State } from './live-records.ts';

/** The TTL of a lease that ended before the archiver could look it up. */
export const UNKNOWN_TTL_SECONDS = 60;
/** bbolt's two meta pages, which are written last. */
const HEAD_BYTES = 2 * 4096;

export interface Written {
  readonly keys: number;
  readonly leases: number;
  /** How many leases got UNKNOWN_TTL_SECONDS. */
  readonly unknownTtls: number;
}

/** `bump` raises the revision and marks all before it as compacted, as `etcdutl snapshot restore` does. */
export async function writeSnapshot(state: State, file: ScratchFile, bump: number): Promise<Written> {
  const { revision } = state.plan;
  const writer = new BoltWriter();
  const drain = (): void => {
    for (const chunk of writer.finished()) file.write(chunk);
  };
  await file.clear();
  file.write(new Uint8Array(HEAD_BYTES));
  writer.beginBucket('key');
  const fields = new IndexedFields();
  const ttls = new Map<bigint, number>();
  let keys = 0;
  for await (const records of state.records()) {
    for (const { main, sub, isDelete, keyValue, ttl } of records) {
      writer.row(encodeRevisionKey(main, sub, isDelete), keyValue);
      if (isDelete) continue;
      keys++;
      fields.read(keyValue, 0, keyValue.length);
      if (fields.lease !== 0n) ttls.set(fields.lease, ttl || (ttls.get(fields.lease) ?? 0));
    }
    drain();
  }
  if (bump > 0) writer.row(encodeRevisionKey(revision + bump, 0, false), EMPTY_BYTES);
  const baseTtls = state.baseTtls();
  const leases = Array.from(ttls, ([id, ttl]) => ({ id, ttl: ttl || baseTtls.get(id) }));
  const rowsOf = (bucket: string): Iterable<BoltRow> => {
    if (bucket.startsWith('auth')) return state.baseRows(bucket);
    if (bucket === 'meta') return compactionRows(revision, bump);
    if (bucket !== 'lease') return [];
    return leases
      .map(({ id, ttl = UNKNOWN_TTL_SECONDS }) => encodeLeaseRow({ id, ttl, remainingTtl: 0 }))
      .sort(([a], [b]) => Buffer.compare(a, b));
  };
  for (const bucket of ETCD_BUCKETS.filter((name) => name !== 'key')) {
    writer.beginBucket(bucket);
    for (const [key, value] of rowsOf(bucket)) writer.row(key, value);
    drain();
  }
  const { pages, head } = writer.end();
  for (const chunk of pages) file.write(chunk);
  file.write(head, 0);
  file.write(await file.sha256(file.bytes));
  return { keys, leases: leases.length, unknownTtls: leases.filter(({ ttl }) => ttl === undefined).length };
}

function compactionRows(revision: number, bump: number): readonly BoltRow[] {
  if (revision + bump === 1) return [];
  return [
    [bytesOf('finishedCompactRev'), encodeRevisionKey(revision, 0, false)],
    [bytesOf('scheduledCompactRev'), encodeRevisionKey(revision + bump, 0, false)],
  ];
}
