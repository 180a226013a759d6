/** Connects the parts of a member to its metrics. A part either reports events or is read at a scrape. */

import { CLUSTER_VERSION, type Clock, type Logger, SERVER_VERSION, Status } from '../../base/index.ts';
import type { Store } from '../../mvcc/index.ts';
import type { BootedNode, MemberStatus, NodeIdentity, NodeObserver, ResponseBudget } from '../../node/index.ts';
import {
  type Counts,
  createMetrics,
  type Live,
  type Metrics,
  type MetricsOptions,
  RateLimitedLog,
  type RequestType,
  type StreamApi,
} from '../../ops/index.ts';
import { METHOD_TABLE, type SentObserver } from '../../rpc/index.ts';
import type { BackendOptions, WalOptions } from '../../storage/index.ts';
import type { WatchableStore } from '../../watch/index.ts';
import type { CallObserver } from '../../wire/index.ts';

/** The sources that are read at each scrape. */
export type MetricsSource = Pick<MetricsOptions, 'live' | 'alarms' | 'disks' | 'repairs'> & {
  /** The id in the log. That of the flags is wrong for a member that was replaced or added. */
  readonly memberId?: bigint;
};

export interface MemberMetrics {
  readonly metrics: Metrics;
  readonly nodeObserver: NodeObserver;
  readonly walObserver: Pick<WalOptions, 'onSync' | 'onWrite'>;
  readonly backendObserver: Pick<BackendOptions, 'onCommit' | 'onSnapshot' | 'onStagedSync'>;
  readonly callObserver: CallObserver;
  readonly watchResponsesSent: SentObserver;
  /** From now on, scrapes read this source. */
  watch(source: MetricsSource): void;
  close(): void;
}

/** An auth store that was never changed is at revision 1. */
const INITIAL = { authRevision: 1 };

/** Slow requests that are logged in a second. */
const SLOW_PER_SECOND_MAX = 10;

/** The names of KV's requests in the metrics. */
const REQUEST_TYPES: ReadonlyMap<string, RequestType> = new Map([
  ['/etcdserverpb.KV/Range', 'range'],
  ['/etcdserverpb.KV/Put', 'put'],
  ['/etcdserverpb.KV/DeleteRange', 'deleteRange'],
  ['/etcdserverpb.KV/Txn', 'txn'],
  ['/etcdserverpb.KV/Compact', 'compaction'],
]);

const STREAM_APIS: ReadonlyMap<string, StreamApi> = new Map([
  ['/etcdserverpb.Watch/Watch', 'watch'],
  ['/etcdserverpb.Lease/LeaseKeepAlive', 'lease-keepalive'],
]);

/**
 * The statuses of streams that were ended by the server because of an invalid message. A stream that breaks, or whose
 * client leaves, ends as cancelled.
 */
const STREAM_FAILURES: ReadonlySet<Status> = new Set([Status.internal, Status.resourceExhausted, Status.unknown]);

export interface MemberMetricsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly identity: Pick<NodeIdentity, 'memberId'>;
  readonly extensive: boolean;
  /** Unary requests that take longer are logged. */
  readonly warningMs: number;
  readonly more?: MetricsOptions['more'];
  readonly fileEnds?: MetricsOptions['fileEnds'];
}

export function memberMetrics(options: MemberMetricsOptions): MemberMetrics {
  const { clock, identity, extensive } = options;
  let source: MetricsSource | undefined;
  const metrics = createMetrics({
    identity: {
      get memberId() {
        return source?.memberId ?? identity.memberId;
      },
      serverVersion: SERVER_VERSION,
      clusterVersion: CLUSTER_VERSION.split('.').slice(0, 2).join('.'),
      runtimeVersion: process.version,
    },
    methods: METHOD_TABLE,
    extensive,
    clock,
    live: () => ({ ...INITIAL, ...source?.live() }),
    alarms: () => source?.alarms() ?? [],
    disks: () => source?.disks() ?? [],
    repairs: () => source?.repairs?.(),
    more: options.more,
    fileEnds: options.fileEnds,
  });
  return {
    metrics,
    nodeObserver: {
      applied: (request, seconds, ok) => {
        metrics.applied(request.kind, seconds, ok);
        if (request.kind === 'leaseGrant' && ok) {
          metrics.counts.leasesGranted++;
          metrics.observe.leaseTtlSeconds(request.ttl);
        }
        if (request.kind === 'leaseRevoke' && ok) metrics.counts.leasesRevoked++;
      },
      slowApply: () => {
        metrics.counts.slowApplies++;
      },
      compactionStepped: (milliseconds) => {
        metrics.observe.compactionPauseMs(milliseconds);
        metrics.observe.indexCompactionPauseMs(milliseconds);
      },
      ranged: (seconds, ok) => metrics.rangeEnded(seconds, ok),
      hashed: metrics.observe.hashRevisionSeconds,
      snapshotSaved: metrics.observe.snapshotSaveSeconds,
      checkpointed: metrics.observe.checkpointSeconds,
      defragmented: metrics.observe.defragmentSeconds,
      compacted: (_revision, milliseconds) => {
        metrics.observe.compactionMs(milliseconds);
        metrics.counts.compactionLast = Math.floor(clock.wall() / 1000);
      },
    },
    walObserver: { onSync: metrics.observe.walSyncSeconds, onWrite: metrics.observe.walWriteSeconds },
    backendObserver: {
      onCommit: metrics.observe.backendCommitSeconds,
      onSnapshot: metrics.observe.backendSnapshotSeconds,
      onStagedSync: metrics.observe.snapshotSyncSeconds,
    },
    callObserver: callObserver(metrics, options),
    watchResponsesSent: (kind, seconds, messages, events, delayMs) => {
      if (events > 0) metrics.observe.watchLatencySeconds(delayMs / 1000, messages);
      if (kind === 'control') metrics.observe.watchControlSeconds(seconds, messages);
      else if (kind === 'progress') metrics.observe.watchProgressSeconds(seconds, messages);
      else metrics.watchResponsesSent(seconds, messages, events);
    },
    watch: (running) => {
      source = running;
    },
    close: () => metrics.close(),
  };
}

