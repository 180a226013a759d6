/**
 * Wires up a member, runs it, and shuts it down.
 *
 *     boot the node -> serve clients -> a signal, or a fatal error -> stop serving -> stop the node
 */

import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Clock, type Logger, SeededPrng } from '../base/index.ts';
import { RealClock } from '../clock/index.ts';
import { type Environment, quotaBytesOf, type ServerConfig } from '../config/index.ts';
import {
  type BootedNode,
  type BootOptions,
  boot,
  type DiskFailure,
  type Node,
  type NodeSettings,
  runWithRejoin,
  type Start,
} from '../node/index.ts';
import { type AuditFile, notifyReady, openGofail } from '../ops/index.ts';
import { candidateMethods, fetchMembers } from '../peer/index.ts';
import { type DataDirectoryOptions, LevelDatabases, NodeDisk, openDataDirectory } from '../storage/index.ts';
import { DataVolume } from './bootstrap/data-volume.ts';
import { discovered } from './bootstrap/discovery.ts';
import {
  assignedCluster,
  describedCluster,
  type NewCluster,
  newCluster,
  type PeerAccess,
  rejoinedCluster,
  urlsOfOthers,
} from './bootstrap/new-cluster.ts';
import { startRebuilding } from './bootstrap/store-from-peers.ts';
import { memoryLimitsOf } from './memory-limits.ts';
import { type MemberMetrics, memberMetrics, metricsOf } from './metrics/member-metrics.ts';
import { type Monitoring, serveMonitoring } from './metrics/monitoring.ts';
import { auditMetrics, openAuditFile } from './ports/client-activity.ts';
import { type ClientServicesOptions, serveClients } from './ports/client-services.ts';
import { jwtTokens } from './ports/jwt-keys.ts';
import { memberTls } from './ports/member-tls.ts';
import { listenForPeers, openPeerPort } from './ports/peer-port.ts';
import { ShutdownReason } from './shutdown-reason.ts';

/** How long calls in flight may take when the member is stopped. */
const GRACE_MS = 1000;

/** A joining member retries after this time if no peer responds. */
const JOIN_RETRY_MS = 1000;

/**
 * The ids of proposals begin at a random number below this, so that entries of an earlier run match none of this one.
 */
const FIRST_PROPOSAL_ID_MAX = 2 ** 47;

/** The surroundings of a server: a process of its own, or a program that embeds it. */
export interface Host {
  readonly logger: Logger;
  /** The variables that set failpoints are read from here. */
  readonly env: Environment;
  readonly ending: ShutdownReason;
  /** Called when the member runs, before it has found a leader. */
  readonly booted?: (node: Node) => void;
  readonly serving: () => unknown;
  /** Whether a leader hands over to another member first. True if not given; false if all members stop. */
  readonly handsOver?: boolean;
  /** Whether the process continues without the server. Then a start that is cut short is closed as well. */
  readonly outlivesServer?: boolean;
}

/** Runs a server that has the process to itself. `greet` is called when clients are served. */
export async function startServer(
  config: ServerConfig,
  logger: Logger,
  env: Environment,
  greet: () => void,
): Promise<void> {
  const serving = (): Promise<void> => {
    greet();
    return notifyReady(env, logger);
  };
  await runServer(config, { logger, env, ending: new ShutdownReason(logger), serving });
}

/**
 * Resolves when the server has stopped. Rejects if it cannot start or continue. Everything is closed then, except after
 * a start that a signal has interrupted: the process ends, and leaves the data as after a crash.
 */
export async function runServer(given: ServerConfig, host: Host): Promise<void> {
  const { logger, env, ending } = host;
  const { failpoints, ...gofail } = await openGofail(env, logger);
  let auditFile: AuditFile | undefined;
  try {
    const clock = new RealClock();
    const config = await ending.unless(completed(given, clock, logger));
    if (config === undefined) return;
    const tls = await memberTls({ config, clock, logger });
    auditFile = await openAuditFile(config, clock, logger);
    const parts = { config, clock, logger, tls, jwt: await jwtTokens(config, clock), failpoints, auditFile };
    // A member that knows no others has nobody to rejoin.
    if (config.repair.rejoin && !config.forceNewCluster && urlsOfOthers(config).length > 0) {
      await runRejoining(parts, host);
    } else {
      await runMember(clusterOf(config, { ...tls, logger, pause: () => pause(ending) }), parts, host);
    }
  } finally {
    ending.close();
    gofail.close();
    await auditFile?.close();
  }
  logger.info('the member has stopped');
}

