/**
 * A member's metrics as tables: the number here, its name in etcd, and its meaning. Names, types and buckets are
 * exactly etcd's, even where they break Prometheus's conventions (gauges that end in _total), because dashboards and
 * alerts depend on them.
 *
 * A metric is listed if this member has a value for it. A constant zero is given only for what cannot happen here.
 */

import { exponential, type Family } from './metric-registry.ts';

export interface Reading extends Family {
  readonly type: 'counter' | 'gauge';
}

interface Distribution extends Family {
  readonly buckets: readonly number[];
}

const counter = (name: string, help: string): Reading => ({ type: 'counter', name, help });
const gauge = (name: string, help: string): Reading => ({ type: 'gauge', name, help });

/** Values of other parts, read at each scrape. */
export const LIVE = {
  hasLeader: ['gauge', 'etcd_server_has_leader', '1 if this member knows a leader, else 0.'],
  isLeader: ['gauge', 'etcd_server_is_leader', '1 if this member leads, else 0.'],
  isLearner: ['gauge', 'etcd_server_is_learner', '1 if this member is a learner, else 0.'],
  leaderChanges: ['counter', 'etcd_server_leader_changes_seen_total', 'Changes of leader that this member has seen.'],
  proposalsCommitted: ['gauge', 'etcd_server_proposals_committed_total', 'Index of the last committed entry.'],
  proposalsApplied: ['gauge', 'etcd_server_proposals_applied_total', 'Index of the last applied entry.'],
  proposalsPending: ['gauge', 'etcd_server_proposals_pending', 'Proposals that wait to be committed and applied.'],
  applyingSnapshot: [
    'gauge',
    'etcd_server_snapshot_apply_in_progress_total',
    "1 while the leader's snapshot is being installed, else 0.",
  ],
  defragmenting: ['gauge', 'etcd_disk_defrag_inflight', '1 while the store is being defragmented, else 0.'],
  quotaBytes: ['gauge', 'etcd_server_quota_backend_bytes', 'Size at which the store takes no more writes.'],
  memoryBytes: ['gauge', 'watchraft_data_memory_bytes', 'Memory that keys, revisions and leases take.'],
  memoryQuotaBytes: [
    'gauge',
    'watchraft_data_memory_quota_bytes',
    'Memory of keys, revisions and leases at which writes are rejected.',
  ],
  dataHeapBytes: [
    'gauge',
    'watchraft_data_heap_bytes',
    "The data's memory in Node's heap: the ends of very long keys.",
  ],
  dataHeapQuotaBytes: [
    'gauge',
    'watchraft_data_heap_quota_bytes',
    'Heap use of very long keys at which writes are rejected.',
  ],
  responseBytes: ['gauge', 'watchraft_response_memory_bytes', 'Memory that large responses and their sorts take.'],
  responseQuotaBytes: [
    'gauge',
    'watchraft_response_memory_quota_bytes',
    'Memory that large responses may take together.',
  ],
  responsesWaiting: ['gauge', 'watchraft_responses_waiting', 'Requests that wait for memory for their responses.'],
  responsesTooLarge: [
    'counter',
    'watchraft_responses_too_large_total',
    'Requests rejected because the response cannot fit.',
  ],
  responsesTimedOut: [
    'counter',
    'watchraft_responses_timed_out_total',
    'Reads rejected after a minute of waiting for memory.',
  ],
  responsesStalled: [
    'counter',
    'watchraft_responses_stalled_total',
    'Large responses dropped because the client did not read.',
  ],
  currentRevision: ['gauge', 'etcd_debugging_mvcc_current_revision', 'Revision of the store.'],
  compactRevision: ['gauge', 'etcd_debugging_mvcc_compact_revision', 'Revision of the last compaction.'],
  authRevision: ['gauge', 'etcd_debugging_auth_revision', 'Revision of the auth store.'],
  keys: ['gauge', 'etcd_debugging_mvcc_keys_total', 'Keys in the index.'],
  sizeBytes: ['gauge', 'etcd_mvcc_db_total_size_in_bytes', 'Size of the store on disk.'],
  sizeInUseBytes: ['gauge', 'etcd_mvcc_db_total_size_in_use_in_bytes', 'Size of what the store holds on disk.'],
  openReads: ['gauge', 'etcd_mvcc_db_open_read_transactions', 'Reads of the store in flight.'],
  watchStreams: ['gauge', 'etcd_debugging_mvcc_watch_stream_total', 'Open watch streams.'],
  watchers: ['gauge', 'etcd_debugging_mvcc_watcher_total', 'Watchers on all streams.'],
  // Unsynced watchers and victims.
  slowWatchers: ['gauge', 'etcd_debugging_mvcc_slow_watcher_total', 'Watchers that are behind the store.'],
  pendingEvents: ['gauge', 'etcd_debugging_mvcc_pending_events_total', 'Events that wait in the streams to be sent.'],
} as const;

