/** Builds a replica from its configuration, runs it, and stops it. */

import { randomBytes, randomInt } from 'node:crypto';
import type { Clock, Logger } from '../base/index.ts';
import { RealClock } from '../clock/index.ts';
import type { ReplicaConfig } from '../config/index.ts';
import type { AuditFile } from '../ops/index.ts';
import { LogThrottle } from '../peer/index.ts';
import {
  CopiedKeys,
  OtherHistoryError,
  Replica,
  replicaConsoleCalls,
  replicaMethods,
  type Upstream,
} from '../replica/index.ts';
import { callsAsMethods, ServingState, TokenUsers } from '../rpc/index.ts';
import { LevelDatabases, NodeDisk } from '../storage/index.ts';
import { memoryLimitsOf } from './memory-limits.ts';
import { type MemberMetrics, memberMetrics } from './metrics/member-metrics.ts';
import { serveMonitoring } from './metrics/monitoring.ts';
import { metricsSource, replicaMetrics } from './metrics/replica-metrics.ts';
import { openUpstream } from './open-upstream.ts';
import { auditMetrics, clientActivity, openAuditFile } from './ports/client-activity.ts';
import { openClientPort, siteOf } from './ports/client-port.ts';
import { type MemberTls, memberTls } from './ports/member-tls.ts';
import { ShutdownReason } from './shutdown-reason.ts';

/** How long calls in flight may take when the replica is stopped. */
const GRACE_MS = 1000;

/** Resolves when the replica has stopped. Rejects if it cannot start or continue. */
export async function startReplica(config: ReplicaConfig, logger: Logger): Promise<void> {
  const discarded = { copies: 0 };
  for (let restarts = false; ; restarts = true) {
    try {
      await runReplica(config, logger, restarts, discarded);
      logger.info('the replica has stopped');
      return;
    } catch (error) {
      if (!(error instanceof OtherHistoryError)) throw error;
      discarded.copies++;
      // Its clients are disconnected and reconnect, like those of a member that was restored.
      logger.warn('the upstream has another history than before; restarting with a new copy', { error });
    }
  }
}

async function runReplica(
  config: ReplicaConfig,
  logger: Logger,
  restarts: boolean,
  discarded: { copies: number },
): Promise<void> {
  const { server } = config;
  const clock = new RealClock();
  const logThrottle = new LogThrottle(clock);
  const auditFile = await openAuditFile(server, clock, logger);
  const ending = new ShutdownReason(logger);
  const fatal = (error: Error): void => ending.fail(error);
  const memberId = randomBytes(8).readBigUInt64BE();
  let replica: Replica | undefined;
  let tls: MemberTls | undefined;
  const metrics = memberMetrics({
    clock,
    logger,
    identity: { memberId },
    extensive: server.metricsExtensive,
    warningMs: server.requestWarningMs,
    more: [
      ...(replicaMetrics(
        () => replica,
        () => discarded.copies,
      ) ?? []),
      ...auditMetrics(auditFile),
    ],
    fileEnds: () => tls?.ends() ?? [],
  });
  let upstream: Upstream | undefined;
  try {
    tls = await memberTls({ config: server, clock, logger });
    upstream = openUpstream({ config, clock, logger, logThrottle, fatal });
    const { cacheBytes, responseBytesMax } = memoryLimitsOf(server);
    const starting = Replica.start({
      upstream,
      clock,
      logger,
      logThrottle,
      disk: new NodeDisk(),
      tables: new LevelDatabases(),
      path: server.dataDirectory,
      backend: { ...metrics.backendObserver, cacheBytes, clock, onFailure: fatal },
      responseBytesMax,
      keys: new CopiedKeys(config.prefixes),
      copiesHistory: config.copiesHistory,
      attributes: config.attributes,
      memberId,
      restarts,
      discarded: () => void discarded.copies++,
      fatal,
    });
    replica = await Promise.race([starting, ending.begun.then(() => undefined)]);
    const isReady = await Promise.race([replica?.untilReady().then(() => true), ending.begun.then(() => false)]);
    if (replica !== undefined && isReady === true)
      await serve({ config, clock, logger, tls, metrics, upstream, replica, ending, auditFile });
    const failure = await ending.begun;
    if (failure !== undefined) throw failure;
  } finally {
    ending.close();
    upstream?.link.close();
    metrics.close();
    await auditFile?.close();
    await replica?.stop();
  }
}

interface Serving {
  readonly config: ReplicaConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly tls: MemberTls;
  readonly metrics: MemberMetrics;
  readonly upstream: Upstream;
  readonly replica: Replica;
  readonly ending: ShutdownReason;
  readonly auditFile: AuditFile | undefined;
}

/** Serves clients until the shutdown begins. */
async function serve(parts: Serving): Promise<void> {
  const { config, clock, logger, tls, metrics, upstream, replica, ending, auditFile } = parts;
  const { server } = config;
  const serving = new ServingState(true);
  const monitoring = await serveMonitoring({ config: server, clock, logger, tls, node: replica.member, metrics });
  // The upstream verifies tokens, so there is nothing to do before a call.
  const callers = { identify: () => undefined };
  const users = new TokenUsers();
  const { accounting, audit, around } = clientActivity({ config: server, clock, auditFile, userOf: users.userOf });
  const own = replicaConsoleCalls({ replica, upstream, clock, accounting, isReadOnly: server.console === 'read-only' });
  const handlers = audit?.consoleCalls(own) ?? own;
  const methods = replicaMethods({
    replica,
    upstream,
    clock,
    prng: { next: () => randomInt(2 ** 32) },
    serving,
    progressIntervalMs: server.watchProgressMs,
    requestBytesMax: server.requestBytesMax,
    txnOpsMax: server.txnOperationsMax,
    observe: metrics.watchResponsesSent,
  });
  const calls = {
    methods: new Map([
      ...around(methods, users.interceptor),
      ...callsAsMethods(callers, handlers, server.console !== 'off'),
    ]),
    observer: metrics.callObserver,
    onError: (method: string, error: unknown) => logger.error('answering a call failed', { method, error }),
  };
  const site = siteOf({ config: server, clock, logger, callers, jsonHandlers: handlers });
  metrics.watch(metricsSource(replica));
  metrics.metrics.watchLoop();
  try {
    let isOver = false;
    while (!isOver) {
      const enabled = replica.permissions.untilEnabled().then(() => false);
      const port = await openClientPort({
        config: server,
        clock,
        logger,
        tls,
        node: replica.member,
        metrics,
        calls,
        site,
      });
      logger.info('ready to serve client requests', {
        'cluster-id': replica.member.clusterId,
        'listen-client-urls': server.listenClientUrls.map(({ text }) => text),
      });
      isOver = await Promise.race([ending.begun.then(() => true), enabled]);
      if (isOver) serving.set(false);
      else logger.info('auth was enabled at the upstream: all clients have to reconnect');
      await port.close(GRACE_MS);
    }
  } finally {
    await monitoring.close(GRACE_MS);
  }
}