/** What outlives a rejoin. */
type ServerParts = Omit<ClientServicesOptions, 'node' | 'reports' | 'metrics'>;

/** Runs the member again, under a new id, whenever it turns out to have lost its data. */
function runRejoining(parts: ServerParts, host: Host): Promise<void> {
  const { config, clock, logger, tls } = parts;
  let isStopping = false;
  let current: ShutdownReason | undefined;
  void host.ending.begun.then(() => {
    isStopping = true;
    host.ending.close();
    current?.end();
  });
  const clusterFor = async (start: Start): Promise<NewCluster> => {
    if (start.kind === 'join') return assignedCluster(config, start);
    return start.kind === 'bootstrap' ? describedCluster(config) : await rejoinedCluster(config, tls.openChannel);
  };
  return runWithRejoin({
    clock,
    logger,
    name: config.name,
    peerUrls: config.advertisePeerUrls,
    initial: config.initialCluster.filter(({ name }) => name !== config.name).map(({ peerUrls }) => peerUrls),
    mayBootstrap: config.initialClusterState === 'new',
    volume: new DataVolume(config),
    request: (urls, request) => fetchMembers(urls, tls.openChannel, request),
    listen: (response) => listenForPeers(candidateMethods(response), parts),
    run: async (start) => {
      if (isStopping) return;
      // An error ends only this run. The server ends if a rejoin cannot repair it.
      current = new ShutdownReason(logger, []);
      await runMember(clusterFor(start), parts, { ...host, ending: current });
    },
    isStopping: () => isStopping,
  });
}

/** Runs the member under one id. */
async function runMember(finding: Promise<NewCluster>, server: ServerParts, host: Host): Promise<void> {
  const { config, clock, logger, tls } = server;
  const { ending } = host;
  let metrics: MemberMetrics | undefined;
  let booting: Promise<BootedNode> | undefined;
  let booted: BootedNode | undefined;
  let monitoring: Monitoring | undefined;
  let closesAll = host.outlivesServer === true;
  try {
    const cluster = await ending.unless(finding);
    if (cluster === undefined) return;
    const { identity } = cluster;
    const { metricsExtensive: extensive, requestWarningMs: warningMs } = config;
    const more = auditMetrics(server.auditFile);
    metrics = memberMetrics({ clock, logger, identity, extensive, warningMs, fileEnds: tls.ends, more });
    const parts = { ...server, metrics };
    booting = bootMember({ ...parts, cluster, ending });
    booted = await ending.unless(booting);
    if (booted === undefined) return;
    const { node, reports } = booted;
    host.booted?.(node);
    metrics.watch(metricsOf(booted));
    monitoring = await serveMonitoring({ ...parts, node });
    const isReady = await ending.unless(booted.ready.then(() => true));
    if (isReady === true) await serveUntil(host, { ...parts, node, reports });
  } catch (error) {
    // A rejoin may follow in this process.
    closesAll = true;
    throw error;
  } finally {
    ending.close();
    await monitoring?.close(GRACE_MS);
    metrics?.close();
    // If the boot fails, its error is the one being thrown, or the shutdown began first.
    if (closesAll) booted ??= await booting?.catch(() => undefined);
    await booted?.stop({ handsOver: host.handsOver ?? true });
  }
}

interface MemberParts extends Omit<ClientServicesOptions, 'node' | 'reports'> {
  readonly cluster: NewCluster;
  readonly ending: ShutdownReason;
}

/**
 * Opens the data and the peer port. If the store is corrupt, fetches another member's, without a time limit.
 */
function bootMember(parts: MemberParts): Promise<BootedNode> {
  const { config, clock, logger, tls, metrics, failpoints, cluster, ending } = parts;
  const { identity } = cluster;
  const options: BootOptions = {
    ...cluster,
    settings: nodeSettings(config),
    clock,
    logger,
    observer: metrics.nodeObserver,
    open: (listener) => openDataDirectory(dataOptions(parts, listener)),
    firstProposalId: randomInt(1, FIRST_PROPOSAL_ID_MAX),
    network: (end) => openPeerPort({ ...parts, observer: metrics.metrics.peers, urls: identity.peerUrls, end }),
    fastForward: config.fastForward,
    forceNewCluster: config.forceNewCluster,
    tickMs: config.heartbeatMs,
    electionTicks: Math.floor(config.electionMs / config.heartbeatMs),
    catchUpEntries: config.catchUpEntries,
    catchUpBytesMax: memoryLimitsOf(config).catchUpBytesMax,
    prng: new SeededPrng(randomInt(2 ** 47)),
    fatal: (error) => ending.fail(error),
    failpoints,
  };
  const data = dataOptions(parts, NO_LISTENER);
  return startRebuilding(() => boot(options), { ...parts, openChannel: tls.openChannel, data });
}