export type Live = Readonly<Record<keyof typeof LIVE, number | boolean>>;

/** Plain counters: `metrics.counts.puts += 1`. */
export const COUNTS = {
  puts: ['counter', 'etcd_mvcc_put_total', 'Puts that this member has applied.'],
  deletes: ['counter', 'etcd_mvcc_delete_total', 'Deletes that this member has applied.'],
  ranges: ['counter', 'etcd_mvcc_range_total', 'Ranges that this member has read.'],
  txns: ['counter', 'etcd_mvcc_txn_total', 'Transactions that this member has applied.'],
  putBytes: ['gauge', 'etcd_debugging_mvcc_total_put_size_in_bytes', 'Bytes of keys and values in all puts.'],
  events: ['counter', 'etcd_debugging_mvcc_events_total', 'Events handed to watch streams.'],
  compactedKeys: [
    'counter',
    'etcd_debugging_mvcc_db_compaction_keys_total',
    'Revisions of keys removed by compaction.',
  ],
  compactionLast: [
    'gauge',
    'etcd_debugging_mvcc_db_compaction_last',
    'Unix time of the last compaction since the start.',
  ],
  walBytes: ['gauge', 'etcd_disk_wal_write_bytes_total', 'Bytes written to the log.'],
  proposalsFailed: ['counter', 'etcd_server_proposals_failed_total', 'Proposals that failed.'],
  slowApplies: ['counter', 'etcd_server_slow_apply_total', 'Entries that took longer to apply than they should.'],
  slowReadIndexes: [
    'counter',
    'etcd_server_slow_read_indexes_total',
    'Linearizable reads that waited too long for their index.',
  ],
  readIndexesFailed: ['counter', 'etcd_server_read_indexes_failed_total', 'Linearizable reads that got no index.'],
  heartbeatSendFailures: [
    'counter',
    'etcd_server_heartbeat_send_failures_total',
    'Heartbeats that a leader sent late.',
  ],
  clientReceivedBytes: ['counter', 'etcd_network_client_grpc_received_bytes_total', 'Bytes received from clients.'],
  clientSentBytes: ['counter', 'etcd_network_client_grpc_sent_bytes_total', 'Bytes sent to clients.'],
  healthSuccesses: ['counter', 'etcd_server_health_success', 'Responses of /health that said healthy.'],
  healthFailures: ['counter', 'etcd_server_health_failures', 'Responses of /health that said unhealthy.'],
  leasesGranted: ['counter', 'etcd_debugging_lease_granted_total', 'Leases granted.'],
  leasesRevoked: ['counter', 'etcd_debugging_lease_revoked_total', 'Leases revoked, at their end or before.'],
  leasesRenewed: ['counter', 'etcd_debugging_lease_renewed_total', 'Renewals of leases by this member as the leader.'],
  leasesExpired: [
    'counter',
    'etcd_debugging_server_lease_expired_total',
    'Leases that this member as the leader has ended.',
  ],
  promotions: [
    'counter',
    'etcd_server_learner_promote_successes',
    'Successful learner promotions requested from this member.',
  ],
} as const;

export type Counts = Record<keyof typeof COUNTS, number>;

const MS_TO_16_S = exponential(0.001, 2, 14);

