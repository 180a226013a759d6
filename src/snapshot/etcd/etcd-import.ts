/**
 * Converts an etcd snapshot to a member's state. The history is copied record by record, byte by byte, so revisions,
 * versions and HashKV stay the same, and clients that watched etcd continue here. Leases, users, roles and alarms are
 * copied too. Members are not: a restored cluster has its own.
 *
 * The two stores differ in two things:
 *
 *     etcd                                              here
 *     the newest record may have been compacted away    the newest revision has one: a tombstone of an unused key
 *     a key may refer to a lease that does not exist    the lease of a key exists: created with the longest TTL
 */

import {
  type AuthBackend,
  AuthRecords,
  comparePermissions,
  type Role,
  type User,
  writeMark,
} from '../../auth/index.ts';
import { type Bytes, EMPTY_BYTES, InvariantError, type Key } from '../../base/index.ts';
import { ProtocolError } from '../../codec/index.ts';
import { LEASE_TTL_SECONDS_MAX } from '../../lease/index.ts';
import { ALARMS_STATE, Alarms, encodeLease, LEASE_ITEMS, leaseName } from '../../machine/index.ts';
import { BEGINNING_KEY, decodeKeyValue, encodeKeyValue, IndexedFields } from '../../mvcc/index.ts';
import type { Position } from '../../raft/index.ts';
import { type FilledStore, type RecordPosition, type RecordSink, SnapshotCorruptError } from '../../storage/index.ts';
import type { BoltReader, BoltRow, TakeBoltRow } from './bolt-reader.ts';
import {
  decodeAlarmKey,
  decodeCount,
  decodeLeaseRow,
  decodeRevisionKey,
  decodeRoleRow,
  decodeUserRow,
  ETCD_BUCKETS,
  type RevisionKey,
} from './etcd-buckets.ts';

/** The file is a database, but not one of etcd, or not a whole one. */
export class NoEtcdSnapshotError extends Error {
  override readonly name = 'NoEtcdSnapshotError';
}

/**
 * The members of a restored cluster all begin with the state after this entry. No other cluster has it: a first member
 * writes entry 1 of term 1, and a leader's term is at least 2. So the log of a member that was left out of the restore
 * does not match, and the leader sends it a snapshot.
 */
export const RESTORED_POSITION: Position = { index: 2, term: 1 };

interface Compacted {
  readonly scheduled: number;
  readonly finished: number;
}

export class EtcdImport {
  /** What was changed on the way, with the number of cases. Complete when everything has been read. */
  readonly notes: string[] = [];
  readonly #file: BoltReader;
  readonly #compacted: Compacted;
  readonly #leases = new Map<bigint, { readonly ttl: number; readonly remainingTtl: number }>();
  readonly #fields = new IndexedFields();
  #last: RecordPosition = { main: 1, sub: 0 };
  /** Whether a record names a lease that the file does not have. */
  #mayHaveOrphans = false;

  /** Throws NoEtcdSnapshotError, BoltCorruptError. */
  constructor(file: BoltReader) {
    this.#file = file;
    if (!file.has('key') || !file.has('meta')) {
      throw new NoEtcdSnapshotError('it is a database of bbolt, but not one of etcd: it has no bucket "key" or "meta"');
    }
    this.#compacted = compactedIn(file);
    for (const [, value] of file.rows('lease')) {
      const { id, ttl, remainingTtl } = decoded('lease', value, decodeLeaseRow);
      this.#leases.set(id, { ttl, remainingTtl });
    }
  }

