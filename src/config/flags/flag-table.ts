/**
 * Every flag of the server: those of etcd 3.7, so that anything that starts etcd can start this, and older ones
 * (legacy-flags.ts). A flag's variable is ETCD_ and its name in upper snake case; its key in a configuration file is
 * its name.
 *
 * No flag is silently ignored. `use` says what it does:
 *
 *     used      it means the same as in etcd
 *     idle      it has no effect, and nobody is worse off: if it is not set to its default, a warning gives the reason
 *     rejected  it needs something that does not exist here and that matters: only its default is accepted
 */

import { closest } from '../../base/index.ts';
import { type Flag, idle, oneOf, type Section, used } from './flag.ts';
import { OLDER, ONCE_EXPERIMENTAL } from './legacy-flags.ts';

const MEMBER: readonly Flag[] = [
  used('name', 'string', 'default', 'Name of this member.'),
  used('data-dir', 'string', '', "Directory of this member's data; by default '${name}.etcd'."),
  used('wal-dir', 'string', '', 'Directory of the log, to put it on another disk.'),
  used('snapshot-count', 'unsigned', '10000', 'Entries between two checkpoints, from which a restart replays the log.'),
  idle('max-snapshots', 'unsigned', '5', 'Snapshot files to keep.', 'the store is its own snapshot'),
  used('heartbeat-interval', 'unsigned', '100', "Milliseconds between a leader's heartbeats.", 'milliseconds'),
  used('election-timeout', 'unsigned', '1000', 'Milliseconds without a leader before an election.', 'milliseconds'),
  used('initial-election-tick-advance', 'boolean', 'true', 'Shorten the first election timeout after a start.'),
  used('listen-peer-urls', 'urls', 'http://localhost:2380', 'Where to listen for other members.'),
  used('listen-client-urls', 'urls', 'http://localhost:2379', 'Where to listen for clients, gRPC and HTTP/1.'),
  used('listen-client-http-urls', 'urls', '', 'Where to listen for HTTP/1 clients, to separate them from gRPC.'),
  idle('max-wals', 'unsigned', '5', 'Log files to keep.', 'the log keeps what it needs'),
  idle(
    'memory-mlock',
    'boolean',
    'false',
    "Keep the process's memory from being swapped out.",
    'turn swap off for the service: MemorySwapMax=0',
  ),
  used(
    'quota-backend-bytes',
    'integer',
    '0',
    'Size of the store at which writes are rejected; 0: 2 GiB, -1: no limit.',
    'bytes',
  ),
  used(
    'quota-memory-bytes',
    'integer',
    '0',
    'Memory of keys at which writes are rejected; 0: what fits, -1: no limit.',
    'bytes',
  ),
  used(
    'quota-response-bytes',
    'unsigned',
    '0',
    'Memory for the large responses of all clients; 0: an eighth of all.',
    'bytes',
  ),
  used('backend-cache-bytes', 'unsigned', '0', 'Memory for cached values; 0: a 32nd of all, up to 32 MiB.', 'bytes'),
  idle('backend-bbolt-freelist-type', 'string', 'map', 'Free list of the store.', 'the store has none'),
  idle(
    'backend-batch-interval',
    'duration',
    '0s',
    'Longest time between commits of the store.',
    'it commits every 0.1 s',
  ),
  idle(
    'backend-batch-limit',
    'integer',
    '0',
    'Most operations between commits of the store.',
    'it commits every 0.1 s',
  ),
  used('max-txn-ops', 'unsigned', '128', 'Most operations in a transaction.'),
  used('max-request-bytes', 'unsigned', '1572864', 'Largest request of a client, up to 66060288.', 'bytes'),
  used('max-concurrent-streams', 'unsigned32', '4294967295', 'Most calls at once on a connection.'),
  used('grpc-keepalive-min-time', 'duration', '5s', "Shortest time between a client's pings; others are disconnected."),
  used('grpc-keepalive-interval', 'duration', '2h', 'How often a silent connection is pinged; 0: never.'),
  used(
    'grpc-keepalive-timeout',
    'duration',
    '20s',
    'Time to wait for a ping response before disconnecting; 0: no pings.',
  ),
  oneOf(
    used('wire', 'string', 'native', "HTTP/2 implementation: 'native', or the library 'grpc-js'."),
    'native',
    'grpc-js',
  ),
  used('socket-reuse-port', 'boolean', 'false', 'Let several processes listen on one port.'),
  idle(
    'socket-reuse-address',
    'boolean',
    'false',
    'Listen on an address that still has connections in TIME_WAIT.',
    'always on',
  ),
  used('enable-grpc-gateway', 'boolean', 'true', 'Serve JSON over HTTP/1.'),
  idle(
    'raft-read-timeout',
    'duration',
    '5s',
    'How long a connection between members may be silent.',
    'silent connections are pinged after 10 s',
  ),
  idle(
    'raft-write-timeout',
    'duration',
    '5s',
    'How long sending to a member may take.',
    'silent connections are pinged after 10 s',
  ),
  {
    ...idle(
      'feature-gates',
      'string',
      '',
      'Optional features to turn on and off: Name=true,Other=false.',
      'there are no optional features',
    ),
    form: 'pairs',
  },
];

