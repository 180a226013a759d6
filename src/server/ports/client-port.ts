/** The port for clients, at all its addresses, with the limits from the flags. */

import { join } from 'node:path';
import type { MemberUrl, ServerConfig } from '../../config/index.ts';
import { descriptorLimit } from '../../ops/index.ts';
import {
  type Callers,
  consoleCalls,
  consoleSite,
  gatewayExchanges,
  gatewayMissing,
  type JsonHandler,
  receiveBytesMax,
} from '../../rpc/index.ts';
import type { TlsPolicy } from '../../tls/index.ts';
import {
  ClientPort,
  type ExchangeHandler,
  type GrpcLimits,
  type GrpcServerOptions,
  HttpAccess,
  type HttpServerOptions,
} from '../../wire/index.ts';
import { memoryLimitsOf } from '../memory-limits.ts';
import { httpOptions, type MonitoringOptions } from '../metrics/monitoring.ts';
import { listenAll } from './listen.ts';
import type { ServerContext } from './member-tls.ts';

/**
 * Descriptors reserved for the log, the store and the other members. Without them, many clients could keep the log from
 * opening its next file, and the member would have to stop. etcd reserves the same number.
 */
const DESCRIPTORS_KEPT = 150;

export interface OpenPortOptions extends MonitoringOptions {
  /** The API, over gRPC and as JSON. */
  readonly calls: Pick<GrpcServerOptions, 'methods' | 'observer' | 'onError'>;
  /** The pages for browsers. They may use the JSON gateway even if it is not served to others. */
  readonly site?: ((gateway: Gateway) => HttpServerOptions['site']) | undefined;
}

export type Gateway = ReadonlyMap<string, ExchangeHandler>;

/** Rejects if it cannot listen at one of the addresses; then none is open. */
export async function openClientPort(options: OpenPortOptions): Promise<ClientPort> {
  const { config, clock, tls } = options;
  const calls = { ...options.calls, ...limitsOf(config), clock };
  const gateway = gatewayExchanges(calls);
  const hasHttpAddresses = config.listenClientHttpUrls.length > 0;
  const port = await ClientPort.make({
    wire: config.wire,
    heldBytesMax: memoryLimitsOf(config).connectionBytesMax,
    grpc: calls,
    http: {
      ...httpOptions(options),
      access: new HttpAccess(config.httpHosts, config.httpOrigins, config.hostNames),
      exchanges: config.servesGateway ? gateway : new Map(),
      missing: config.servesGateway ? gatewayMissing : undefined,
      site: options.site?.(gateway),
    },
    servesHttp2: !hasHttpAddresses,
    connectionsMax: connectionsMax(),
    onRejected: tls.onRejected('client'),
  });
  const { reusePort } = config;
  const policyOf = (url: MemberUrl): TlsPolicy | undefined => tls.policyOf('client', url);
  try {
    await listenAll(
      { flag: 'listen-client-urls', urls: config.listenClientUrls, policyOf, reusePort },
      (address, entrance) => port.listenAt(address, hasHttpAddresses ? { ...entrance, serves: 'grpc' } : entrance),
    );
    await listenAll(
      { flag: 'listen-client-http-urls', urls: config.listenClientHttpUrls, policyOf, reusePort },
      (address, entrance) => port.listenAt(address, { ...entrance, serves: 'http' }),
    );
  } catch (error) {
    await port.close(0);
    throw error;
  }
  return port;
}

/** Throws if the limit is too low for the member to continue for long. */
function connectionsMax(): number | undefined {
  const limit = descriptorLimit();
  if (limit === 0) return undefined;
  if (limit <= DESCRIPTORS_KEPT) {
    throw new Error(
      `the process may have ${limit} files open, and needs more than ${DESCRIPTORS_KEPT}: raise the limit (ulimit -n, LimitNOFILE=)`,
    );
  }
  return limit - DESCRIPTORS_KEPT;
}

function limitsOf({ requestBytesMax, streamsMax, keepalive }: ServerConfig): GrpcLimits {
  return {
    requestBytesMax: receiveBytesMax(requestBytesMax),
    streamsMax,
    keepaliveIntervalMs: keepalive.intervalMs,
    keepaliveTimeoutMs: keepalive.timeoutMs,
    clientPingMinMs: keepalive.clientMinMs,
  };
}

/** Where `npm run build` puts the console: beside the folder of the bundle. */
const CONSOLE_DIRECTORY = join(import.meta.dirname, '../console');

export interface SiteOptions extends ServerContext {
  readonly callers: Pick<Callers, 'identify'>;
  readonly jsonHandlers: ReadonlyMap<string, JsonHandler>;
}

/** The console of a member or a replica. Undefined with --console=false. */
export function siteOf({ config, clock, logger, callers, jsonHandlers }: SiteOptions): OpenPortOptions['site'] {
  if (config.console === 'off') return undefined;
  const isReadOnly = config.console === 'read-only';
  const onError = (path: string, error: unknown): void => logger.error('the console failed', { path, error });
  return (gateway) => {
    const calls = consoleCalls({ callers, clock, jsonHandlers, isReadOnly, gateway, onError });
    return consoleSite({ directory: CONSOLE_DIRECTORY, calls, hosts: config.hostNames, onError });
  };
}