/** Serves clients until the server ends. Rejects with the error that ends it, if there is one. */
async function serveUntil({ ending, serving, handsOver = true }: Host, options: ClientServicesOptions): Promise<void> {
  const { config, logger, metrics, node } = options;
  const clients = await serveClients(options);
  metrics.metrics.watchLoop();
  logger.info('ready to serve client requests', {
    'member-id': node.memberId,
    'cluster-id': node.clusterId,
    'listen-client-urls': config.listenClientUrls.map(({ text }) => text),
  });
  // Not awaited: the service manager may be slow to accept the notification, and that must not delay a shutdown.
  void serving();
  const failure = await ending.begun;
  // Before clients are disconnected: while there is no leader, other members reject clients that require one, such as
  // Kubernetes' watches.
  if (failure === undefined && handsOver) await node.changes.handOver();
  await clients.close(GRACE_MS);
  if (failure !== undefined) throw failure;
}

/** Adds the members that discovery finds. A member with a log knows them already. */
async function completed(config: ServerConfig, clock: Clock, logger: Logger): Promise<ServerConfig> {
  return (await new DataVolume(config).hasLog()) ? config : await discovered(config, { clock, logger });
}

/** A member with a log ignores the flags for a new cluster, except its name. */
async function clusterOf(config: ServerConfig, access: PeerAccess): Promise<NewCluster> {
  if (await new DataVolume(config).hasLog()) return await rejoinedCluster(config, access.openChannel);
  if (config.forceNewCluster && config.initialCluster.length > 1) {
    throw new Error(
      `--force-new-cluster goes on with the data of one member, and there is none in ${config.dataDirectory}: give --data-dir the data of the member ` +
        'that is to go on, or leave the flag out',
    );
  }
  return await newCluster(config, access);
}

async function pause(ending: ShutdownReason): Promise<void> {
  if ((await ending.unless(sleep(JOIN_RETRY_MS, true))) === undefined) throw new Error('the server ends');
}

function nodeSettings(config: ServerConfig): NodeSettings {
  return {
    quotaBytes: quotaBytesOf(config),
    memory: memoryLimitsOf(config),
    // The longest time that etcd's clients expect: five seconds and two elections.
    proposalTimeoutMs: 5000 + 2 * config.electionMs,
    checkpointEntries: config.snapshotEntries,
    compactionBatchKeysMax: config.compactionBatchRevisionsMax,
    compactionPauseMs: config.compactionPauseMs,
    applyWarningMs: config.applyWarningMs,
    autoCompaction: config.autoCompaction,
    corruptCheckMs: config.corruptCheckMs,
    learnersMax: config.learnersMax,
    repair: config.repair,
    strictReconfigCheck: config.strictReconfigCheck,
    transferMs: config.electionMs,
    authTokenTtlMs: config.auth.tokenTtlMs,
  };
}

function dataOptions(parts: MemberParts, listener: DiskFailure): DataDirectoryOptions {
  const { config, clock, logger, metrics, failpoints } = parts;
  const { identity } = parts.cluster;
  return {
    disk: new NodeDisk({ syncs: !config.noFsync }),
    path: config.dataDirectory,
    walPath: config.walDirectory,
    metadata: { nodeId: identity.memberId, clusterId: identity.clusterId },
    wal: {
      ...metrics.walObserver,
      clock,
      onSpaceChange: (isShort) => listener.spaceChanged('write-ahead log', isShort),
      failpoints,
    },
    tables: new LevelDatabases((rest) => {
      logger.warn('cut the end off a log of the store; the write-ahead log has what is missing', { ...rest });
    }),
    backend: {
      ...metrics.backendObserver,
      cacheBytes: memoryLimitsOf(config).cacheBytes,
      onFailure: (error) => listener.storeFailed(error),
      onSpaceChange: (isFull) => listener.spaceChanged('store', isFull),
      clock,
      failpoints,
    },
  };
}

/** Before there is a node, problems of the disk are reported by rejections. */
const NO_LISTENER: DiskFailure = { storeFailed: () => undefined, spaceChanged: () => undefined };