/** Calls that wait for other clients by design. */
const WAITING: ReadonlySet<string> = new Set(['/v3lockpb.Lock/Lock', '/v3electionpb.Election/Campaign']);

function callObserver(metrics: Metrics, { clock, logger, warningMs }: MemberMetricsOptions): CallObserver {
  const slow = new RateLimitedLog(clock, logger, SLOW_PER_SECOND_MAX);
  const { counts } = metrics;
  return (name, kind) => {
    const method = metrics.method(name);
    const request = REQUEST_TYPES.get(name);
    const stream = STREAM_APIS.get(name);
    const warned = kind === 'unary' && !WAITING.has(name) ? warningMs : Number.POSITIVE_INFINITY;
    return {
      started: () => {
        if (method !== undefined) method.started++;
      },
      received: (bytes) => {
        if (method !== undefined) method.received++;
        counts.clientReceivedBytes += bytes;
      },
      sent: (bytes) => {
        if (method !== undefined) method.sent++;
        counts.clientSentBytes += bytes;
      },
      handled: (status, seconds) => {
        method?.ended(status, seconds);
        if (request !== undefined) metrics.requestEnded(request, seconds, status === Status.ok);
        if (stream !== undefined && STREAM_FAILURES.has(status)) metrics.streamFailed(stream);
        if (seconds * 1000 >= warned) {
          slow.warn('request took too long', { method: name, took: `${(seconds * 1000).toFixed(1)}ms` });
        }
      },
    };
  };
}

export function metricsOf(booted: BootedNode): MetricsSource {
  const { node } = booted;
  return {
    memberId: node.memberId,
    live: () => live(booted),
    alarms: () => node.status().alarms,
    disks: () => node.status().disks,
    repairs: () => node.repairs.status,
  };
}

function live({ node, wal }: BootedNode): ReturnType<MetricsSource['live']> {
  const status = node.status();
  return {
    ...storeGauges(node.store, node.watchable, status, node.reads.budget),
    isLeader: node.isLeader,
    isLearner: status.isLearner,
    leaderChanges: node.leaderChanges,
    proposalsPending: node.proposalsPending,
    proposalsFailed: node.proposalsFailed,
    readIndexesFailed: node.log.readsFailed.noLeader,
    slowReadIndexes: node.log.readsFailed.timeout,
    heartbeatSendFailures: node.log.lateHeartbeats,
    applyingSnapshot: node.isApplyingSnapshot,
    defragmenting: node.isDefragmenting,
    memoryBytes: status.memory?.bytes ?? 0,
    memoryQuotaBytes: status.memory?.quotaBytes ?? 0,
    dataHeapBytes: status.memory?.heapBytes ?? 0,
    dataHeapQuotaBytes: status.memory?.heapQuotaBytes ?? 0,
    authRevision: node.auth.revision,
    openReads: node.openReads,
    walBytes: wal.bytesWritten,
    leasesRenewed: node.leaseKeeper.counts.renewed,
    leasesExpired: node.leaseKeeper.counts.expired,
  };
}

/** What the metrics of members and of replicas read alike. */
export function storeGauges(
  { counters, currentRevision, compactRevision, keys }: Store,
  { gauges }: WatchableStore,
  { leader, committedIndex, appliedIndex, sizeBytes, sizeInUseBytes, quotaBytes }: MemberStatus,
  budget: ResponseBudget,
): Partial<Live & Counts> {
  return {
    hasLeader: leader !== 0n,
    proposalsCommitted: committedIndex,
    proposalsApplied: appliedIndex,
    quotaBytes,
    responseBytes: budget.usedBytes,
    responseQuotaBytes: budget.bytesMax,
    responsesWaiting: budget.waiting,
    responsesTooLarge: budget.rejections.tooLarge,
    responsesTimedOut: budget.rejections.timedOut,
    responsesStalled: budget.rejections.stalled,
    currentRevision,
    compactRevision,
    keys,
    sizeBytes,
    sizeInUseBytes,
    watchStreams: gauges.watchStreams,
    watchers: gauges.watchers,
    slowWatchers: gauges.slowWatchers,
    pendingEvents: gauges.pendingEvents,
    events: gauges.eventsTotal,
    puts: counters.puts,
    deletes: counters.deletes,
    ranges: counters.ranges,
    txns: counters.txns,
    putBytes: counters.putBytes,
    compactedKeys: counters.removedRecords,
  };
}
