/**
 * What a request is about: its keys, and the names and ids in it. Only the fields that are listed here are read, so no
 * value, password or token can get into the audit log or a report.
 */

import { type Bytes, type Key, type KeyRange, prefixEnd, RequestError } from '../../base/index.ts';
import { decodeDeleteRange, decodePut, decodeRange, decodeTxn, ProtocolError, ProtoReader } from '../../codec/index.ts';
import { mayWrite, type Operation, type TxnOperation } from '../../mvcc/index.ts';

export interface KeyAccess {
  readonly op: 'put' | 'delete' | 'get' | 'compare' | 'watch' | 'lock' | 'election';
  readonly range: KeyRange;
  readonly lease?: bigint;
  /** It is in a branch of a transaction, and whether that branch ran is not known. */
  readonly isConditional?: boolean;
}

/** Texts have one character for each byte, like keys. */
type Detail = Key | number | boolean | Key[];

export interface Subject {
  /** Whether the request may change something, or is audited for another reason. */
  readonly isChange: boolean;
  readonly keys: readonly KeyAccess[];
  readonly details?: Readonly<Record<string, Detail>>;
}

/** `succeeded` is the outcome of a transaction's comparisons, if it is known. Never throws for a bad request. */
export type SubjectReader = (request: Bytes, succeeded?: boolean) => Subject;

type FieldType = 'text' | 'texts' | 'id' | 'number' | 'flag' | readonly string[];
/** By field number: a detail with its name and type, what is done with a key, or an inner message. */
interface FieldRules {
  readonly [field: number]: readonly [name: string, type: FieldType] | KeyAccess['op'] | { readonly inner: FieldRules };
}

const LEASE = ['lease', 'id'] as const;
const MEMBER = ['member', 'id'] as const;
const PEER_URLS = ['peerUrls', 'texts'] as const;
const NAME = ['name', 'text'] as const;
const ROLE = ['role', 'text'] as const;
const KEY = ['key', 'text'] as const;
const RANGE_END = ['rangeEnd', 'text'] as const;

const CHANGES: Readonly<Record<string, FieldRules>> = {
  Compact: { 1: ['compactRevision', 'number'] },
  LeaseGrant: { 1: ['ttl', 'number'], 2: LEASE },
  LeaseRevoke: { 1: LEASE },
  MemberAdd: { 1: PEER_URLS, 2: ['isLearner', 'flag'] },
  MemberRemove: { 1: MEMBER },
  MemberUpdate: { 1: MEMBER, 2: PEER_URLS },
  MemberPromote: { 1: MEMBER },
  Alarm: {
    1: ['action', ['get', 'activate', 'deactivate']],
    2: MEMBER,
    3: ['alarm', ['none', 'nospace', 'corrupt']],
  },
  Defragment: {},
  Snapshot: {},
  MoveLeader: { 1: MEMBER },
  Downgrade: { 1: ['action', ['validate', 'enable', 'cancel']], 2: ['version', 'text'] },
  AuthEnable: {},
  AuthDisable: {},
  Authenticate: { 1: NAME },
  UserAdd: { 1: NAME },
  UserDelete: { 1: NAME },
  UserChangePassword: { 1: NAME },
  UserGrantRole: { 1: NAME, 2: ROLE },
  UserRevokeRole: { 1: NAME, 2: ROLE },
  RoleAdd: { 1: ROLE },
  RoleDelete: { 1: ROLE },
  RoleGrantPermission: {
    1: ROLE,
    2: { inner: { 1: ['permission', ['read', 'write', 'readwrite']], 2: KEY, 3: RANGE_END } },
  },
  RoleRevokePermission: { 1: ROLE, 2: KEY, 3: RANGE_END },
  Lock: { 1: 'lock', 2: LEASE },
  Campaign: { 1: 'election', 2: LEASE },
  Unlock: { 1: 'delete' },
  Proclaim: { 1: { inner: { 2: 'put' } } },
  Resign: { 1: { inner: { 2: 'delete' } } },
};

/** Reads that are not listed have no fields of interest. */
const READS: Readonly<Record<string, FieldRules>> = {
  LeaseTimeToLive: { 1: LEASE },
  UserGet: { 1: NAME },
  RoleGet: { 1: ROLE },
  Leader: { 1: 'election' },
  Observe: { 1: 'election' },
};

/** Values of a repeated field that are kept. */
const TEXTS_MAX = 16;