const CLUSTERING: readonly Flag[] = [
  used('initial-advertise-peer-urls', 'urls', 'http://localhost:2380', 'Where other members reach this one.'),
  used('initial-cluster', 'string', '', 'The first members: name=url,name=url; by default this one alone.', 'pairs'),
  oneOf(used('initial-cluster-state', 'string', 'new', "'new', or 'existing' to join a cluster."), 'new', 'existing'),
  used('initial-cluster-token', 'string', 'etcd-cluster', 'Distinguishes clusters that have the same addresses.'),
  used('advertise-client-urls', 'urls', 'http://localhost:2379', 'Where clients reach this member.'),
  used('discovery-token', 'string', '', 'Token of the cluster at the discovery service.'),
  used('discovery-endpoints', 'list', '', 'Endpoints of the discovery service.'),
  used('discovery-dial-timeout', 'duration', '2s', 'How long connecting to the discovery service may take.'),
  used('discovery-request-timeout', 'duration', '5s', 'How long the discovery service may take to respond.'),
  idle(
    'discovery-keepalive-time',
    'duration',
    '2s',
    'How often the discovery service is pinged.',
    'each request opens a new connection',
  ),
  idle(
    'discovery-keepalive-timeout',
    'duration',
    '6s',
    'Timeout of those pings.',
    'each request opens a new connection',
  ),
  used('discovery-insecure-transport', 'boolean', 'true', 'Connect to the discovery service without TLS.'),
  used('discovery-insecure-skip-tls-verify', 'boolean', 'false', "Do not check the discovery service's certificate."),
  used('discovery-cert', 'string', '', 'Client certificate for the discovery service.'),
  used('discovery-key', 'string', '', 'Private key of that certificate.'),
  used('discovery-cacert', 'string', '', 'CA bundle that verifies the discovery service.'),
  used('discovery-user', 'string', '', 'User at the discovery service, user[:password].'),
  used('discovery-password', 'string', '', 'Password at the discovery service.'),
  oneOf(
    idle('discovery-fallback', 'string', 'exit', 'What to do when discovery fails.', "always 'exit'"),
    'exit',
    'proxy',
  ),
  used('discovery-srv', 'string', '', 'Domain whose SRV records name the members.'),
  used('discovery-srv-name', 'string', '', 'Suffix of the SRV names.'),
  used('strict-reconfig-check', 'boolean', 'true', 'Reject changes of membership that would lose the quorum.'),
  idle('pre-vote', 'boolean', 'true', 'Hold a pre-vote before an election.', 'always on'),
  used('auto-compaction-retention', 'string', '0', 'How much history to keep, in the unit of the mode; 0: all.'),
  used('auto-compaction-mode', 'string', 'periodic', "'periodic' (a duration, or hours) or 'revision' (revisions)."),
  idle('v2-deprecation', 'string', 'write-only', 'State of the v2 store.', 'there is none'),
];

const REPAIR: readonly Flag[] = [
  used('auto-rejoin', 'boolean', 'false', 'Replace this member under a new id if it has lost its data.'),
  used('auto-promote-learners', 'boolean', 'false', 'Promote learners that have caught up.'),
  used(
    'auto-recover-space',
    'boolean',
    'false',
    'Near a quota, compact the oldest history, defragment, and disarm NOSPACE.',
  ),
  used(
    'auto-recover-space-min-history',
    'string',
    '0',
    'History that is always kept: revisions, or a duration such as 10m.',
  ),
];