  /**
   * Can be called once. Rejects with SnapshotCorruptError, NoEtcdSnapshotError, BoltCorruptError, or as the sink does.
   */
  async writeTo(sink: RecordSink): Promise<FilledStore> {
    const take: TakeBoltRow = (bytes, key, value, end) => {
      const { main, sub, tombstone } = this.#checkRecord(bytes, key, value, end);
      sink.record(main, sub, tombstone, bytes, value, end);
    };
    for (const _ of this.#file.eachRow('key', take)) await sink.drain();
    const { scheduled, finished } = this.#compacted;
    if (this.#last.main < scheduled) sink.record(scheduled, 0, true, tombstoneOf(BEGINNING_KEY));

    if (this.#mayHaveOrphans) this.#adoptOrphans();
    for (const name of this.#file.names()) {
      if (ETCD_BUCKETS.some((known) => known === name)) continue;
      this.notes.push(`left out bucket "${name}" of a later etcd, with ${countOf(this.#file.rows(name))} rows`);
    }
    for (const [name, value] of this.#smallStates()) sink.putState(name, value);
    for (const [id, lease] of this.#leases) {
      sink.putItem(LEASE_ITEMS, leaseName(id), encodeLease({ id, ...lease, grantedAt: 0 }));
      await sink.drain();
    }
    const currentRevision = Math.max(this.#last.main, scheduled);
    return {
      applied: RESTORED_POSITION,
      mark: { currentRevision, compactRevision: scheduled, finishedCompactRevision: finished },
    };
  }

  /** Checks the next row of bucket "key". The file may come from a crashed disk. */
  #checkRecord(bytes: Bytes, key: number, value: number, end: number): RevisionKey {
    const revision = decodeRevisionKey(bytes, key, value);
    if (revision === undefined) throw new SnapshotCorruptError('a key in bucket "key" is no revision');
    const { main, sub } = revision;
    const last = this.#last;
    const { scheduled } = this.#compacted;
    const isNext = main === last.main ? sub === last.sub + 1 : main === Math.max(last.main, scheduled) + 1 && sub === 0;
    const isLater = main > last.main || (main === last.main && sub > last.sub);
    if (!(main > scheduled ? isNext : isLater)) {
      throw new SnapshotCorruptError(`records are missing after revision ${last.main}.${last.sub}`);
    }
    // An empty record marks a revision to which a store was raised.
    if (value === end ? main > scheduled : !this.#isKeyValue(revision, bytes, value, end)) {
      throw new SnapshotCorruptError(`the record of revision ${main}.${sub} is not as etcd writes one`);
    }
    this.#last = revision;
    return revision;
  }

  #isKeyValue({ main, tombstone }: RevisionKey, bytes: Bytes, from: number, to: number): boolean {
    const fields = this.#fields;
    try {
      fields.read(bytes, from, to);
    } catch (error) {
      if (error instanceof InvariantError) return false;
      throw error;
    }
    const { key, createRevision, modRevision, version, lease } = fields;
    if (key.length === 0) return false;
    if (tombstone) return createRevision === 0 && modRevision === 0 && version === 0 && lease === 0n;
    if (lease !== 0n && !this.#leases.has(lease)) this.#mayHaveOrphans = true;
    return createRevision > 0 && modRevision === main && version > 0;
  }

  /**
   * Creates the missing leases that the newest records of keys name. It reads all records again, because few files need
   * it.
   */
  #adoptOrphans(): void {
    const orphans = new Map<Key, bigint>();
    for (const [, value] of this.#file.again().rows('key')) {
      const { key, lease } = decodeKeyValue(value);
      if (lease !== 0n && !this.#leases.has(lease)) orphans.set(key, lease);
      else orphans.delete(key);
    }
    if (orphans.size === 0) return;
    const missing = new Set(orphans.values());
    for (const id of missing) this.#leases.set(id, { ttl: LEASE_TTL_SECONDS_MAX, remainingTtl: 0 });
    this.notes.push(
      `created ${missing.size} leases with the longest TTL: the file does not have them, but ${orphans.size} keys refer to them`,
    );
  }

  #smallStates(): ReadonlyMap<string, Bytes> {
    const states = new Map<string, Bytes>();
    const backend: AuthBackend = {
      getState: (name) => states.get(name),
      putState: (name, value) => void states.set(name, value),
    };
    const users = new AuthRecords<User>(backend, 'users');
    const roles = new AuthRecords<Role>(backend, 'roles');
    for (const [, value] of this.#file.rows('authUsers')) {
      const user = decoded('user', value, decodeUserRow);
      users.put({ ...user, roles: user.roles.toSorted() });
    }
    for (const [, value] of this.#file.rows('authRoles')) {
      const role = decoded('role', value, decodeRoleRow);
      roles.put({ ...role, permissions: role.permissions.toSorted(comparePermissions) });
    }
    const auth = new Map(Array.from(this.#file.rows('auth'), ([key, value]) => [textOf(key), value]));
    const enabled = auth.get('authEnabled')?.[0] === 1;
    writeMark(backend, { enabled, revision: Math.max(1, decodeCount(auth.get('authRevision') ?? EMPTY_BYTES)) });
    this.#putAlarms(backend);
    return states;
  }

  #putAlarms(backend: AuthBackend): void {
    const alarms = new Alarms();
    for (const [key] of this.#file.rows('alarm')) {
      const { memberId, type } = decoded('alarm', key, decodeAlarmKey);
      alarms.activate({ memberId, type: type === 1 ? 'nospace' : 'corrupt' }, true);
    }
    const { length } = alarms.list();
    if (length === 0) return;
    backend.putState(ALARMS_STATE, alarms.encode());
    this.notes.push(`took over alarms: ${length}. Writes are refused until they are disarmed (etcdctl alarm disarm)`);
  }
}

function countOf(rows: Iterable<BoltRow>): number {
  let count = 0;
  for (const _ of rows) count++;
  return count;
}

const textOf = (bytes: Bytes): string => Buffer.from(bytes).toString('latin1');

function tombstoneOf(key: Key): Bytes {
  return encodeKeyValue({ key, createRevision: 0, modRevision: 0, version: 0, value: EMPTY_BYTES, lease: 0n });
}

function compactedIn(file: BoltReader): Compacted {
  const found = { scheduledCompactRev: -1, finishedCompactRev: -1 };
  for (const [key, value] of file.rows('meta')) {
    const name = textOf(key);
    if (name === 'scheduledCompactRev' || name === 'finishedCompactRev') {
      found[name] = decodeRevisionKey(value)?.main ?? -1;
    }
  }
  const { scheduledCompactRev, finishedCompactRev: finished } = found;
  return { scheduled: Math.max(scheduledCompactRev, finished), finished };
}

/** Decodes `bytes`. The error of corrupt ones says what they were. */
function decoded<T>(what: string, bytes: Bytes, decode: (bytes: Bytes) => T): T {
  try {
    return decode(bytes);
  } catch (cause) {
    if (!(cause instanceof ProtocolError || cause instanceof InvariantError)) throw cause;
    throw new NoEtcdSnapshotError(`${what}: ${cause.message}`, { cause });
  }
}
