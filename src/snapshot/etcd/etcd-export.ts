/**
 * This member's state as an etcd snapshot. etcd 3.5 and later restore a cluster from it, and so does `watchraft
 * snapshot restore`. The file has the history, leases, users, roles and alarms. It has neither members nor a version:
 * restoring fills these in.
 *
 *     pages 0 and 1     the number of pages, and the number of the root page: known when all pages are made
 *     page 2 …          records in order of their revisions, then the rest
 *     free pages        as many as were reserved and not needed; etcd uses them later
 *     the root page
 *
 * So pages are reserved before the records are read, and the file needs neither memory nor disk here.
 */

import { createHash } from 'node:crypto';
import { type AuthBackend, AuthRecords, type Role, readMark, type User } from '../../auth/index.ts';
import { type Bytes, EMPTY_BYTES, RequestError } from '../../base/index.ts';
import { ALARMS_STATE, Alarms, decodeLease, LEASE_ITEMS } from '../../machine/index.ts';
import type { RecordSource, TakeRecord } from '../../storage/index.ts';
import { KEY_BYTES_MAX } from './bolt-page.ts';
import type { BoltRow } from './bolt-reader.ts';
import { BoltWriter } from './bolt-writer.ts';
import {
  ETCD_BUCKETS,
  type EtcdBucket,
  encodeAlarmKey,
  encodeCount,
  encodeLeaseRow,
  encodeRevisionKey,
  encodeRoleRow,
  encodeUserRow,
  writeRevision,
} from './etcd-buckets.ts';

/** A file that is sent elsewhere. */
export interface SavedSnapshot {
  /** The size of the file without its hash. */
  readonly bytes: number;
  /**
   * The file in chunks; the last is the SHA-256 of the others. Can be read once. A chunk is valid until the next one is
   * requested. Throws if the snapshot is closed.
   */
  readonly chunks: AsyncIterable<Bytes>;
  /** Frees the snapshot. May be called more than once. */
  close(): void;
}

/**
 * Owns `snapshot` from here on: closes it with the file, or when this fails. The memory of chunks that are not needed
 * any more may be put into `spare`. Rejects with RequestError nameTooLongToSave.
 */
export async function saveForEtcd(snapshot: RecordSource, spare: Bytes[] = []): Promise<SavedSnapshot> {
  try {
    const { bytes, head } = await counted(snapshot);
    async function* chunks(): AsyncIterable<Bytes> {
      const hash = createHash('sha256').update(head);
      yield head;
      for await (const chunk of pages(snapshot, bytes, spare)) {
        hash.update(chunk);
        yield chunk;
      }
      yield new Uint8Array(hash.digest());
    }
    return { bytes, chunks: chunks(), close: () => snapshot.close() };
  } catch (error) {
    snapshot.close();
    throw error;
  }
}

/** Keys of tombstones are the longer ones. */
const LONGEST_KEY = encodeRevisionKey(0, 0, true);

/** The size of the file, and its pages 0 and 1. */
async function counted(snapshot: RecordSource): Promise<{ readonly bytes: number; readonly head: Bytes }> {
  const writer = new BoltWriter('counting');
  for (const bucket of ETCD_BUCKETS) {
    writer.beginBucket(bucket);
    if (bucket === 'key') writer.reserve(LONGEST_KEY, snapshot.recordCount, await snapshot.recordBytesMax());
    else for await (const rows of rowsOf(snapshot, bucket)) for (const [key, value] of rows) writer.row(key, value);
  }
  return writer.end();
}

