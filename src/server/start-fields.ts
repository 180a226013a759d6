/**
 * The first line of a member's log: the program, the data directory, and the configuration. Most failed starts are due
 * to a flag with an unexpected value. The keys are etcd's.
 */

import { type LogFields, SERVER_VERSION } from '../base/index.ts';
import type { MemberUrl, Runtime } from '../config/index.ts';
import { quotaBytesOf, type ServerConfig } from '../config/index.ts';
import { memoryLimitsOf } from './memory-limits.ts';

const texts = (urls: readonly MemberUrl[]): string[] => urls.map(({ text }) => text);
const milliseconds = (count: number): string => `${count}ms`;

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
