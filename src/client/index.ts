/**
 * The TypeScript SDK. Start at client.ts.
 *
 * Its declarations need no other package's: what is marked as internal is not in them.
 */

/// <reference lib="esnext.disposable" preserve="true" />

export type { Auth, AuthStatus, Permission, PermissionType } from './admin/auth.ts';
export type { HashKvResult, MemberStatus } from './admin/maintenance.ts';
export type { MemberAddResult, MemberInfo, MembersResult } from './admin/members.ts';
export type { ClientCalls, WriteOptions } from './calls.ts';
export { type Client, connect } from './client.ts';
export { ClientError, type ClientErrorCode, CompactedError, WatchCanceledError } from './error.ts';
export { type BytesInput, type Extent, json, jsonOf, textOf } from './kv/key-input.ts';
export {
  type Compare,
  type CompareResult,
  type DelOptions,
  type DelResult,
  del,
  type GetOptions,
  type GetResult,
  get,
  type Operation,
  type OperationResult,
  type PutOptions,
  type PutResult,
  put,
  type SortTarget,
  type Txn,
  type TxnResult,
  txn,
} from './kv/kv.ts';
export type { ScanOptions } from './kv/scan.ts';
export type { UpdateOptions, UpdateResult, Updater } from './kv/update.ts';
export type { KeepAlive } from './lease/keep-alive.ts';
export { type LeaseGrantResult, LeaseLostError, type LeaseTimeResult } from './lease/lease.ts';
export type { Registration } from './lease/registration.ts';
export type { Session, SessionOptions } from './lease/session.ts';
export type { KeyValue, WatchEvent } from './message.ts';
export type { Barrier, HoldOptions } from './recipes/barrier.ts';
export type { Election, Leadership } from './recipes/election.ts';
export { type Fence, FencedError } from './recipes/fence.ts';
export type { Lock, LockOptions } from './recipes/lock.ts';
export type { Credentials } from './transport/authenticator.ts';
export type { RawStream, StreamListeners, StreamStatus } from './transport/connection.ts';
export type { WaitOptions } from './transport/deadline.ts';
export type { ClientTls } from './transport/endpoint.ts';
export type { CallOptions, TransportOptions } from './transport/transport.ts';
export type { Change } from './watch/change-feed.ts';
export type { Invalid, View, ViewEvents, ViewOptions } from './watch/view.ts';
export type { Watch, WatchBatch, WatchFilter } from './watch/watch.ts';
export type { WatchOptions, WatchStream } from './watch/watch-stream.ts';
