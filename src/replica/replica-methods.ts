/** Builds the methods of a replica: it answers reads and watches from its copy and forwards all other calls. */

import { type Bytes, type Clock, InvariantError, type KeyRange, type Prng, RequestError } from '../base/index.ts';
import { decodeTxn } from '../codec/index.ts';
import { mayWrite } from '../mvcc/index.ts';
import {
  checkTxn,
  healthMethods,
  KvReads,
  METHOD_TABLE,
  preconditions,
  rangeStream,
  type SentObserver,
  type ServingState,
  storeMaintenanceMethods,
  watchMethod,
} from '../rpc/index.ts';
import { intercept, type Method, type Methods } from '../wire/index.ts';
import { ReplicaAuthorizer, rangeIn, rangesInTxn } from './auth/authorizer.ts';
import type { Replica } from './replica.ts';
import { SplitWatch, type SplitWatchOptions } from './split-watch.ts';
import { type ForwardOptions, forwarded } from './upstream/forward.ts';
import type { Upstream } from './upstream/upstream.ts';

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

const TXN = '/etcdserverpb.KV/Txn';
const WATCH = '/etcdserverpb.Watch/Watch';
const STATUS = '/etcdserverpb.Maintenance/Status';
const READS = ['/etcdserverpb.KV/Range', '/etcdserverpb.KV/RangeStream'];
/** Maintenance calls that concern the copy. */
const ADMINISTRATION = [
  '/etcdserverpb.Maintenance/HashKV',
  '/etcdserverpb.Maintenance/Hash',
  '/etcdserverpb.Maintenance/Defragment',
];

/** etcd's default election timeout. After three of them without a leader, calls that require one are ended. */
const ELECTION_MS = 1000;

export function replicaMethods(options: ReplicaMethodsOptions): Methods {
  const { replica, upstream, clock } = options;
  const { member, watchable, revisionWaiters } = replica;
  const forwarding: ForwardOptions = {
    link: upstream.link,
    identity: upstream.identity,
    reached: (revision) => revisionWaiters.reached(revision),
    compacted: () => replica.compactAsUpstream(),
  };
  const permits = new ReplicaAuthorizer(replica.rights, upstream);
  const methods = new Map<string, Method>();
  for (const [name, { kind }] of METHOD_TABLE) methods.set(name, forwarded(forwarding, name, kind));
  const checked = preconditions({ member, clock, electionMs: ELECTION_MS });
  const readOptions = { ...options, member, authorize: () => () => undefined };
  const reads = new KvReads(readOptions);
  const readTxn = (request: Bytes): ReturnType<typeof decodeTxn> => {
    const operation = decodeTxn(request, options.txnOpsMax);
    checkTxn(operation, options.txnOpsMax);
    return operation;
  };
  const here = new Map<string, Method>([
    ['/etcdserverpb.KV/Range', { kind: 'unary', handler: (request, call) => reads.range(request, call) }],
    ['/etcdserverpb.KV/RangeStream', { kind: 'serverStream', handler: rangeStream(readOptions) }],
    [TXN, { kind: 'unary', handler: (request, call) => reads.txn(readTxn(request), call) }],
    ...storeMaintenanceMethods(member),
  ]);
  const { keys } = replica;
  const holds = (range: KeyRange): boolean => keys.holds(range);
  for (const name of READS) {
    const read = permits.reading(existing(here, name), rangeIn);
    const isHere = (request: Bytes): boolean => rangeIn(request).every(holds);
    methods.set(name, keys.isEverything ? read : eitherWay(read, existing(methods, name), isHere));
  }
  for (const name of ADMINISTRATION) methods.set(name, permits.administering(existing(here, name)));
  methods.set(
    STATUS,
    permits.describing(existing(here, STATUS), () => replica.lag.isCurrent),
  );
  const isTxnHere = (request: Bytes): boolean => !mayWrite(decodeTxn(request)) && rangesInTxn(request).every(holds);
  methods.set(TXN, eitherWay(permits.reading(existing(here, TXN), rangesInTxn), existing(methods, TXN), isTxnHere));
  const watch = watchMethod({ ...options, watchable, header: member, access: permits });
  const watchHere = permits.watching(watch);
  const reached = (revision: number): Promise<void> => revisionWaiters.reached(revision);
  const watchAnywhere = (): Method => splitWatch(watchHere, existing(methods, WATCH), { holds, reached });
  methods.set(WATCH, keys.isEverything ? watchHere : watchAnywhere());
  for (const name of [...READS, WATCH]) methods.set(name, intercept(name, existing(methods, name), checked));
  for (const [name, method] of healthMethods(options.serving, member)) methods.set(name, method);
  return methods;
}

function existing(methods: ReadonlyMap<string, Method>, name: string): Method {
  const method = methods.get(name);
  if (method === undefined) throw new RequestError('notCapable');
  return method;
}

/** Answers from the copy if it has the keys, else forwards. */
function eitherWay(here: Method, upstream: Method, isHere: (request: Bytes) => boolean): Method {
  if (here.kind === 'unary' && upstream.kind === 'unary') {
    return {
      kind: 'unary',
      handler: (request, call) => (isHere(request) ? here : upstream).handler(request, call),
    };
  }
  if (here.kind === 'serverStream' && upstream.kind === 'serverStream') {
    return {
      kind: 'serverStream',
      handler: (request, stream, call) => (isHere(request) ? here : upstream).handler(request, stream, call),
    };
  }
  throw new InvariantError('both ways of a call are of one kind');
}

/** Creates watchers of keys that are not copied at the upstream. */
function splitWatch(here: Method, upstream: Method, options: Pick<SplitWatchOptions, 'holds' | 'reached'>): Method {
  if (here.kind !== 'duplex' || upstream.kind !== 'duplex') throw new InvariantError('a watch is a conversation');
  const split = { ...options, here: here.handler, upstream: upstream.handler };
  return { kind: 'duplex', handler: (stream, call) => new SplitWatch(split, stream, call).serve() };
}
