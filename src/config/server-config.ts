/** The configuration of a server: typed, checked, with every default filled in. */

import type { AutoCompactionMode, RepairSettings } from '../node/index.ts';
import type { LoggerOptions } from '../ops/index.ts';
import type { WireKind } from '../wire/index.ts';
import { type AuthConfig, authConfig, authNotes } from './auth-config.ts';
import { type DiscoveryConfig, discoveryConfig } from './discovery-config.ts';
import { ConfigError, type Note } from './flags/flag.ts';
import { durationOf, wholeNumber } from './flags/flag-value.ts';
import type { Settings } from './flags/settings.ts';
import { type MemberUrl, parseUrl, partsOf, ValueError } from './flags/url.ts';
import { type AuditConfig, auditConfig, logConfig } from './log-config.ts';
import { checkTls, type TlsConfig, tlsConfig, tlsNotes } from './tls-config.ts';

export interface ServerConfig {
  readonly name: string;
  readonly dataDirectory: string;
  /** Undefined if the log is in the data directory. */
  readonly walDirectory: string | undefined;
  readonly noFsync: boolean;
  readonly snapshotEntries: number;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly listenClientUrls: readonly MemberUrl[];
  readonly advertiseClientUrls: readonly string[];
  readonly listenPeerUrls: readonly MemberUrl[];
  readonly advertisePeerUrls: readonly string[];
  /** Whether --initial-advertise-peer-urls was given. Without it, a member that has data stays at its addresses. */
  readonly namesPeerUrls: boolean;
  readonly initialCluster: readonly InitialMember[];
  readonly initialClusterState: 'new' | 'existing';
  readonly clusterToken: string;
  /** How the first members are found if they are not listed. initialCluster then has only this one. */
  readonly discovery: DiscoveryConfig | undefined;
  readonly fastForward: boolean;
  readonly forceNewCluster: boolean;
  readonly strictReconfigCheck: boolean;
  readonly learnersMax: number;
  readonly repair: RepairSettings;
  readonly catchUpEntries: number;
  /** 0: etcd's 2 GiB. Negative: no quota. */
  readonly quotaBytes: number;
  /** 0: what fits into memory. Less: no quota. */
  readonly memoryQuotaBytes: number;
  /** 0 for each: derived from the memory. */
  readonly responseQuotaBytes: number;
  readonly cacheBytes: number;
  readonly txnOperationsMax: number;
  readonly requestBytesMax: number;
  readonly streamsMax: number;
  readonly wire: WireKind;
  readonly keepalive: KeepaliveConfig;
  readonly autoCompaction: AutoCompactionMode | undefined;
  /** 0: never. */
  readonly corruptCheckMs: number;
  readonly compactionBatchRevisionsMax: number;
  readonly compactionPauseMs: number;
  readonly watchProgressMs: number;
  readonly applyWarningMs: number;
  readonly requestWarningMs: number;
  readonly metricsExtensive: boolean;
  readonly listenMetricsUrls: readonly MemberUrl[];
  /** Addresses for HTTP, if it is not served with gRPC. */
  readonly listenClientHttpUrls: readonly MemberUrl[];
  readonly reusePort: boolean;
  /** JSON over HTTP. */
  readonly servesGateway: boolean;
  /** Hosts that HTTP requests may name, and origins whose pages may call this server; '*' for all. */
  readonly httpHosts: readonly string[];
  readonly httpOrigins: readonly string[];
  /** Names that this server goes by; '*' for all. Without the lists above, browsers may use these and no others. */
  readonly hostNames: ReadonlySet<string>;
  readonly tls: TlsConfig;
  readonly auth: AuthConfig;
  /** The name in a client's certificate is its user. */
  readonly usesCertificates: boolean;
  readonly console: ConsoleMode;
  readonly log: LoggerOptions;
  /** Undefined without --audit-log. */
  readonly audit: AuditConfig | undefined;
}

export interface InitialMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
}