/** Measurements, named with their units at the end. */
export type Measurement =
  | 'walSyncSeconds'
  | 'walWriteSeconds'
  | 'backendCommitSeconds'
  | 'backendSnapshotSeconds'
  | 'defragmentSeconds'
  | 'snapshotSaveSeconds'
  | 'snapshotSyncSeconds'
  | 'checkpointSeconds'
  | 'hashRevisionSeconds'
  | 'compactionPauseMs'
  | 'compactionMs'
  | 'indexCompactionPauseMs'
  | 'watchControlSeconds'
  | 'watchProgressSeconds'
  | 'watchEventsSeconds'
  | 'watchPerEventSeconds'
  | 'watchLatencySeconds'
  | 'eventLoopDelaySeconds'
  | 'leaseTtlSeconds';

export const DISTRIBUTIONS: Readonly<Record<Measurement, Distribution>> = {
  leaseTtlSeconds: {
    name: 'etcd_debugging_lease_ttl_total',
    help: 'TTLs of the leases granted, in seconds.',
    buckets: exponential(1, 2, 24),
  },
  walSyncSeconds: {
    name: 'etcd_disk_wal_fsync_duration_seconds',
    help: 'Time to sync the write-ahead log.',
    buckets: MS_TO_16_S,
  },
  walWriteSeconds: {
    name: 'etcd_disk_wal_write_duration_seconds',
    help: 'Time to write to the log, without the sync.',
    buckets: MS_TO_16_S,
  },
  backendCommitSeconds: {
    name: 'etcd_disk_backend_commit_duration_seconds',
    help: 'Time to commit a batch to the store.',
    buckets: MS_TO_16_S,
  },
  backendSnapshotSeconds: {
    name: 'etcd_disk_backend_snapshot_duration_seconds',
    help: 'Time that a snapshot of the store was open, to be sent or saved.',
    buckets: exponential(0.01, 2, 17),
  },
  defragmentSeconds: {
    name: 'etcd_disk_backend_defrag_duration_seconds',
    help: 'Time to defragment the store.',
    buckets: exponential(0.1, 2, 13),
  },
  snapshotSaveSeconds: {
    name: 'etcd_snap_db_save_total_duration_seconds',
    help: 'Time to receive a snapshot of the leader and bring it to the disk.',
    buckets: exponential(0.1, 2, 10),
  },
  snapshotSyncSeconds: {
    name: 'etcd_snap_db_fsync_duration_seconds',
    help: 'Time to sync a snapshot of the leader to the disk, once it was received.',
    buckets: MS_TO_16_S,
  },
  checkpointSeconds: {
    name: 'etcd_snap_fsync_duration_seconds',
    help: 'Time to sync the store to the disk, before the log is released below that.',
    buckets: MS_TO_16_S,
  },
  hashRevisionSeconds: {
    name: 'etcd_mvcc_hash_rev_duration_seconds',
    help: 'Time to hash the store as of a revision.',
    buckets: exponential(0.01, 2, 15),
  },
  compactionPauseMs: {
    name: 'etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds',
    help: 'Time that one step of a compaction kept the store.',
    buckets: exponential(1, 2, 13),
  },
  compactionMs: {
    name: 'etcd_debugging_mvcc_db_compaction_total_duration_milliseconds',
    help: 'Time from the start of a compaction to its end.',
    buckets: exponential(100, 2, 14),
  },
  indexCompactionPauseMs: {
    name: 'etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds',
    help: 'Time that one step of compacting the index kept it.',
    buckets: exponential(0.5, 2, 14),
  },
  watchControlSeconds: {
    name: 'etcd_debugging_server_watch_send_loop_control_stream_duration_seconds',
    help: 'Time to send a control response on a watch stream.',
    buckets: MS_TO_16_S,
  },
  watchProgressSeconds: {
    name: 'etcd_debugging_server_watch_send_loop_progress_duration_seconds',
    help: 'Time to send the progress notifications of a watch stream.',
    buckets: MS_TO_16_S,
  },
  watchEventsSeconds: {
    name: 'etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds',
    help: 'Time to send a watch response, all its events.',
    buckets: MS_TO_16_S,
  },
  watchPerEventSeconds: {
    name: 'etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds',
    help: 'Time to send a watch response, divided by its events.',
    buckets: MS_TO_16_S,
  },
  watchLatencySeconds: {
    name: 'watchraft_watch_delay_seconds',
    help: 'Time from applying an event to handing it to the socket of a watcher that keeps up.',
    buckets: [0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1],
  },
  eventLoopDelaySeconds: {
    name: 'watchraft_event_loop_delay_seconds',
    help: 'Event-loop pauses: how late a timer fires, less the time that the thread waited for a CPU.',
    buckets: [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5],
  },
};

