/** The metrics and probes of an archiver. */

import type { Archiver } from '../../archive/index.ts';
import { MetricRegistry, registerProcessMetrics } from '../../ops/index.ts';
import { getOnly, type HttpResponse, type HttpRoutes, plainError } from '../../wire/index.ts';

/** An archiver is ready while its lag exceeds the flush interval by no more than this. */
const READY_LAG_MS = 30_000;
const OK: HttpResponse = { status: 200, headers: { 'Content-Type': 'text/plain; charset=utf-8' }, body: 'ok\n' };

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
