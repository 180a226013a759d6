/** The calls of etcd's API, each with its response as plain data. `Client` adds what is built from them. */

import type { Bytes } from '../base/index.ts';
import type { Retry } from '../failover/index.ts';
import { etcdserverpb } from '../gen/etcd.js';
import { Auth } from './admin/auth.ts';
import { type HashKvResult, hashKvResult, type MemberStatus, statusResult } from './admin/maintenance.ts';
import {
  type MemberAddResult,
  type MembersResult,
  memberIdField,
  memberInfoOf,
  peerUrlsOfInput,
} from './admin/members.ts';
import type { Core } from './core.ts';
import { type BytesInput, bytesOfInput, idOfInput, integerOfInput, secondsOfInput } from './kv/key-input.ts';
import type { Keyspace } from './kv/keyspace.ts';
import {
  type DelOptions,
  type DelResult,
  del,
  type GetOptions,
  type GetResult,
  type Operation,
  type OperationResult,
  type PutOptions,
  type PutResult,
  put,
  type Txn,
  type TxnResult,
} from './kv/kv.ts';
import {
  DEL,
  deleteRequest,
  delResult,
  fencedRequest,
  GET,
  getResult,
  isReading,
  PUT,
  putRequest,
  putResult,
  rangeRequest,
  txnRequest,
  txnResult,
  WRITE,
} from './kv/kv-wire.ts';
import type { KeepAlive } from './lease/keep-alive.ts';
import {
  type LeaseGrantResult,
  type LeaseTimeResult,
  leaseField,
  leaseGrantResult,
  leaseTimeResult,
} from './lease/lease.ts';
import { bigintOf } from './message.ts';
import { checkNames, EXTENT } from './options.ts';
import { printAs } from './printing.ts';
import { type Fence, FencedError, fenceOf } from './recipes/fence.ts';
import type { RawStream, StreamListeners } from './transport/connection.ts';
import { CALL, type CallOptions, type Transport } from './transport/transport.ts';
import type { Watch } from './watch/watch.ts';
import type { WatchOptions, WatchStream } from './watch/watch-stream.ts';

const KV = '/etcdserverpb.KV';
const LEASE = '/etcdserverpb.Lease';
const CLUSTER = '/etcdserverpb.Cluster';
const MAINTENANCE = '/etcdserverpb.Maintenance';

/** The options that a call has beside those of all calls. */
const OWN_OPTIONS: Readonly<Record<string, Readonly<Record<string, true>>>> = {
  compact: { physical: true },
  leaseGrant: { id: true },
  leaseTimeToLive: { keys: true },
  memberList: { serializable: true },
  memberAdd: { isLearner: true },
  roleGrantPermission: EXTENT,
  roleRevokePermission: EXTENT,
};

/** Options of writes. */
export interface WriteOptions extends CallOptions {
  /** A Lock or a Leadership. If it is no longer held, the write has no effect and rejects with a FencedError. */
  readonly fence?: Fence | undefined;
}

/**
 * Calls reject with a ClientError if they fail, with a TypeError if a value has the wrong type, and with the reason of
 * `signal` if that is aborted.
 */
export class ClientCalls {
  readonly #core: Core;
  readonly #transport: Transport;
  readonly #space: Keyspace;
  /** Users, roles and permissions. Permissions name keys of the whole store, without the prefix of `within`. */
  readonly auth: Auth;