const never = (name: string, what: string, buckets = MS_TO_16_S): Distribution => {
  return { name, help: `Always empty: there is no ${what}.`, buckets };
};

/**
 * Metrics of parts that exist only in etcd: a proxy, the v2 store, the phases of bbolt's commits. They are always 0
 * here. Their names exist for programs that expect them.
 */
export const NEVER: { readonly readings: readonly Reading[]; readonly distributions: readonly Distribution[] } = {
  readings: [
    gauge('etcd_grpc_proxy_cache_hits_total', 'Always 0: there is no proxy.'),
    gauge('etcd_grpc_proxy_cache_keys_total', 'Always 0: there is no proxy.'),
    gauge('etcd_grpc_proxy_cache_misses_total', 'Always 0: there is no proxy.'),
    counter('etcd_grpc_proxy_events_coalescing_total', 'Always 0: there is no proxy.'),
    gauge('etcd_grpc_proxy_watchers_coalescing_total', 'Always 0: there is no proxy.'),
    counter('etcd_debugging_store_expires_total', 'Always 0: there is no v2 store.'),
    counter('etcd_debugging_store_watch_requests_total', 'Always 0: there is no v2 store.'),
    gauge('etcd_debugging_store_watchers', 'Always 0: there is no v2 store.'),
  ],
  distributions: [
    never('etcd_debugging_disk_backend_commit_rebalance_duration_seconds', 'rebalancing'),
    never('etcd_debugging_disk_backend_commit_spill_duration_seconds', 'spilling'),
    never('etcd_debugging_disk_backend_commit_write_duration_seconds', 'writing pages'),
    never('etcd_debugging_snap_save_marshalling_duration_seconds', 'encoding a snapshot of the v2 store'),
    never('etcd_debugging_snap_save_total_duration_seconds', 'saving a snapshot of the v2 store'),
    never('etcd_mvcc_hash_duration_seconds', 'hashing a whole database file', exponential(0.01, 2, 15)),
  ],
};

/** etcd's feature gates with their stages, and whether this member has the feature. They cannot be switched. */
export const FEATURES: readonly (readonly [name: string, stage: 'ALPHA' | 'BETA', isEnabled: boolean])[] = [
  ['CompactHashCheck', 'ALPHA', false],
  ['FastLeaseKeepAlive', 'BETA', true],
  ['InitialCorruptCheck', 'ALPHA', false],
  ['LeaseCheckpoint', 'ALPHA', true],
  ['LeaseCheckpointPersist', 'ALPHA', true],
  ['PriorityRequest', 'ALPHA', false],
  ['SetMemberLocalAddr', 'ALPHA', false],
  ['StopGRPCServiceOnDefrag', 'ALPHA', false],
  ['TxnModeWriteWithSharedBuffer', 'BETA', false],
];

/** Histograms with labels. */
export const LABELLED: Readonly<Record<'apply' | 'range' | 'request', Distribution>> = {
  apply: {
    name: 'etcd_server_apply_duration_seconds',
    help: 'Time to apply an entry.',
    buckets: exponential(0.0001, 2, 20),
  },
  range: {
    name: 'etcd_server_range_duration_seconds',
    help: 'Time to read a range from the store.',
    buckets: exponential(0.0001, 2, 20),
  },
  request: {
    name: 'etcd_server_request_duration_seconds',
    help: 'Time to respond to a request, by its kind.',
    buckets: MS_TO_16_S,
  },
};
