/**
 * The content of the buckets in etcd's database, as plain data.
 *
 *     key         main revision, '_', sub revision; a 't' behind a delete     mvccpb.KeyValue
 *     lease       id                                                          leasepb.Lease
 *     authUsers   name                                                        authpb.User          authRoles likewise
 *     alarm       etcdserverpb.AlarmMember                                    nothing
 *     meta        scheduledCompactRev, finishedCompactRev                     a revision, as in `key`
 *
 * The buckets for members, the Raft log and the version are left out: a new cluster has its own.
 */

import { PERMISSION_TYPES, type Permission, type Role, type User } from '../../auth/index.ts';
import { type Bytes, bytesOf, type Key, keyOf } from '../../base/index.ts';
import { joined, ProtoReader, ProtoWriter } from '../../codec/index.ts';
import type { Lease } from '../../lease/index.ts';

/** The buckets that etcd expects to exist when it opens a file. */
export const ETCD_BUCKETS = [
  'alarm',
  'auth',
  'authRoles',
  'authUsers',
  'cluster',
  'key',
  'lease',
  'members',
  'members_removed',
  'meta',
] as const;

export type EtcdBucket = (typeof ETCD_BUCKETS)[number];

// ---- Revisions ----

const REVISION_BYTES = 17;
const TOMBSTONE_BYTES = 18;
const UNDERSCORE = 0x5f;
const LETTER_T = 0x74;
const TWO_32 = 0x1_0000_0000;

export interface RevisionKey {
  readonly main: number;
  readonly sub: number;
  readonly tombstone: boolean;
}

export function encodeRevisionKey(main: number, sub: number, tombstone: boolean): Bytes {
  const bytes = new Uint8Array(tombstone ? TOMBSTONE_BYTES : REVISION_BYTES);
  writeRevision(bytes, main, sub);
  bytes[8] = UNDERSCORE;
  if (tombstone) bytes[17] = LETTER_T;
  return bytes;
}

/** Changes the revision in such a key. */
export function writeRevision(key: Bytes, main: number, sub: number): void {
  writeBig(key, 0, main);
  writeBig(key, 9, sub);
}

/** Undefined if the bytes are not a revision. */
export function decodeRevisionKey(bytes: Bytes, from = 0, to: number = bytes.length): RevisionKey | undefined {
  const tombstone = to - from === TOMBSTONE_BYTES && bytes[from + 17] === LETTER_T;
  if ((to - from !== REVISION_BYTES && !tombstone) || bytes[from + 8] !== UNDERSCORE) return undefined;
  const main = readBig(bytes, from);
  const sub = readBig(bytes, from + 9);
  return Number.isSafeInteger(main) && sub < TWO_32 ? { main, sub, tombstone } : undefined;
}

/** Without a DataView: there is one call for each record, and creating a view would take longer than this. */
function writeBig(to: Bytes, at: number, value: number): void {
  const high = Math.floor(value / TWO_32);
  for (let i = 0; i < 4; i++) {
    to[at + i] = high >>> (24 - 8 * i);
    to[at + 4 + i] = value >>> (24 - 8 * i);
  }
}

function readBig(from: Bytes, at: number): number {
  let value = 0;
  for (let i = at; i < at + 8; i++) value = value * 256 + (from[i] as number);
  return value;
}

/** A number of 64 bits, such as the revision of the auth store. */
export function encodeCount(value: number): Bytes {
  const bytes = new Uint8Array(8);
  writeBig(bytes, 0, value);
  return bytes;
}

/** 0 if the bytes are not such a number. */
export function decodeCount(bytes: Bytes): number {
  return bytes.length === 8 ? readBig(bytes, 0) : 0;
}

// ---- Leases ----

export type LeaseRow = Pick<Lease, 'id' | 'ttl' | 'remainingTtl'>;

export function encodeLeaseRow({ id, ttl, remainingTtl }: LeaseRow): readonly [key: Bytes, value: Bytes] {
  const key = new Uint8Array(8);
  new DataView(key.buffer).setBigInt64(0, id);
  const writer = new ProtoWriter();
  writer.numberField(3, remainingTtl);
  writer.numberField(2, ttl);
  writer.bigintField(1, id);
  return [key, joined(writer.finish())];
}