  /** @internal */
  constructor(core: Core, space: Keyspace) {
    const { transport } = core;
    this.#core = core;
    this.#transport = transport;
    this.#space = space;
    this.auth = new Auth((method, request, retry, options) => this.#call(method, request, retry, options));
  }

  /** A key of this client with the prefix of `within`, as other clients see it. */
  keyInStore(key: BytesInput): Bytes {
    return this.#space.range(key, {}).key;
  }

  /** Reads a key, or a range if the options name one. */
  async get(key: BytesInput, options: GetOptions & CallOptions = {}): Promise<GetResult> {
    checkNames('get', options, GET);
    const request = etcdserverpb.RangeRequest.encode(rangeRequest(this.#space, key, options)).finish();
    const response = await this.#transport.unary(`${KV}/Range`, request, 'safe', options);
    return getResult(this.#space, etcdserverpb.RangeResponse.decode(response));
  }

  /** Writes a key. If it rejects with an error that is not `definite`, the key may have been written. */
  async put(key: BytesInput, value: BytesInput, options: PutOptions & WriteOptions = {}): Promise<PutResult> {
    checkNames('put', options, PUT);
    if (options.fence !== undefined) return await this.#fenced(put(key, value, options), options.fence, options);
    const request = etcdserverpb.PutRequest.encode(putRequest(this.#space, key, value, options)).finish();
    const response = await this.#transport.unary(`${KV}/Put`, request, 'unsent', options);
    return putResult(this.#space, etcdserverpb.PutResponse.decode(response));
  }

  /** Deletes a key, or a range if the options name one. */
  async del(key: BytesInput, options: DelOptions & WriteOptions = {}): Promise<DelResult> {
    checkNames('del', options, DEL);
    if (options.fence !== undefined) return await this.#fenced(del(key, options), options.fence, options);
    const request = etcdserverpb.DeleteRangeRequest.encode(deleteRequest(this.#space, key, options)).finish();
    const response = await this.#transport.unary(`${KV}/DeleteRange`, request, 'unsent', options);
    return delResult(this.#space, etcdserverpb.DeleteRangeResponse.decode(response));
  }

  /** Compares, then carries out one of two lists of operations, at one revision. */
  async txn(txn: Txn, options: WriteOptions = {}): Promise<TxnResult> {
    checkNames('txn', options, WRITE);
    // Checks the transaction's form, which fenceOf relies on.
    const unfenced = txnRequest(this.#space, txn);
    const fence = fenceOf(txn, options.fence);
    if (fence !== undefined) return await this.#fenced({ kind: 'txn', txn }, fence, options);
    const request = etcdserverpb.TxnRequest.encode(unfenced).finish();
    const response = await this.#transport.unary(`${KV}/Txn`, request, isReading(txn) ? 'safe' : 'unsent', options);
    return txnResult(this.#space, etcdserverpb.TxnResponse.decode(response));
  }

  /** Carries out one operation if the fence is held. The result has the operation's kind. */
  async #fenced<Result extends OperationResult>(
    operation: Operation,
    fence: Fence,
    options: CallOptions,
  ): Promise<Result> {
    const request = etcdserverpb.TxnRequest.encode(fencedRequest(this.#space, fence, operation)).finish();
    const response = await this.#transport.unary(`${KV}/Txn`, request, 'unsent', options);
    const { succeeded, revision, results } = txnResult(this.#space, etcdserverpb.TxnResponse.decode(response));
    if (!succeeded) throw new FencedError(fence);
    return { ...results[0], revision } as Result;
  }

  /**
   * Deletes the history before `revision`: values that were overwritten or deleted by then. With `physical` it resolves
   * when they are gone from the disk.
   */
  async compact(revision: number, options: { readonly physical?: boolean } & CallOptions = {}): Promise<void> {
    integerOfInput(revision, 'revision');
    const request = etcdserverpb.CompactionRequest.encode({ revision, physical: options.physical ?? false }).finish();
    await this.#call(`${KV}/Compact`, request, 'unsent', options);
  }

  /**
   * Watches a key or a range: `for await (const event of client.watch('a'))`. The watches of a client share a stream,
   * so a slow reader holds back the others. Give a slow one a stream of its own: `watchStream`.
   */
  watch(key: BytesInput, options: WatchOptions = {}): Watch {
    return this.#core.sharedStream.watchIn(this.#space, key, options);
  }

  /**
   * A watch for parts of the client, which read all events at once. It ends without an error when its stream is lost.
   * @internal
   */
  watchPromptly(key: BytesInput, options: WatchOptions): Watch {
    return this.#core.promptStream.watchIn(this.#space, key, options);
  }

  /** Opens another stream for watches. A slow reader holds back only the watches of its stream. */
  watchStream(): WatchStream {
    return this.#core.newStream(this.#space, true);
  }

  /**
   * A stream whose watches end without an error when it is lost.
   * @internal
   */
  viewStream(): WatchStream {
    return this.#core.newStream(this.#space, false);
  }

  /** Grants a lease of `ttl` seconds. Without an `id` the server chooses one. */
  async leaseGrant(ttl: number, options: { readonly id?: bigint } & CallOptions = {}): Promise<LeaseGrantResult> {
    const message = etcdserverpb.LeaseGrantRequest.fromObject({
      TTL: secondsOfInput(ttl),
      ID: leaseField(idOfInput(options.id)),
    });
    const request = etcdserverpb.LeaseGrantRequest.encode(message).finish();
    const response = await this.#call(`${LEASE}/LeaseGrant`, request, 'unsent', options);
    return leaseGrantResult(etcdserverpb.LeaseGrantResponse.decode(response));
  }

  /** Ends a lease and deletes its keys. */
  async leaseRevoke(id: bigint, options: CallOptions = {}): Promise<void> {
    const message = etcdserverpb.LeaseRevokeRequest.fromObject({ ID: leaseField(idOfInput(id)) });
    const request = etcdserverpb.LeaseRevokeRequest.encode(message).finish();
    await this.#call(`${LEASE}/LeaseRevoke`, request, 'unsent', options);
  }

  /** The remaining TTL of a lease in seconds, and with `keys` its keys. */
  async leaseTimeToLive(id: bigint, options: { readonly keys?: boolean } & CallOptions = {}): Promise<LeaseTimeResult> {
    const fields = { ID: leaseField(idOfInput(id)), keys: options.keys ?? false };
    const message = etcdserverpb.LeaseTimeToLiveRequest.fromObject(fields);
    const request = etcdserverpb.LeaseTimeToLiveRequest.encode(message).finish();
    const response = await this.#call(`${LEASE}/LeaseTimeToLive`, request, 'safe', options);
    return leaseTimeResult(this.#space, etcdserverpb.LeaseTimeToLiveResponse.decode(response));
  }

  /** The ids of all leases. */
  async leaseList(options: CallOptions = {}): Promise<readonly bigint[]> {
    const request = etcdserverpb.LeaseLeasesRequest.encode({}).finish();
    const response = await this.#call(`${LEASE}/LeaseLeases`, request, 'safe', options);
    return etcdserverpb.LeaseLeasesResponse.decode(response).leases.map(({ ID }) => bigintOf(ID));
  }

  /** Keeps a lease alive until `stop`. If the lease is lost, `signal` is aborted. */
  keepAlive(id: bigint): KeepAlive {
    // The ids in responses are signed.
    return this.#core.keepAlives.keepAlive(BigInt.asIntN(64, idOfInput(id)));
  }

  /** The state of the member that the client is connected to. */
  async status(options: CallOptions = {}): Promise<MemberStatus> {
    const request = etcdserverpb.StatusRequest.encode({}).finish();
    const response = await this.#call(`${MAINTENANCE}/Status`, request, 'safe', options);
    return statusResult(etcdserverpb.StatusResponse.decode(response));
  }

  /** The hash of a member's store up to `revision`; 0 is the newest. Members with the same data have the same hash. */
  async hashKv(revision = 0, options: CallOptions = {}): Promise<HashKvResult> {
    const request = etcdserverpb.HashKVRequest.encode({ revision }).finish();
    const response = await this.#call(`${MAINTENANCE}/HashKV`, request, 'safe', options);
    return hashKvResult(etcdserverpb.HashKVResponse.decode(response));
  }

  /** The members of the cluster. With `serializable`, one member responds from its own state, without a quorum. */
  async memberList(options: { readonly serializable?: boolean } & CallOptions = {}): Promise<MembersResult> {
    const linearizable = options.serializable !== true;
    const request = etcdserverpb.MemberListRequest.encode({ linearizable }).finish();
    const response = await this.#call(`${CLUSTER}/MemberList`, request, 'safe', options);
    return { members: etcdserverpb.MemberListResponse.decode(response).members.map(memberInfoOf) };
  }

  /** Adds a member, which is to be started afterwards. It counts for the quorum at once, unless it is a learner. */
  async memberAdd(
    peerUrls: readonly string[],
    options: { readonly isLearner?: boolean } & CallOptions = {},
  ): Promise<MemberAddResult> {
    const message = { peerURLs: peerUrlsOfInput(peerUrls), isLearner: options.isLearner ?? false };
    const request = etcdserverpb.MemberAddRequest.encode(message).finish();
    const response = await this.#call(`${CLUSTER}/MemberAdd`, request, 'unsent', options);
    const { member, members } = etcdserverpb.MemberAddResponse.decode(response);
    return { added: memberInfoOf(member ?? {}), members: members.map(memberInfoOf) };
  }

  /** Removes a member from the cluster. It stops, and its id cannot be used again. */
  async memberRemove(id: bigint, options: CallOptions = {}): Promise<MembersResult> {
    const message = etcdserverpb.MemberRemoveRequest.fromObject(memberIdField(idOfInput(id, 'a member')));
    const request = etcdserverpb.MemberRemoveRequest.encode(message).finish();
    const response = await this.#call(`${CLUSTER}/MemberRemove`, request, 'unsent', options);
    return { members: etcdserverpb.MemberRemoveResponse.decode(response).members.map(memberInfoOf) };
  }

  /** Replaces the URLs at which the other members reach a member: before it is started on another host or port. */
  async memberUpdate(id: bigint, peerUrls: readonly string[], options: CallOptions = {}): Promise<MembersResult> {
    const fields = { ...memberIdField(idOfInput(id, 'a member')), peerURLs: peerUrlsOfInput(peerUrls) };
    const request = etcdserverpb.MemberUpdateRequest.encode(etcdserverpb.MemberUpdateRequest.fromObject(fields));
    const response = await this.#call(`${CLUSTER}/MemberUpdate`, request.finish(), 'unsent', options);
    return { members: etcdserverpb.MemberUpdateResponse.decode(response).members.map(memberInfoOf) };
  }

  /** Makes a learner a voting member. Rejects with `learnerNotReady` while it lacks too much of the leader's log. */
  async memberPromote(id: bigint, options: CallOptions = {}): Promise<MembersResult> {
    const message = etcdserverpb.MemberPromoteRequest.fromObject(memberIdField(idOfInput(id, 'a member')));
    const request = etcdserverpb.MemberPromoteRequest.encode(message).finish();
    const response = await this.#call(`${CLUSTER}/MemberPromote`, request, 'unsent', options);
    return { members: etcdserverpb.MemberPromoteResponse.decode(response).members.map(memberInfoOf) };
  }

  /** Makes any unary gRPC call, with request and response as bytes. It is not retried. */
  async raw(method: string, request: BytesInput, options: CallOptions = {}): Promise<Bytes> {
    return await this.#call(method, bytesOfInput(request, 'the request'), 'never', options);
  }

  /** Opens any gRPC stream, with messages as bytes. It is not opened again when it is lost. */
  rawStream(method: string, listeners: StreamListeners, options: Pick<CallOptions, 'token'> = {}): RawStream {
    return this.#transport.duplex(method, listeners, options);
  }

  /**
   * Ends all watches, keepalives and connections. Locks and sessions that are still held end with their TTL;
   * their signals are aborted then. May be called again.
   */
  close(): void {
    this.#core.close();
  }

  async #call(method: string, request: Bytes, retry: Retry, options: CallOptions = {}): Promise<Bytes> {
    // '/etcdserverpb.Lease/LeaseGrant' is called by leaseGrant.
    const call = method.slice(method.lastIndexOf('/') + 1).replace(/^./, (letter) => letter.toLowerCase());
    checkNames(call, options, { ...OWN_OPTIONS[call], ...CALL });
    return await this.#transport.unary(method, request, retry, options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  static {
    printAs('Client', ClientCalls.prototype, (client) => ({
      endpoints: client.#transport.endpoints,
      within: client.#space.prefix,
    }));
  }
}
