/** Connects a replica to its upstream, as its flags describe it, and reports an upstream that cannot be used. */

import type { Clock, Logger } from '../base/index.ts';
import type { UpstreamConfig } from '../config/index.ts';
import { channelOpener, type LogThrottle, type PeerTls } from '../peer/index.ts';
import { type Problem, Upstream } from '../replica/index.ts';
import { TlsCredentials } from '../tls/index.ts';

export interface OpenUpstreamOptions {
  readonly config: UpstreamConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logThrottle: LogThrottle;
  /** Called for a permanent problem. */
  readonly fatal: (error: Error) => void;
}

/** The upstream may send a large transaction in one message. */
const RESPONSE_BYTES_MAX: number = 1024 * 1024 * 1024;

/** Connects at the first call. Throws CredentialError. */
export function openUpstream(options: OpenUpstreamOptions): Upstream {
  const { config, clock, logger, logThrottle, fatal } = options;
  const { endpoints, credentials } = config;
  /** The permanent problem of each endpoint that has one. */
  const hopeless = new Map<string, Problem>();
  const upstream: Upstream = new Upstream({
    endpoints,
    credentials,
    showsCertificate: config.files.cert !== undefined,
    clock,
    open: channelOpener(clock, upstreamTls(options), RESPONSE_BYTES_MAX),
    onProblem: (found) => {
      const problem = { ...found, reason: explained(found) };
      const { endpoint, reason, isLasting } = problem;
      logThrottle.make(`${endpoint} ${reason}`, () =>
        logger.warn('the upstream cannot be used; trying on', { endpoint, error: reason }),
      );
      // Docker and Kubernetes drop the name of a host that is down. Only a replica with a copy knows the id.
      const mayBeDown = upstream.clusterId !== 0n && reason.includes('ENOTFOUND');
      if (isLasting && !mayBeDown) hopeless.set(endpoint, problem);
      else hopeless.delete(endpoint);
      // An upstream that has worked before may work again.
      if (upstream.wasReached || hopeless.size < new Set(endpoints).size) return;
      const reasons = Array.from(hopeless.values(), (one) => `${one.endpoint}: ${one.reason}`);
      fatal(new Error(`--upstream: ${reasons.join('; ')}`));
    },
  });
  return upstream;
}

/** Adds the likely cause to errors of TLS, which do not name it. */
function explained({ endpoint, reason }: Problem): string {
  const line = reason.replace(/^Error: /, '').trim();
  const isTls = endpoint.startsWith('https:');
  if (line.includes('breaks the protocol')) return `it does not speak gRPC (${line})`;
  if (isTls && /EPROTO|SSL routines|disconnected before secure TLS/.test(line))
    return `no TLS there, perhaps http:// (${line})`;
  if (isTls && /self-signed|unable to (?:get|verify)/.test(line)) return `${line}; see --upstream-trusted-ca-file`;
  if (line === CLOSED) return `${line}; perhaps it wants ${isTls ? 'http' : 'https'}://`;
  return line;
}

/** The error of a connection that the server closes before it has sent a frame. */
const CLOSED = 'the server has closed the connection';

function upstreamTls({ config, clock, logger }: OpenUpstreamOptions): PeerTls | undefined {
  const { endpoints, files, server } = config;
  if (!endpoints.some((url) => url.startsWith('https:'))) return undefined;
  const { protocol } = server.tls;
  const credentials = new TlsCredentials({ purpose: 'calls to the upstream', files, protocol, clock, logger });
  return { credentials, allowed: { commonNames: [], hostnames: [] }, verifies: true };
}
