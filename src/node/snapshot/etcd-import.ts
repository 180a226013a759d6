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
import {
  type BoltPosition,
  type BoltReader,
  type BoltRow,
  decodeAlarmKey,
  decodeCount,
  decodeLeaseRow,
  decodeRevisionKey,
  decodeRoleRow,
  decodeUserRow,
  ETCD_BUCKETS,
  ProtocolError,
} from '../../codec/index.ts';
import { LEASE_TTL_SECONDS_MAX } from '../../lease/index.ts';
import { ALARMS_STATE, Alarms, encodeLease, LEASE_ITEMS, leaseName } from '../../machine/index.ts';
import { BEGINNING_KEY, decodeKeyValue, encodeKeyValue } from '../../mvcc/index.ts';
import type { ImportedState, ImportedStates } from '../../storage/index.ts';

/** The file is a database, but not one of etcd, or not a whole one. */
export class NoEtcdSnapshotError extends Error {
  override readonly name = 'NoEtcdSnapshotError';
}

/** The members of a restored cluster all begin with the state after this entry. Their logs begin behind it. */
const APPLIED = { index: 1, term: 1 };

interface Compacted {
  readonly scheduled: number;
  readonly finished: number;
}

export class EtcdImport implements ImportedState {
  /** What was changed on the way, with the number of cases. Complete when everything has been read. */
  readonly notes: string[] = [];
  readonly fd: number;
  readonly compacted: number;
  readonly #file: BoltReader;
  readonly #finished: number;
  readonly #leases = new Map<bigint, { readonly ttl: number; readonly remainingTtl: number }>();

  /** `fd` is the same file, for threads that read it. Throws NoEtcdSnapshotError, BoltCorruptError. */
  constructor(file: BoltReader, fd: number) {
    this.fd = fd;
    this.#file = file;
    if (!file.has('key') || !file.has('meta')) {
      throw new NoEtcdSnapshotError('it is a database of bbolt, but not one of etcd: it has no bucket "key" or "meta"');
    }
    const { scheduled, finished } = compactedIn(file);
    this.compacted = scheduled;
    this.#finished = finished;
    for (const [, value] of file.rows('lease')) {
      const { id, ttl, remainingTtl } = decoded('lease', value, decodeLeaseRow);
      this.#leases.set(id, { ttl, remainingTtl });
    }
  }

  readonly leaves = (): Iterable<BoltPosition> => this.#file.leaves('key');

  readonly states = (newest: number, leases: ReadonlySet<bigint>): ImportedStates => {
    if (![...leases].every((id) => this.#leases.has(id))) this.#adoptOrphans();
    for (const name of this.#file.names()) {
      if (ETCD_BUCKETS.some((known) => known === name)) continue;
      this.notes.push(`left out bucket "${name}" of a later etcd, with ${countOf(this.#file.rows(name))} rows`);
    }
    const currentRevision = Math.max(newest, this.compacted);
    return {
      applied: APPLIED,
      mark: { currentRevision, compactRevision: this.compacted, finishedCompactRevision: this.#finished },
      newest: newest < this.compacted ? tombstoneOf(BEGINNING_KEY) : undefined,
      states: this.#smallStates(),
      items: Array.from(this.#leases, ([id, lease]) => [
        LEASE_ITEMS,
        leaseName(id),
        encodeLease({ id, ...lease, grantedAt: 0 }),
      ]),
    };
  };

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

/** Decodes `bytes`. The error of corrupt ones names their place in the file. */
function decoded<T>(what: string, bytes: Bytes, decode: (bytes: Bytes) => T): T {
  try {
    return decode(bytes);
  } catch (cause) {
    if (!(cause instanceof ProtocolError || cause instanceof InvariantError)) throw cause;
    throw new NoEtcdSnapshotError(`${what}: ${cause.message}`, { cause });
  }
}
