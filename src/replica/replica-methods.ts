/** The methods of a replica. It serves the reads and watches that its copy can, and forwards all other calls. */

import { assert, type Clock, type KeyRange, type Prng, present, RequestError } from '../base/index.ts';
import { decodeRange, decodeTxn } from '../codec/index.ts';
import { mayWrite, type Operation, type RangeOperation, type TxnOperation } from '../mvcc/index.ts';
import {
  checkTxn,
  healthMethods,
  isSerializable,
  KvReads,
  METHOD_TABLE,
  preconditions,
  rangeStream,
  type SentObserver,
  type ServingState,
  storeMaintenanceMethods,
  watchMethod,
} from '../rpc/index.ts';
import {
  type Call,
  type CallContext,
  CallError,
  handlerOf,
  type Interceptor,
  intercept,
  type Method,
  type Methods,
  whenReady,
} from '../wire/index.ts';
import type { Replica } from './replica.ts';
import { isUnavailable, STATUS_METHOD } from './upstream/connection.ts';
import { forwarded } from './upstream/forward.ts';
import { RANGE_METHOD, type Upstream, WATCH_METHOD } from './upstream/upstream.ts';
import type { SplitWatchOptions } from './watch/forwarded-watchers.ts';
import { SplitWatch } from './watch/split-watch.ts';

export interface ReplicaMethodsOptions {
  readonly replica: Replica;
  readonly upstream: Upstream;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly serving: ServingState;
  readonly progressIntervalMs: number;
  readonly requestBytesMax: number;
  readonly txnOpsMax: number;
  readonly observe: SentObserver;
}

const TXN_METHOD = '/etcdserverpb.KV/Txn';
const RANGE_STREAM_METHOD = '/etcdserverpb.KV/RangeStream';

/** etcd's default election timeout. After three of them without a leader, streams that require one are ended. */
const ELECTION_MS = 1000;

type Read = RangeOperation | TxnOperation;

export function replicaMethods(options: ReplicaMethodsOptions): Methods {
  const { replica, upstream, clock } = options;
  const { member, authorizer } = replica;
  const forwarding = {
    ...options,
    link: upstream.link,
    identity: upstream.identity,
    reached: (revision: number) => replica.reached(revision),
    compacted: () => replica.compactions.trySync(),
  };
  const all = new Map(Array.from(METHOD_TABLE, ([name, { kind }]) => [name, forwarded(forwarding, name, kind)]));
  const forward = (name: string): Method => present(all.get(name), name);
  const requireLeader = preconditions({ member, clock, electionMs: ELECTION_MS });
  const adminOnly: Interceptor = (next) => (call) => whenReady(authorizer.checkAdmin(call.context), call, next);
  const withLeader: Interceptor = (next) => (call) => whenReady(refreshLeader(options, call.context), call, next);
  return new Map([
    ...all,
    ...readMethods(options).map(([name, method]) => {
      return [name, intercept(name, method, requireLeader, routeRead(options, forward(name)))] as const;
    }),
    [WATCH_METHOD, intercept(WATCH_METHOD, splitWatch(options, forward(WATCH_METHOD)), requireLeader)],
    ...storeMaintenanceMethods(member).map(([name, method]) => {
      return [name, intercept(name, method, name === STATUS_METHOD ? withLeader : adminOnly)] as const;
    }),
    ...healthMethods(options.serving, member),
  ]);
}

/** The reads of the copy. routeRead has checked permissions, and passes on only transactions that do not write. */
function readMethods(options: ReplicaMethodsOptions): readonly (readonly [string, Method])[] {
  const { replica, txnOpsMax } = options;
  const authorize = (_call: CallContext, read: Read): (() => void) => {
    // A new copy may have replaced the old one since the call was routed. The client retries, and is forwarded.
    if (revisionsOf(read).some((revision) => replica.state.lacksKeysAt(revision)))
      throw new RequestError('leaderChanged');
    return () => undefined;
  };
  const readOptions = { ...options, member: replica.member, authorize };
  const reads = new KvReads(readOptions);
  const txn: Method = {
    kind: 'unary',
    handler: (request, call) => {
      const operation = decodeTxn(request, txnOpsMax);
      checkTxn(operation, txnOpsMax);
      return reads.txn(operation, call);
    },
  };
  return [
    [RANGE_METHOD, { kind: 'unary', handler: (request, call) => reads.range(request, call) }],
    [RANGE_STREAM_METHOD, { kind: 'serverStream', handler: rangeStream(readOptions) }],
    [TXN_METHOD, txn],
  ];
}

/** Forwards what the copy cannot serve, and checks the caller's permissions for the rest. */
function routeRead({ replica }: ReplicaMethodsOptions, forward: Method): Interceptor {
  const { authorizer, compactions, keys, state } = replica;
  const toUpstream = handlerOf(forward);
  return (next, { name }) =>
    (call: Call) => {
      const request = present(call.request, 'a request');
      const read: Read = name === TXN_METHOD ? decodeTxn(request) : decodeRange(request);
      if (read.kind === 'txn' && mayWrite(read)) return toUpstream(call);
      const [ranges, revisions] = [rangesOf(read), revisionsOf(read)];
      if (!ranges.every((range) => keys.holds(range)) || revisions.some((revision) => state.lacksKeysAt(revision))) {
        return toUpstream(call);
      }
      // A linearizable read must fail at a revision that the cluster has compacted, and a watch does not report that.
      const isLinearizable = read.kind === 'txn' ? !isSerializable(read) : !read.serializable;
      const compacted = isLinearizable && revisions.length > 0 ? compactions.sync() : undefined;
      const permitted = authorizer.checkRead(ranges, call.context);
      return whenReady(compacted === undefined ? permitted : Promise.all([compacted, permitted]), call, next);
    };
}

/** All ranges that a read may look at, whichever branches run. */
function rangesOf(operation: Operation): KeyRange[] {
  if (operation.kind === 'range') return [operation.range];
  if (operation.kind !== 'txn') return [];
  const { compare, success, failure } = operation;
  return [...compare.map(({ range }) => range), ...[...success, ...failure].flatMap(rangesOf)];
}

/** The revisions that a read names. */
function revisionsOf(operation: Operation): number[] {
  if (operation.kind === 'range') return operation.revision > 0 ? [operation.revision] : [];
  return operation.kind === 'txn' ? [...operation.success, ...operation.failure].flatMap(revisionsOf) : [];
}

function splitWatch(options: ReplicaMethodsOptions, forward: Method): Method {
  const { authorizer, keys, member, state, watchable } = options.replica;
  const local = watchMethod({ ...options, watchable, header: member, access: authorizer });
  assert(local.kind === 'duplex' && forward.kind === 'duplex', 'Watch is a duplex method');
  const split: SplitWatchOptions = {
    local: authorizer.guardWatch(local.handler),
    forward: forward.handler,
    keys,
    state,
    mayWatch: (call, range) => authorizer.mayWatch(call, range),
  };
  return { kind: 'duplex', handler: (stream, call) => new SplitWatch(split, stream, call).serve() };
}

/**
 * Fetches the leader for Maintenance.Status. With auth enabled, callers get the replica's Status if they get the
 * upstream's. While the upstream is unreachable everybody gets it, because it says that the replica is behind.
 */
async function refreshLeader({ replica, upstream }: ReplicaMethodsOptions, call: CallContext): Promise<void> {
  if (!replica.lag.isCurrent || upstream.link.current === undefined) return;
  try {
    await replica.upstreamLeader.refreshAs(call);
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
    if (replica.permissions.enabled && !isUnavailable(error))
      throw new CallError(upstream.identity.statusFor(call, error.status));
  }
}
