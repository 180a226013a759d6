/**
 * Flags of etcd 3.4 to 3.6 that 3.7 does not have: scripts, manifests and units outlive versions. Most were renamed
 * (--experimental-max-learners to --max-learners); both names are accepted.
 */

import { type Flag, idle, rejected, used } from './flag.ts';

/** Current flags that once began with '--experimental-'. */
export const ONCE_EXPERIMENTAL: readonly string[] = [
  'backend-bbolt-freelist-type',
  'bootstrap-defrag-threshold-megabytes',
  'compact-hash-check-time',
  'compaction-batch-limit',
  'compaction-sleep-interval',
  'corrupt-check-time',
  'distributed-tracing-address',
  'distributed-tracing-instance-id',
  'distributed-tracing-sampling-rate',
  'distributed-tracing-service-name',
  'downgrade-check-time',
  'enable-distributed-tracing',
  'max-learners',
  'memory-mlock',
  'peer-skip-client-san-verification',
  'snapshot-catchup-entries',
  'warning-apply-duration',
  'warning-unary-request-duration',
  'watch-progress-notify-interval',
];

const NO_V2 = 'the v2 API is not served';
const NO_PROXY = 'there is no v2 proxy';

/** etcd accepts and ignores these, too. */
const FORGOTTEN: readonly Flag[] = [
  'cluster-active-size',
  'cluster-remove-delay',
  'cluster-sync-interval',
  'config',
  'force',
  'max-result-buffer',
  'max-retry-attempts',
  'peer-heartbeat-interval',
  'peer-election-timeout',
  'retry-interval',
  'snapshot',
  'v',
  'vv',
  'test.coverprofile',
  'test.outputdir',
].map((name) => ({ ...idle(name, 'string', '', 'A flag of etcd 2.', 'etcd ignores it, too'), isSwitch: true }));

export const OLDER: readonly Flag[] = [
  used('debug', 'boolean', 'false', 'Log at the level debug.'),
  idle('experimental-initial-corrupt-check', 'boolean', 'false', 'Check the store at the start.', 'always on'),
  idle(
    'experimental-enable-lease-checkpoint',
    'boolean',
    'false',
    'Checkpoint the remaining TTLs of leases.',
    'always on',
  ),
  idle('experimental-enable-lease-checkpoint-persist', 'boolean', 'false', 'Persist lease checkpoints.', 'always on'),
  idle(
    'experimental-compact-hash-check-enabled',
    'boolean',
    'false',
    'Compare hashes of compactions.',
    '--corrupt-check-time compares whole stores',
  ),
  idle(
    'experimental-stop-grpc-service-on-defrag',
    'boolean',
    'false',
    'Stop serving during a defragmentation.',
    'it does not block requests',
  ),
  idle(
    'experimental-txn-mode-write-with-shared-buffer',
    'boolean',
    'true',
    'Let write transactions share a read buffer.',
    'transactions copy no buffer',
  ),
  idle('log-package-levels', 'string', '', 'Levels by package.', 'use --log-level'),
  rejected('enable-v2', 'boolean', 'false', 'Serve the v2 API.', NO_V2),
  rejected('experimental-enable-v2v3', 'string', '', 'Serve the v2 API from the v3 store.', NO_V2),
  rejected('discovery', 'string', '', 'URL of a v2 discovery service.', 'use --discovery-endpoints'),
  idle('discovery-proxy', 'string', '', 'HTTP proxy to the v2 discovery service.', 'there is no v2 discovery'),
  rejected('proxy', 'string', 'off', 'Be a proxy of the v2 API.', NO_PROXY),
  idle('proxy-failure-wait', 'unsigned', '5000', 'A setting of the v2 proxy.', NO_PROXY),
  idle('proxy-refresh-interval', 'unsigned', '30000', 'A setting of the v2 proxy.', NO_PROXY),
  idle('proxy-dial-timeout', 'unsigned', '1000', 'A setting of the v2 proxy.', NO_PROXY),
  idle('proxy-write-timeout', 'unsigned', '5000', 'A setting of the v2 proxy.', NO_PROXY),
  idle('proxy-read-timeout', 'unsigned', '0', 'A setting of the v2 proxy.', NO_PROXY),
  ...FORGOTTEN,
];
