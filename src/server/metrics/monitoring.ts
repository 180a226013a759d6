/**
 * Metrics, health and slow watchers over plain HTTP, on the client port and on separate addresses
 * (--listen-metrics-urls). The separate ones are open from the start, because a member without a leader does not open
 * its client port.
 */

import type { Clock } from '../../base/index.ts';
import type { MemberUrl, ServerConfig } from '../../config/index.ts';
import type { StoreReader } from '../../node/index.ts';
import { type Checks, httpRoutes } from '../../rpc/index.ts';
import type { TlsPolicy } from '../../tls/index.ts';
import type { WatchableStore } from '../../watch/index.ts';
import { HttpServer, type HttpServerOptions, PortMux } from '../../wire/index.ts';
import { listenAll } from '../ports/listen.ts';
import type { MemberTls, PortContext } from '../ports/member-tls.ts';
import type { MemberMetrics } from './member-metrics.ts';

/** Watchers in /debug/watchers: those that lag most. */
const WATCHERS_SHOWN_MAX = 1000;

/** A member or a replica. */
export interface Monitored extends StoreReader {
  readonly watchable: WatchableStore;
  /** Further checks of /readyz. */
  readonly readiness?: Checks;
  readonly auth: { readonly enabled: boolean };
}

export interface MonitoringOptions extends PortContext {
  readonly node: Monitored;
  readonly metrics: MemberMetrics;
}

export interface Monitoring {
  /** Rejects new connections and lets requests in flight finish for at most `graceMs`. */
  close(graceMs: number): Promise<void>;
}

/** Opens the addresses for metrics. Rejects if it cannot listen at one of them; then none is open. */
export function serveMonitoring(options: MonitoringOptions): Promise<Monitoring> {
  return serveRoutes(options.config, httpOptions(options), options.tls);
}

/** The same with any routes. Without `tls`, no address may be https://. */
export async function serveRoutes(config: ServerConfig, http: HttpServerOptions, tls?: MemberTls): Promise<Monitoring> {
  const server = new HttpServer(http);
  const ports: PortMux[] = [];
  const close = async (graceMs: number): Promise<void> => {
    await Promise.all([...ports.map((port) => port.close()), server.close(graceMs)]);
  };
  try {
    const policyOf = (url: MemberUrl): TlsPolicy | undefined => tls?.policyOf('client', url);
    await listenAll(
      { flag: 'listen-metrics-urls', urls: config.listenMetricsUrls, policyOf, reusePort: config.reusePort },
      async (address, entrance) => {
        const port = new PortMux({
          ...entrance,
          grpc: (socket) => socket.destroy(),
          http: (socket) => server.accept(socket),
          onRejected: tls?.onRejected('client'),
        });
        await port.listenAt(address);
        ports.push(port);
      },
    );
  } catch (error) {
    await close(0);
    throw error;
  }
  return { close };
}

export function httpOptions({ clock, logger, metrics, node }: MonitoringOptions): HttpServerOptions {
  return {
    routes: routesOf(clock, node, metrics),
    onError: (path, error) => logger.error('answering an HTTP request failed', { path, error }),
  };
}

function routesOf(clock: Clock, node: Monitored, { metrics }: MemberMetrics): ReturnType<typeof httpRoutes> {
  return httpRoutes({
    member: node,
    clock,
    readiness: node.readiness,
    isAuthEnabled: () => node.auth.enabled,
    observer: {
      health: (isHealthy) => {
        if (isHealthy) metrics.counts.healthSuccesses++;
        else metrics.counts.healthFailures++;
      },
      check: (type, name, isHealthy) => metrics.healthChecked(type, name, isHealthy),
    },
    metrics: async () => ({ contentType: metrics.contentType, text: await metrics.render() }),
    watchers: () => node.watchable.describe(WATCHERS_SHOWN_MAX),
  });
}