/** The pages from 2 on, in chunks. */
async function* pages(snapshot: RecordSource, bytes: number, spare: Bytes[]): AsyncIterable<Bytes> {
  const writer = new BoltWriter(bytes, spare);
  for (const bucket of ETCD_BUCKETS) {
    writer.beginBucket(bucket);
    if (bucket === 'key') {
      // The writer copies the keys, so two suffice.
      const put = encodeRevisionKey(0, 0, false);
      const deleted = encodeRevisionKey(0, 0, true);
      const take: TakeRecord = (main, sub, tombstone, keyValues, from, to) => {
        const key = tombstone ? deleted : put;
        writeRevision(key, main, sub);
        writer.row(key, keyValues, from, to);
      };
      for await (const _ of snapshot.eachRecord(take)) yield* writer.finished();
      continue;
    }
    for await (const rows of rowsOf(snapshot, bucket)) {
      for (const [key, value] of rows) writer.row(key, value);
      yield* writer.finished();
    }
  }
  yield* writer.end().pages;
}

/** In order of their keys. */
async function* rowsOf(snapshot: RecordSource, bucket: Exclude<EtcdBucket, 'key'>): AsyncIterable<readonly BoltRow[]> {
  if (bucket === 'lease') {
    // Lease items are named by their ids in hexadecimal, so their order is etcd's.
    for await (const items of snapshot.items(LEASE_ITEMS)) {
      yield items.map(({ name, value }) => encodeLeaseRow(decodeLease(name, value)));
    }
  } else yield smallBucket(snapshot, bucket).toSorted(([a], [b]) => Buffer.compare(a, b));
}

function smallBucket(snapshot: RecordSource, bucket: Exclude<EtcdBucket, 'key' | 'lease'>): readonly BoltRow[] {
  switch (bucket) {
    case 'alarm':
      return alarmRows(snapshot);
    case 'auth':
      return authRows(snapshot);
    case 'authUsers':
      return Array.from(new AuthRecords<User>(readOnly(snapshot), 'users').values(), encodeUserRow).map(checkName);
    case 'authRoles':
      return Array.from(new AuthRecords<Role>(readOnly(snapshot), 'roles').values(), encodeRoleRow).map(checkName);
    case 'meta':
      return compactionRows(snapshot);
    case 'cluster':
    case 'members':
    case 'members_removed':
      return [];
    default:
      return bucket satisfies never;
  }
}

/** Longer names are rejected when they are added, but a store of an earlier version may have one. */
function checkName(row: BoltRow): BoltRow {
  if (row[0].length > KEY_BYTES_MAX) throw new RequestError('nameTooLongToSave');
  return row;
}

function readOnly(snapshot: RecordSource): AuthBackend {
  return {
    getState: (name) => snapshot.getState(name),
    putState: (name) => {
      throw new Error(`"${name}" is put into a snapshot`);
    },
  };
}

function authRows(snapshot: RecordSource): readonly BoltRow[] {
  const { enabled, revision } = readMark(readOnly(snapshot));
  return [
    [Buffer.from('authEnabled'), Uint8Array.of(enabled ? 1 : 0)],
    [Buffer.from('authRevision'), encodeCount(revision)],
  ];
}

function alarmRows(snapshot: RecordSource): readonly BoltRow[] {
  const alarms = Alarms.decode(snapshot.getState(ALARMS_STATE) ?? EMPTY_BYTES).list();
  return alarms.map(({ memberId, type }) => [
    encodeAlarmKey({ memberId, type: type === 'nospace' ? 1 : 2 }),
    EMPTY_BYTES,
  ]);
}

/** If the scheduled mark is ahead of the finished one, a compaction is unfinished. etcd finishes it at its start. */
function compactionRows({ mark }: RecordSource): readonly BoltRow[] {
  const rows: BoltRow[] = [];
  const { compactRevision, finishedCompactRevision } = mark;
  if (finishedCompactRevision > 0) {
    rows.push([Buffer.from('finishedCompactRev'), encodeRevisionKey(finishedCompactRevision, 0, false)]);
  }
  if (compactRevision > 0) {
    rows.push([Buffer.from('scheduledCompactRev'), encodeRevisionKey(compactRevision, 0, false)]);
  }
  return rows;
}
