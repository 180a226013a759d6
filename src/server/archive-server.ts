/** Wires up an archiver with its metrics and probes, and runs it until a signal or a fatal error. */

import { Archiver, encryptTo, openTarget } from '../archive/index.ts';
import type { Logger } from '../base/index.ts';
import { RealClock } from '../clock/index.ts';
import type { ArchiveConfig } from '../config/index.ts';
import { LogThrottle } from '../peer/index.ts';
import { archiveRoutes } from './metrics/archive-metrics.ts';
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
