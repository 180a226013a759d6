/** Wires up an archiver with its metrics and probes, and runs it until a signal or a fatal error. */

import { Archiver, encryptTo, openTarget } from '../archive/index.ts';
import type { Logger } from '../base/index.ts';
import { RealClock } from '../clock/index.ts';
import type { ArchiveConfig } from '../config/index.ts';
import { MetricRegistry, registerProcessMetrics } from '../ops/index.ts';
import { LogThrottle } from '../peer/index.ts';
import { getOnly, type HttpResponse, type HttpRoutes, plainError } from '../wire/index.ts';
import { serveRoutes } from './metrics/monitoring.ts';
import { openUpstream } from './open-upstream.ts';
import { ShutdownReason } from './shutdown-reason.ts';

/** Resolves after a clean shutdown. `aws` is where the settings for S3 come from. */
export async function runArchiver(
  config: ArchiveConfig,
  aws: Parameters<typeof openTarget>[1],
  logger: Logger,
): Promise<void> {
  const clock = new RealClock();
  const target = openTarget(config.to, aws);
  const encrypt = config.recipients.length === 0 ? undefined : await encryptTo(config.recipients);
  const fatal = (error: Error): void => archiver.fail(error);
  const upstream = openUpstream({ config, clock, logger, logThrottle: new LogThrottle(clock), fatal });
  const archiver: Archiver = new Archiver({ ...config, upstream, target, encrypt, clock, logger });
  const routes = archiveRoutes(archiver, config.flushIntervalMs);
  const onError = (path: string, error: unknown): void => logger.error('an HTTP request failed', { path, error });
  const monitoring = await serveRoutes(config.server, { routes, onError });
  const shutdown = new ShutdownReason(logger);
  void shutdown.begun.then(() => archiver.stop());
  try {
    await archiver.run();
    logger.info('the archiver has stopped', { revision: archiver.end?.revision });
  } finally {
    shutdown.close();
    upstream.link.close();
    await monitoring.close(0);
  }
}

/** An archiver is ready while its lag exceeds the flush interval by no more than this. */
const READY_LAG_MS = 30_000;
const OK: HttpResponse = { status: 200, headers: { 'Content-Type': 'text/plain; charset=utf-8' }, body: 'ok\n' };

/** The metrics and probes of an archiver. */
export function archiveRoutes(archiver: Archiver, flushIntervalMs: number): HttpRoutes {
  const registry = archiveMetrics(archiver);
  const readiness = (): HttpResponse => {
    if (archiver.baseTime === undefined) return plainError(503, 'there is no base snapshot to restore from yet');
    const { lagMs } = archiver;
    return lagMs <= flushIntervalMs + READY_LAG_MS ? OK : plainError(503, `the lag is ${Math.round(lagMs / 1000)} s`);
  };
  const metrics = async (): Promise<HttpResponse> => ({
    status: 200,
    headers: { 'Content-Type': registry.contentType },
    body: await registry.render(),
  });
  return new Map([
    ['/metrics', getOnly(metrics)],
    ['/readyz', getOnly(readiness)],
    ['/livez', getOnly(() => OK)],
  ]);
}

function archiveMetrics(archiver: Archiver): MetricRegistry {
  const registry = new MetricRegistry();
  const add = (type: 'counter' | 'gauge', name: string, help: string, read: () => number): void =>
    registry.reading(type, { name, help }, read);
  add(
    'gauge',
    'watchraft_archive_lag_seconds',
    'Time since the last moment up to which every change is known to be restorable.',
    () => archiver.lagMs / 1000,
  );
  add('gauge', 'watchraft_archive_revision', 'The newest restorable revision.', () => archiver.end?.revision ?? 0);
  add('gauge', 'watchraft_archive_seen_revision', 'The newest revision that has arrived.', () => archiver.seenRevision);
  add(
    'gauge',
    'watchraft_archive_base_timestamp_seconds',
    'Unix time of the base snapshot that a restore would begin with; 0 if there is none.',
    () => (archiver.baseTime ?? 0) / 1000,
  );
  add('counter', 'watchraft_archive_written_bytes_total', 'Bytes written to the target.', () => archiver.writtenBytes);
  add('counter', 'watchraft_archive_gaps_total', 'Gaps that the archiver has recorded.', () => archiver.gaps);
  registry.readings(
    'counter',
    { name: 'watchraft_archive_errors_total', help: 'Failed operations, which are retried.' },
    ['source'],
    () => Object.entries(archiver.errors).map(([source, count]) => [[source], count]),
  );
  registerProcessMetrics(registry);
  return registry;
}