/** Throws ProtocolError. */
export function decodeLeaseRow(value: Bytes): LeaseRow {
  const reader = new ProtoReader(value);
  let id = 0n;
  let ttl = 0;
  let remainingTtl = 0;
  while (reader.next()) {
    if (reader.field === 1) id = reader.bigint();
    else if (reader.field === 2) ttl = reader.number();
    else if (reader.field === 3) remainingTtl = reader.number();
    else reader.skip();
  }
  return { id, ttl, remainingTtl };
}

// ---- Users and roles ----

export function encodeUserRow({ name, passwordHash, noPassword, roles }: User): readonly [key: Bytes, value: Bytes] {
  const key = Buffer.from(name);
  const writer = new ProtoWriter();
  const before = writer.length;
  writer.boolField(1, noPassword);
  writer.messageField(4, before);
  for (const role of roles.toReversed()) writer.bytesField(3, Buffer.from(role));
  if (passwordHash !== '') writer.bytesField(2, bytesOf(passwordHash));
  writer.bytesField(1, key);
  return [key, joined(writer.finish())];
}

/** Throws ProtocolError. */
export function decodeUserRow(value: Bytes): User {
  const reader = new ProtoReader(value);
  const roles: string[] = [];
  let name = '';
  let passwordHash = '';
  let noPassword = false;
  while (reader.next()) {
    if (reader.field === 1) name = reader.text();
    else if (reader.field === 2) passwordHash = reader.key();
    else if (reader.field === 3) roles.push(reader.text());
    else if (reader.field === 4) {
      const options = reader.message();
      while (options.next()) {
        if (options.field === 1) noPassword = options.bool();
        else options.skip();
      }
    } else reader.skip();
  }
  return { name, passwordHash, noPassword, roles };
}

export function encodeRoleRow({ name, permissions }: Role): readonly [key: Bytes, value: Bytes] {
  const key = Buffer.from(name);
  const writer = new ProtoWriter();
  for (const { type, key: from, rangeEnd } of permissions.toReversed()) {
    const before = writer.length;
    if (rangeEnd !== '') writer.bytesField(3, bytesOf(rangeEnd));
    if (from !== '') writer.bytesField(2, bytesOf(from));
    writer.numberField(1, PERMISSION_TYPES.indexOf(type));
    writer.messageField(2, before);
  }
  writer.bytesField(1, key);
  return [key, joined(writer.finish())];
}

/** Throws ProtocolError. */
export function decodeRoleRow(value: Bytes): Role {
  const reader = new ProtoReader(value);
  const permissions: Permission[] = [];
  let name = '';
  while (reader.next()) {
    if (reader.field === 1) name = reader.text();
    else if (reader.field === 2) permissions.push(decodePermission(reader.message()));
    else reader.skip();
  }
  return { name, permissions };
}

function decodePermission(reader: ProtoReader): Permission {
  let type: Permission['type'] = 'read';
  let key: Key = '';
  let rangeEnd: Key = '';
  while (reader.next()) {
    if (reader.field === 1) type = PERMISSION_TYPES[reader.number()] ?? 'read';
    else if (reader.field === 2) key = keyOf(reader.bytes());
    else if (reader.field === 3) rangeEnd = keyOf(reader.bytes());
    else reader.skip();
  }
  return { type, key, rangeEnd };
}

// ---- Alarms ----

export interface AlarmRow {
  readonly memberId: bigint;
  /** etcd's number: 1 for NOSPACE, 2 for CORRUPT. */
  readonly type: number;
}

/** An alarm is all key. Its value is empty. */
export function encodeAlarmKey({ memberId, type }: AlarmRow): Bytes {
  const writer = new ProtoWriter();
  writer.numberField(2, type);
  writer.bigintField(1, memberId);
  return joined(writer.finish());
}

/** Throws ProtocolError. */
export function decodeAlarmKey(key: Bytes): AlarmRow {
  const reader = new ProtoReader(key);
  let memberId = 0n;
  let type = 0;
  while (reader.next()) {
    if (reader.field === 1) memberId = reader.uint64();
    else if (reader.field === 2) type = reader.number();
    else reader.skip();
  }
  return { memberId, type };
}