const SECURITY: readonly Flag[] = [
  used('cert-file', 'string', '', 'Certificate of the client port.'),
  used('key-file', 'string', '', 'Private key of that certificate.'),
  used('client-cert-auth', 'boolean', 'false', 'Require client certificates.'),
  used('client-cert-file', 'string', '', "Certificate for the member's calls to itself; by default --cert-file."),
  used('client-key-file', 'string', '', 'Private key of that certificate.'),
  used('client-crl-file', 'string', '', 'Revocation lists for client certificates.'),
  used('client-cert-allowed-hostname', 'list', '', 'Host names, one of which a client certificate must have.'),
  used('trusted-ca-file', 'string', '', 'CA bundle that verifies client certificates.'),
  used('auto-tls', 'boolean', 'false', 'Make a certificate for the client port at the start.'),
  used('peer-cert-file', 'string', '', 'Certificate of the peer port.'),
  used('peer-key-file', 'string', '', 'Private key of that certificate.'),
  used('peer-client-cert-auth', 'boolean', 'false', 'Require certificates from other members.'),
  used('peer-client-cert-file', 'string', '', 'Certificate for calls to members; by default --peer-cert-file.'),
  used('peer-client-key-file', 'string', '', 'Private key of that certificate.'),
  used('peer-trusted-ca-file', 'string', '', 'CA bundle that verifies peer certificates.'),
  used('peer-cert-allowed-cn', 'list', '', "Common names, one of which a member's certificate must have."),
  used('peer-cert-allowed-hostname', 'list', '', "Host names, one of which a member's certificate must have."),
  used('peer-auto-tls', 'boolean', 'false', 'Make a certificate for the peer port at the start.'),
  used('self-signed-cert-validity', 'unsigned', '1', 'Years for which these certificates are valid.'),
  used('peer-crl-file', 'string', '', "Revocation lists for members' certificates."),
  used('strict-crl-check', 'boolean', 'false', 'Reject certificates whose revocation list is past its date.'),
  used('cipher-suites', 'list', '', 'Cipher suites of TLS 1.2; by default the secure ones.'),
  used('cors', 'list', '', "Origins whose pages may call over HTTP/1, besides its own; '*': all."),
  used('host-whitelist', 'list', '', "Host names that HTTP/1 requests may name; '*': all, also in browsers."),
  used('tls-min-version', 'string', 'TLS1.2', 'Lowest version of TLS: TLS1.2 or TLS1.3.'),
  used('tls-max-version', 'string', '', 'Highest version of TLS: TLS1.2 or TLS1.3.'),
];

const AUTH: readonly Flag[] = [
  used('auth-token', 'string', 'simple', "Kind of token, 'simple' or 'jwt', and its options."),
  used('bcrypt-cost', 'unsigned', '10', 'Cost of hashing passwords, from 4 to 31.'),
  used('auth-token-ttl', 'unsigned', '300', 'Seconds for which an unused simple token is valid.', 'seconds'),
];

const MONITORING: readonly Flag[] = [
  idle('enable-pprof', 'boolean', 'false', 'Serve profiles of the process.', 'use node --cpu-prof'),
  used('metrics', 'string', 'basic', "'extensive' also measures the duration of each method."),
  used('listen-metrics-urls', 'urls', '', 'Further addresses for /metrics and /health.'),
];

const CONSOLE: readonly Flag[] = [
  oneOf(
    used('console', 'string', 'true', "The page at /console/: 'true', 'read-only' or 'false'."),
    'true',
    'read-only',
    'false',
  ),
];

const LOGGING: readonly Flag[] = [
  used('logger', 'string', 'zap', "Logger: 'zap' (JSON or console lines)."),
  used('log-outputs', 'list', 'default', "Where the log goes: 'default', 'stderr', 'stdout', or files."),
  used('log-level', 'string', 'info', 'debug, info, warn, error, panic or fatal.'),
  used('log-format', 'string', 'json', 'json or console.'),
  used('enable-log-rotation', 'boolean', 'false', 'Begin a new log file when one is full.'),
  used(
    'log-rotation-config-json',
    'string',
    '{}',
    'maxsize (MB, 100), maxage (days), maxbackups, compress, localtime.',
    'json',
  ),
  used('warning-unary-request-duration', 'duration', '300ms', 'Log requests that take longer.'),
  used('audit-log', 'string', '', 'File that gets a JSON line for each change and each denied request.'),
  used('audit-log-reads', 'boolean', 'false', 'Write reads and watches to the audit log, too.'),
  used('audit-log-exclude-prefixes', 'list', '', 'Leave out requests whose keys all have one of these prefixes.'),
  used('audit-log-rotation-config-json', 'string', '{"maxbackups":10}', 'As --log-rotation-config-json.', 'json'),
];

const TRACING: readonly Flag[] = [
  idle('enable-distributed-tracing', 'boolean', 'false', 'Send traces.', 'no traces are made'),
  idle('distributed-tracing-address', 'string', 'localhost:4317', 'Where traces are collected.', 'no traces are made'),
  idle('distributed-tracing-service-name', 'string', 'etcd', 'Name of the service in traces.', 'no traces are made'),
  idle('distributed-tracing-instance-id', 'string', '', 'Name of this member in traces.', 'no traces are made'),
  idle('distributed-tracing-sampling-rate', 'integer', '0', 'Traces to send of each million.', 'no traces are made'),
];