/** 'Put' for '/etcdserverpb.KV/Put'. The health service has a Watch too, so its methods get a prefix. */
export function shortNameOf(method: string): string {
  return `${method.startsWith('/grpc.health.') ? 'Health' : ''}${method.slice(method.lastIndexOf('/') + 1)}`;
}

/** Whether any request of the method, by its short name, can be a change. */
export function mayChange(name: string): boolean {
  return name in CHANGES || ['Put', 'DeleteRange', 'Txn'].includes(name);
}

/** `txnOpsMax` is --max-txn-ops. */
export function subjectReader(name: string, txnOpsMax: number): SubjectReader {
  const read = readerOf(name, txnOpsMax);
  const unreadable: Subject = { isChange: mayChange(name), keys: [] };
  return (request, succeeded) => {
    try {
      return read(request, succeeded);
    } catch (error) {
      // The service rejects the request with the same error.
      if (error instanceof ProtocolError || error instanceof RequestError) return unreadable;
      throw error;
    }
  };
}

function readerOf(name: string, txnOpsMax: number): SubjectReader {
  switch (name) {
    case 'Put':
      return (request) => ({ isChange: true, keys: accessesOf(decodePut(request), false) });
    case 'DeleteRange':
      return (request) => ({ isChange: true, keys: accessesOf(decodeDeleteRange(request), false) });
    case 'Range':
    case 'RangeStream':
      return (request) => ({ isChange: false, keys: accessesOf(decodeRange(request), false) });
    case 'Txn':
      return (request, succeeded) => txnSubject(decodeTxn(request, txnOpsMax), succeeded);
    default:
      return (request) => fieldsSubject(name, CHANGES[name] ?? READS[name] ?? {}, request);
  }
}

function txnSubject(txn: TxnOperation, succeeded: boolean | undefined): Subject {
  const isChange = mayWrite(txn);
  if (succeeded === undefined) return { isChange, keys: accessesOf(txn, false) };
  const ran = (succeeded ? txn.success : txn.failure).flatMap((operation) => accessesOf(operation, false));
  return { isChange, keys: [...comparesOf(txn), ...ran], details: { succeeded } };
}

const comparesOf = ({ compare }: TxnOperation): KeyAccess[] => compare.map(({ range }) => ({ op: 'compare', range }));

function accessesOf(operation: Operation, isConditional: boolean): KeyAccess[] {
  switch (operation.kind) {
    case 'put':
      return [{ op: 'put', range: { key: operation.key, end: undefined }, lease: operation.lease, isConditional }];
    case 'deleteRange':
      return [{ op: 'delete', range: operation.range, isConditional }];
    case 'range':
      return [{ op: 'get', range: operation.range, isConditional }];
    case 'txn': {
      const branches = [...operation.success, ...operation.failure];
      return [...comparesOf(operation), ...branches.flatMap((inner) => accessesOf(inner, true))];
    }
    case 'empty':
      return [];
    default:
      return operation satisfies never;
  }
}

function fieldsSubject(name: string, fields: FieldRules, request: Bytes): Subject {
  // Protobuf leaves out the first value of an enum.
  const details: Record<string, Detail> = name === 'RoleGrantPermission' ? { permission: 'read' } : {};
  const keys: KeyAccess[] = [];
  const read = (reader: ProtoReader, wanted: FieldRules): void => {
    while (reader.next()) {
      const field = wanted[reader.field];
      if (field === undefined) reader.skip();
      else if (typeof field === 'string') keys[0] = accessOf(field, reader.key());
      else if ('inner' in field) read(reader.message(), field.inner);
      else details[field[0]] = detailOf(reader, field[1], details[field[0]]);
    }
  };
  read(new ProtoReader(request), fields);
  const listsAlarms = name === 'Alarm' && (details['action'] ?? 'get') === 'get';
  return { isChange: mayChange(name) && !listsAlarms, keys, details };
}

/** The name of a lock or an election stands for the keys of its candidates. */
function accessOf(op: KeyAccess['op'], key: Key): KeyAccess {
  const isName = op === 'lock' || op === 'election';
  return { op, range: isName ? { key: `${key}/`, end: prefixEnd(`${key}/`) } : { key, end: undefined } };
}

function detailOf(reader: ProtoReader, type: FieldType, before: Detail | undefined): Detail {
  if (type === 'text') return reader.key();
  if (type === 'texts') return [...(Array.isArray(before) ? before : []), reader.key()].slice(0, TEXTS_MAX);
  if (type === 'id') return reader.uint64().toString(16);
  if (type === 'flag') return reader.bool();
  const number = reader.number();
  return type === 'number' ? number : (type[number] ?? number);
}
