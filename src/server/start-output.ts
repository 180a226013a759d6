/** What a member prints when it starts. */

import { type LogFields, SERVER_VERSION } from '../base/index.ts';
import { type MemberUrl, quotaBytesOf, type Runtime, type ServerConfig } from '../config/index.ts';
import { memoryLimitsOf } from './memory-limits.ts';

type WelcomeConfig = Pick<ServerConfig, 'console' | 'dataDirectory' | 'listenClientHttpUrls' | 'listenClientUrls'>;

/** Where etcdctl looks by itself. */
const DEFAULT_PORT = 2379;
const LOCAL = new Set(['localhost', '127.0.0.1']);
/** Servers listen there on all addresses. */
const ALL = new Set(['', '0.0.0.0', '::']);

/**
 * What a person at a terminal sees below the log when the server is ready: where the console is, and what to type.
 * Programs read the log, which has none of this.
 */
export function welcome({ console, dataDirectory, listenClientHttpUrls, listenClientUrls }: WelcomeConfig): string {
  const [web] = [...listenClientHttpUrls, ...listenClientUrls].filter(isTcp).map(reached);
  const client = listenClientUrls.map(reached)[0];
  const isDefault = client?.scheme === 'http' && client.port === DEFAULT_PORT && LOCAL.has(client.host);
  const etcdctl = isDefault ? 'etcdctl' : `etcdctl --endpoints=${client?.text}`;
  return [
    '',
    `watchraft is ready, with its data in ${dataDirectory}`,
    '',
    ...(console === 'off' || web === undefined ? [] : [`  in a browser   ${web.text}/console/`]),
    `  in a shell     ${etcdctl} watch --prefix /greeting/`,
    `                 ${etcdctl} put /greeting/en hello`,
    '  to stop        Ctrl-C',
    '',
    '',
  ].join('\n');
}

const isTcp = ({ scheme }: MemberUrl): boolean => scheme === 'http' || scheme === 'https';

/** As a client on this machine writes it. */
function reached(url: MemberUrl): MemberUrl {
  if (!isTcp(url) || !ALL.has(url.host)) return url;
  return { ...url, host: '127.0.0.1', text: `${url.scheme}://127.0.0.1:${url.port}` };
}

const texts = (urls: readonly MemberUrl[]): string[] => urls.map(({ text }) => text);
const milliseconds = (count: number): string => `${count}ms`;

/**
 * The first line of a member's log: the program, the data directory, and the configuration. Most failed starts are due
 * to a flag with an unexpected value. The keys are etcd's.
 */
export function startFields(config: ServerConfig, runtime: Runtime): LogFields {
  const members = config.initialCluster.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`));
  return {
    'etcd-version': SERVER_VERSION,
    'watchraft-version': runtime.version,
    'git-sha': runtime.commit ?? 'Not provided',
    'node-version': runtime.node,
    pid: process.pid,
    name: config.name,
    'data-dir': config.dataDirectory,
    ...(config.walDirectory === undefined ? {} : { 'wal-dir': config.walDirectory }),
    'listen-client-urls': texts(config.listenClientUrls),
    'advertise-client-urls': config.advertiseClientUrls,
    'listen-peer-urls': texts(config.listenPeerUrls),
    'initial-advertise-peer-urls': config.advertisePeerUrls,
    'listen-metrics-urls': texts(config.listenMetricsUrls),
    'initial-cluster': members.join(','),
    'initial-cluster-state': config.initialClusterState,
    'initial-cluster-token': config.clusterToken,
    'heartbeat-interval': milliseconds(config.heartbeatMs),
    'election-timeout': milliseconds(config.electionMs),
    'snapshot-count': config.snapshotEntries,
    'quota-backend-bytes': quotaBytesOf(config),
    'quota-memory-bytes': memoryLimitsOf(config).bytesMax,
    'quota-response-bytes': memoryLimitsOf(config).responseBytesMax,
    'auto-compaction': config.autoCompaction ?? 'off',
    'client-cert-auth': config.usesCertificates,
    'force-new-cluster': config.forceNewCluster,
    'unsafe-no-fsync': config.noFsync,
  };
}