const FEATURES: readonly Flag[] = [
  used('corrupt-check-time', 'duration', '0s', 'How often the leader compares the stores of all members; 0: never.'),
  idle(
    'compact-hash-check-time',
    'duration',
    '1m',
    'How often hashes of compactions are compared.',
    '--corrupt-check-time compares whole stores',
  ),
  used('compaction-batch-limit', 'integer', '1000', 'Revisions removed in one step of a compaction.'),
  used(
    'peer-skip-client-san-verification',
    'boolean',
    'false',
    'Accept members from addresses that their certificates do not name.',
  ),
  used(
    'watch-progress-notify-interval',
    'duration',
    '10m',
    'How often a watcher without events gets a progress notification.',
  ),
  used('warning-apply-duration', 'duration', '100ms', 'Warn of entries that take longer to apply.'),
  idle(
    'bootstrap-defrag-threshold-megabytes',
    'unsigned',
    '0',
    'Defragment at the start if that frees this many megabytes.',
    'the store does so by itself',
  ),
  used('max-learners', 'integer', '1', 'Most learners in the cluster.'),
  used('compaction-sleep-interval', 'duration', '0s', 'Pause between two steps of a compaction.'),
  idle(
    'downgrade-check-time',
    'duration',
    '5s',
    'How often the state of a downgrade is checked.',
    'it is known at once',
  ),
  used('snapshot-catchup-entries', 'unsigned', '5000', 'Entries kept for slow followers after a snapshot.'),
];

const UNSAFE: readonly Flag[] = [
  used('force-new-cluster', 'boolean', 'false', 'Make this member a cluster of one, with its data.'),
  used(
    'unsafe-no-fsync',
    'boolean',
    'false',
    'Do not wait for the disk. A power failure then loses acknowledged writes.',
  ),
];

/** Flags that are commands. */
const GENERAL: readonly Flag[] = [
  used('version', 'boolean', 'false', 'Say which version this is.'),
  used('config-file', 'string', '', 'Take the configuration from this file, and from nowhere else.'),
];

/** In the order of --help. */
export const SECTIONS: readonly Section[] = [
  { title: 'Member', flags: MEMBER },
  { title: 'Clustering', flags: CLUSTERING },
  { title: 'Automatic repair', flags: REPAIR },
  { title: 'Security', flags: SECURITY },
  { title: 'Auth', flags: AUTH },
  { title: 'Profiling and Monitoring', flags: MONITORING },
  { title: 'Console', flags: CONSOLE },
  { title: 'Logging', flags: LOGGING },
  { title: 'Distributed tracing', flags: TRACING },
  { title: 'Features', flags: FEATURES },
  { title: 'Unsafe feature', flags: UNSAFE },
];

const TODAY: readonly Flag[] = [...GENERAL, ...SECTIONS.flatMap(({ flags }) => flags)];

const MOVED: readonly Flag[] = TODAY.filter(({ name }) => ONCE_EXPERIMENTAL.includes(name)).map((flag) => ({
  ...flag,
  name: `experimental-${flag.name}`,
  successor: flag.name,
}));

export const FLAGS: ReadonlyMap<string, Flag> = new Map([...TODAY, ...MOVED, ...OLDER].map((one) => [one.name, one]));

/** Normalizes the spelling: 'dataDir', 'Data_Dir', '--data-dir' and 'ETCD_DATA_DIR' are 'datadir'. */
const plainName = (name: string): string =>
  name
    .toLowerCase()
    .replace(/^(?:\p{Pd}+|etcd_)/u, '')
    .replaceAll(/[_\p{Pd}]/gu, '');

const BY_PLAIN_NAME: ReadonlyMap<string, Flag> = new Map(Array.from(FLAGS, ([name, flag]) => [plainName(name), flag]));

/** The flag with this name, however it is written. */
export const flagCalled = (name: string): Flag | undefined => FLAGS.get(name) ?? BY_PLAIN_NAME.get(plainName(name));

/** The flag that an unknown name probably means. */
export const meantBy = (name: string): Flag | undefined =>
  flagCalled(name) ?? (name.length < 3 ? undefined : FLAGS.get(closest(name, FLAGS.keys()) ?? ''));

/** 'listen-client-urls' -> 'ETCD_LISTEN_CLIENT_URLS' */
export const variableOf = (name: string): string => `ETCD_${name.toUpperCase().replaceAll('-', '_')}`;