interface KeepaliveConfig {
  /** The shortest time between a client's pings. */
  readonly clientMinMs: number;
  /** 0: never. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

const ELECTION_MS_MAX = 50_000;
const HEARTBEATS_PER_ELECTION_MIN = 5;
/** The meaning of 0, as in etcd. */
const SNAPSHOT_ENTRIES_DEFAULT = 10_000;
const COMPACTION_BATCH_DEFAULT = 1000;
const WATCH_PROGRESS_MS_DEFAULT = 600_000;
const REQUEST_WARNING_MS_DEFAULT = 300;
/** The meaning of 0 for --max-concurrent-streams, as in etcd. */
const STREAMS_UNLIMITED = 2 ** 32 - 1;
/** etcd's default for --quota-backend-bytes=0. */
const QUOTA_BYTES_DEFAULT = 2 * 1024 * 1024 * 1024;
const PING_INTERVAL_MS_MIN = 1000;
const WATCH_PROGRESS_MS_MIN = 100;
const REQUEST_BYTES_RECOMMENDED = 10 * 1024 * 1024;
/** Members send each other up to 64 MiB in one message. A larger entry would stop the log of the cluster for good. */
const REQUEST_BYTES_MAX = 63 * 1024 * 1024;

/** Throws ConfigError if the settings contradict each other. */
export function configOf(settings: Settings): { config: ServerConfig; notes: Note[] } {
  const name = settings.text('name');
  const tls = tlsConfig(settings);
  const config: ServerConfig = {
    name,
    dataDirectory: settings.text('data-dir') || `${name}.etcd`,
    walDirectory: settings.text('wal-dir') || undefined,
    noFsync: settings.boolean('unsafe-no-fsync'),
    snapshotEntries: settings.number('snapshot-count') || SNAPSHOT_ENTRIES_DEFAULT,
    ...raftTimes(settings),
    ...addresses(settings, tls),
    tls,
    ...cluster(settings),
    forceNewCluster: settings.boolean('force-new-cluster'),
    fastForward: settings.boolean('initial-election-tick-advance'),
    strictReconfigCheck: settings.boolean('strict-reconfig-check'),
    learnersMax: settings.number('max-learners'),
    repair: repairConfig(settings),
    catchUpEntries: settings.number('snapshot-catchup-entries'),
    quotaBytes: settings.number('quota-backend-bytes'),
    memoryQuotaBytes: settings.number('quota-memory-bytes'),
    responseQuotaBytes: settings.number('quota-response-bytes'),
    cacheBytes: settings.number('backend-cache-bytes'),
    txnOperationsMax: atLeast(settings, 'max-txn-ops', 1),
    requestBytesMax: Math.min(atLeast(settings, 'max-request-bytes', 1), REQUEST_BYTES_MAX),
    streamsMax: settings.number('max-concurrent-streams') || STREAMS_UNLIMITED,
    wire: settings.text('wire') === 'grpc-js' ? 'grpc-js' : 'native',
    keepalive: {
      clientMinMs: settings.number('grpc-keepalive-min-time'),
      ...pings(settings.number('grpc-keepalive-interval'), settings.number('grpc-keepalive-timeout')),
    },
    autoCompaction: autoCompaction(settings),
    corruptCheckMs: Math.max(0, settings.number('corrupt-check-time')),
    compactionBatchRevisionsMax: atLeast(settings, 'compaction-batch-limit', 0) || COMPACTION_BATCH_DEFAULT,
    compactionPauseMs: Math.max(0, settings.number('compaction-sleep-interval')),
    watchProgressMs: progressInterval(settings.number('watch-progress-notify-interval')),
    applyWarningMs: settings.number('warning-apply-duration'),
    requestWarningMs: settings.number('warning-unary-request-duration') || REQUEST_WARNING_MS_DEFAULT,
    metricsExtensive: settings.text('metrics').toLowerCase() === 'extensive',
    reusePort: settings.boolean('socket-reuse-port'),
    servesGateway: settings.boolean('enable-grpc-gateway'),
    httpHosts: settings.names('host-whitelist'),
    httpOrigins: settings.names('cors'),
    hostNames: hostNames(settings),
    auth: authConfig(settings),
    usesCertificates: settings.boolean('client-cert-auth'),
    console: consoleMode(settings),
    log: logConfig(settings),
    audit: auditConfig(settings),
  };
  return { config, notes: notesOn(settings, config) };
}

/**
 * At most once a second, as in Go's gRPC. A file that says 30 and means seconds would otherwise flood every client,
 * because the unit is nanoseconds. Without a time limit for the response there are no pings, because nothing would
 * follow from one.
 */
function pings(intervalMs: number, timeoutMs: number): Pick<KeepaliveConfig, 'intervalMs' | 'timeoutMs'> {
  if (intervalMs <= 0 || timeoutMs <= 0) return { intervalMs: 0, timeoutMs: 0 };
  return { intervalMs: Math.max(intervalMs, PING_INTERVAL_MS_MIN), timeoutMs };
}

const progressInterval = (ms: number): number =>
  ms <= 0 ? WATCH_PROGRESS_MS_DEFAULT : Math.max(ms, WATCH_PROGRESS_MS_MIN);

function atLeast(settings: Settings, name: string, least: number): number {
  const value = settings.number(name);
  if (value < least) throw new ConfigError(`--${name} must be at least ${least} (set to ${value})`);
  return value;
}

function raftTimes(settings: Settings): Pick<ServerConfig, 'heartbeatMs' | 'electionMs'> {
  const heartbeatMs = settings.number('heartbeat-interval');
  const electionMs = settings.number('election-timeout');
  if (heartbeatMs === 0) throw new ConfigError('--heartbeat-interval must be >0 (set to 0ms)');
  if (electionMs === 0) throw new ConfigError('--election-timeout must be >0 (set to 0ms)');
  if (HEARTBEATS_PER_ELECTION_MIN * heartbeatMs > electionMs) {
    throw new ConfigError(
      `--election-timeout[${electionMs}ms] should be at least as ${HEARTBEATS_PER_ELECTION_MIN} times as ` +
        `--heartbeat-interval[${heartbeatMs}ms]`,
    );
  }
  if (electionMs > ELECTION_MS_MAX) {
    throw new ConfigError(
      `--election-timeout[${electionMs}ms] is too long, and should be set less than ${ELECTION_MS_MAX}ms`,
    );
  }
  return { heartbeatMs, electionMs };
}

type Addresses = Pick<
  ServerConfig,
  | 'listenClientUrls'
  | 'listenClientHttpUrls'
  | 'advertiseClientUrls'
  | 'listenPeerUrls'
  | 'advertisePeerUrls'
  | 'namesPeerUrls'
  | 'listenMetricsUrls'
>;

function addresses(settings: Settings, tls: TlsConfig): Addresses {
  const listen = (name: string): readonly MemberUrl[] => {
    const urls = settings.urls(name);
    for (const url of urls) {
      checkListenUrl(url);
      checkTls(name, url, name === 'listen-peer-urls' ? tls.peer : tls.client);
    }
    return urls;
  };
  const advertise = (name: string): readonly string[] => {
    const urls = settings.urls(name);
    const empty = urls.find(({ host }) => host === '');
    if (empty !== undefined) throw new ConfigError(`unexpected empty host (${empty.text})`);
    return urls.map(({ text }) => text);
  };
  const all: Addresses = {
    listenPeerUrls: listen('listen-peer-urls'),
    listenClientUrls: listen('listen-client-urls'),
    listenClientHttpUrls: listen('listen-client-http-urls'),
    listenMetricsUrls: listen('listen-metrics-urls'),
    advertisePeerUrls: advertise('initial-advertise-peer-urls'),
    namesPeerUrls: settings.isSet('initial-advertise-peer-urls'),
    advertiseClientUrls: advertise('advertise-client-urls'),
  };
  // A member that listens elsewhere cannot be reached at the default address. etcd does not check this in a file.
  const source = settings.source('listen-client-urls');
  if (source !== undefined && source !== 'file' && !settings.isSet('advertise-client-urls')) {
    throw new ConfigError('--advertise-client-urls is required when --listen-client-urls is set explicitly');
  }
  return all;
}

function checkListenUrl({ text, scheme, host }: MemberUrl): void {
  if (scheme !== 'http' && scheme !== 'https') return;
  const isAddress = host === 'localhost' || /^\d+\.\d+\.\d+\.\d+$/.test(host) || host.includes(':');
  if (!isAddress) throw new ConfigError(`expected IP in URL for binding (${text}): 0.0.0.0 stands for all addresses`);
}

type ClusterConfig = Pick<ServerConfig, 'initialCluster' | 'initialClusterState' | 'clusterToken' | 'discovery'>;

function cluster(settings: Settings): ClusterConfig {
  const given = ['initial-cluster', 'discovery-srv'].filter(
    (name) => settings.isSet(name) && settings.text(name) !== '',
  );
  if (settings.list('discovery-endpoints').length > 0) given.push('discovery-endpoints');
  if (given.length > 1) {
    throw new ConfigError(
      'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"',
    );
  }
  const discovery = discoveryConfig(settings);
  const own = settings.urls('initial-advertise-peer-urls').map(({ text }) => text);
  const text = settings.text('initial-cluster');
  return {
    initialCluster: text === '' ? [{ name: settings.text('name'), peerUrls: own }] : parseInitialCluster(text),
    initialClusterState: settings.text('initial-cluster-state') === 'existing' ? 'existing' : 'new',
    // As in etcd, the ids of members that register under a token depend on it.
    clusterToken: discovery?.kind === 'cluster' ? discovery.token : settings.text('initial-cluster-token'),
    discovery,
  };
}

/** 'a=http://h:1,b=http://i:1,a=http://h:2' names two members, a with two URLs. Throws ConfigError. */
export function parseInitialCluster(text: string): InitialMember[] {
  const urls = new Map<string, string[]>();
  for (const part of partsOf(text)) {
    const [name = '', ...rest] = part.split('=').map((side) => side.trim());
    if (rest.length === 0) {
      throw new ConfigError(`error setting up initial cluster: name=url is wanted for each member, not '${name}'`);
    }
    try {
      const url = parseUrl(rest.join('='));
      urls.set(name, [...(urls.get(name) ?? []), url.text]);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      throw new ConfigError(`error setting up initial cluster: ${error.message}`, { cause: error });
    }
  }
  return Array.from(urls, ([name, peerUrls]) => ({ name, peerUrls: peerUrls.sort() }));
}

function autoCompaction(settings: Settings): AutoCompactionMode | undefined {
  const mode = settings.text('auto-compaction-mode').toLowerCase() || 'periodic';
  const retention = settings.text('auto-compaction-retention') || '0';
  if (mode !== 'periodic' && mode !== 'revision') throw new ConfigError(`unknown auto-compaction-mode "${mode}"`);
  const count = /^\d+$/.test(retention) ? Number(retention) : undefined;
  if (mode === 'revision') {
    if (count === undefined)
      throw new ConfigError(
        `error parsing CompactionRetention: invalid revision "${retention}": a number of revisions is wanted`,
      );
    return count === 0 ? undefined : { mode, keepRevisions: count };
  }
  const retentionMs = count === undefined ? durationOf(retention) : count * 3_600_000;
  if (retentionMs === undefined || retentionMs < 0) {
    throw new ConfigError(
      `error parsing CompactionRetention: time: invalid duration "${retention}": hours or a duration such as 24h is wanted`,
    );
  }
  return retentionMs === 0 ? undefined : { mode, retentionMs };
}

function notesOn(settings: Settings, config: ServerConfig): Note[] {
  const notes: Note[] = [...tlsNotes(settings, config.tls), ...authNotes(settings)];
  const metrics = settings.text('metrics').toLowerCase();
  if (metrics !== 'basic' && metrics !== 'extensive') {
    notes.push({ level: 'warn', message: '--metrics is basic or extensive; taken as basic', fields: { metrics } });
  }
  // A shell replaces them at the beginning of a word only, or not within quotes. Files have no shell.
  const [unreplaced] = /^~(?=\/)|\$\w+|\$\{\w+\}/.exec(config.dataDirectory) ?? [];
  if (unreplaced !== undefined) {
    const message = `the data are in a directory with the name '${unreplaced}': write --data-dir with the whole path`;
    notes.push({ level: 'warn', message, fields: { 'data-dir': config.dataDirectory } });
  }
  const requestBytes = settings.number('max-request-bytes');
  if (requestBytes > config.requestBytesMax) {
    const message = `--max-request-bytes is more than members can send each other; taken as ${config.requestBytesMax}`;
    notes.push({ level: 'warn', message, fields: { 'max-request-bytes': requestBytes } });
  } else if (requestBytes > REQUEST_BYTES_RECOMMENDED) {
    notes.push({
      level: 'warn',
      message: 'exceeded recommended request limit',
      fields: { 'max-request-bytes': requestBytes, 'recommended-request-bytes': REQUEST_BYTES_RECOMMENDED },
    });
  }
  return notes;
}

/** The largest size of the store; 0: no limit. */
export function quotaBytesOf({ quotaBytes }: ServerConfig): number {
  if (quotaBytes < 0) return 0;
  return quotaBytes === 0 ? QUOTA_BYTES_DEFAULT : quotaBytes;
}

/**
 * Why a new member cannot start with this configuration; undefined if it can. Only for a member without data: one with
 * data ignores the initial flags.
 */
export function bootstrapProblem(config: ServerConfig): string | undefined {
  const own = config.initialCluster.find(({ name }) => name === config.name);
  if (own === undefined) {
    const names = [...new Set(config.initialCluster.map(({ name }) => name))].join(', ');
    return `couldn't find local name "${config.name}" in the initial cluster configuration: --name must be one of ${names}`;
  }
  const all = config.initialCluster.flatMap(({ peerUrls }) => peerUrls);
  const text = config.initialCluster.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`)).join(',');
  if (new Set(all).size < all.length) return `initial cluster ${text} has duplicate url`;
  const advertised = [...config.advertisePeerUrls].map(resolved).sort().join(',');
  if (own.peerUrls.map(resolved).sort().join(',') === advertised) return undefined;
  const flag = own.peerUrls.map((url) => `${own.name}=${url}`).join(',');
  const given = config.advertisePeerUrls.join(',');
  const remedy = `Both must have the same URLs, such as --initial-advertise-peer-urls=${own.peerUrls.join(',')}`;
  return `--initial-cluster has ${flag} but missing from --initial-advertise-peer-urls=${given}. ${remedy}`;
}

/** `localhost` is the only name that every host resolves alike. */
const resolved = (url: string): string => url.replace('://localhost:', '://127.0.0.1:');

type ConsoleMode = 'full' | 'read-only' | 'off';

const CONSOLE_MODES: Readonly<Record<string, ConsoleMode>> = { false: 'off', 'read-only': 'read-only' };

const consoleMode = (settings: Settings): ConsoleMode => CONSOLE_MODES[settings.text('console')] ?? 'full';

/** Names under which browsers may know this member, in lower case; '*' is any. */
function hostNames(settings: Settings): ReadonlySet<string> {
  const advertised = settings.urls('advertise-client-urls').map(({ host }) => host);
  return new Set([...settings.names('host-whitelist'), ...advertised].map((host) => host.toLowerCase()));
}

function repairConfig(settings: Settings): RepairSettings {
  return {
    rejoin: settings.boolean('auto-rejoin'),
    promoteLearners: settings.boolean('auto-promote-learners'),
    recoverSpace: settings.boolean('auto-recover-space'),
    minHistory: minHistoryOf(settings.text('auto-recover-space-min-history') || '0'),
  };
}

function minHistoryOf(text: string): RepairSettings['minHistory'] {
  const revisions = /^\d+$/.test(text) ? Number(text) : wholeNumber(text);
  if (revisions !== undefined) return { revisions };
  const ms = durationOf(text);
  if (ms === undefined || ms < 0) {
    throw new ConfigError(
      `invalid --auto-recover-space-min-history "${text}": a number of revisions or a duration such as 10m is wanted`,
    );
  }
  return ms === 0 ? { revisions: 0 } : { ms };
}
