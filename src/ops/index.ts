/** What an operator sees: log, metrics, failpoints. Start at logger.ts and metrics/metrics.ts. */

export type { Logger } from '../base/index.ts';
export { AuditFile } from './audit-file.ts';
export * from './failpoints/gofail.ts';
export type { LineBuffer } from './line-buffer.ts';
export type { LogRotation } from './log-file.ts';
export * from './logger.ts';
export type { Counts, Live } from './metrics/metric-names.ts';
export { MetricRegistry } from './metrics/metric-registry.ts';
export * from './metrics/metrics.ts';
export { type PeerObserver } from './metrics/peer-metrics.ts';
export { descriptorLimit, registerProcessMetrics } from './metrics/process-metrics.ts';
export * from './rate-limited-log.ts';
export { notifyReady } from './readiness.ts';
