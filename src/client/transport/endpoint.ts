/**
 * Endpoints, written as etcdctl takes them:
 *
 *     127.0.0.1            127.0.0.1:2379
 *     http://db:4000/      db:4000
 *     https://db           db:2379, with TLS
 *     ::1                  [::1]:2379
 *     a,b:4000             a:2379 and b:4000
 *     unix:/run/db.sock    unchanged, like all other schemes that gRPC resolves
 */

import { isIP } from 'node:net';
import { type ChannelOptions, credentials, Client as GrpcClient } from '@grpc/grpc-js';
import { textOf } from '../kv/key-input.ts';
import { credentialsForAddress } from './ip-credentials.ts';

/** Certificates and options of TLS. Certificates and keys are PEM text. */
export interface ClientTls {
  /** The CA bundle that verifies the servers. Default: the CAs of Node.js. */
  readonly ca?: string | undefined;
  /** The client certificate. `key` is its private key. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** The host name in the servers' certificates, if it is not that of the endpoint. */
  readonly serverName?: string | undefined;
  /** False: accept any certificate of a server. Only for tests. Default: true. */
  readonly verifies?: boolean | undefined;
}

interface GrpcTarget {
  /** The target in gRPC's syntax. */
  readonly target: string;
  readonly scheme: 'http' | 'https' | undefined;
}

const PORT_DEFAULT = 2379;
/** The schemes that gRPC resolves itself. */
const RESOLVED_BY_GRPC = /^(?:dns|unix|ipv4|ipv6):/;
const HTTP = /^(?:(?<scheme>https?):\/\/)?(?<host>\[[0-9a-f:.%]+\]|[^[\]:/\s]+)(?::(?<port>\d+))?(?:\/.*)?$/i;
const BARE_IPV6 = /^[0-9a-f]*:[0-9a-f.]*:[0-9a-f:.]*$/i;

const CHANNEL_OPTIONS: ChannelOptions = {
  // No size limits here: a response is as large as the requested range, and the server limits requests.
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
  // With retries, grpc-js would buffer the messages of long streams.
  'grpc.enable_retries': 0,
  // Only pings detect a network that drops packets. etcd allows one every 5 s while a call is open.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.min_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 1_000,
  // No lookup of a TXT record for each connection.
  'grpc.service_config_disable_resolution': 1,
  // Each transport has connections of its own.
  'grpc.use_local_subchannel_pool': 1,
  'grpc-node.flow_control_window': 1024 * 1024,
};

/**
 * Loopback and unspecified addresses, and names for them. They bypass an HTTP proxy, which would connect to its own
 * host.
 */
const LOCAL_ADDRESS = /^(?:(?:::ffff:)?127\.[\d.]+|0\.0\.0\.0|[0:]+1?)$/i;
const LOCAL_NAME = /(?:^|\.)localhost\.?$/i;

/** Splits comma-separated lists and validates each endpoint. Throws a TypeError. */
export function endpointsOf(endpoints: readonly string[]): string[] {
  if (!Array.isArray(endpoints)) {
    const example = typeof endpoints === 'string' ? `: ['${String(endpoints)}']` : " of 'host:port'";
    throw new TypeError(`endpoints must be an array${example}`);
  }
  if (endpoints.length === 0) throw new TypeError('no endpoints');
  const single = [...endpoints].flatMap(split);
  for (const endpoint of single) addressOf(endpoint);
  return single;
}

/** Splits at commas, unless the text has a gRPC scheme or one of its parts is not an endpoint. */
function split(list: string): string[] {
  if (typeof list !== 'string' || !list.includes(',') || RESOLVED_BY_GRPC.test(list.trim())) return [list];
  const parts = list.split(',').flatMap((part) => part.trim() || []);
  const isList = parts.every((part) => [HTTP, BARE_IPV6, RESOLVED_BY_GRPC].some((form) => form.test(part)));
  return isList && parts.length > 0 ? parts : [list];
}

/** Throws a TypeError for an invalid endpoint. */
export function addressOf(endpoint: string): GrpcTarget {
  if (typeof endpoint !== 'string') throw new TypeError(`an endpoint must be text, not ${typeof endpoint}`);
  const text = endpoint.trim();
  if (RESOLVED_BY_GRPC.test(text)) return { target: text, scheme: undefined };
  if (BARE_IPV6.test(text)) return { target: `[${text}]:${PORT_DEFAULT}`, scheme: undefined };
  const { scheme, host, port = String(PORT_DEFAULT) } = HTTP.exec(text)?.groups ?? {};
  if (host === undefined || Number(port) > 65_535) {
    throw new TypeError(
      `'${endpoint}' is no endpoint: 'host:port' is one, 'http://' or 'https://' may stand before it`,
    );
  }
  const lower = scheme?.toLowerCase();
  return { target: `${host}:${port}`, scheme: lower === 'http' || lower === 'https' ? lower : undefined };
}

/**
 * Creates the grpc-js client for an endpoint. It connects at the first call.
 * @internal
 */
export function grpcClientOf(endpoint: string, tls: ClientTls | undefined): GrpcClient {
  const { target, scheme } = addressOf(endpoint);
  const host = hostOf(target);
  const isLocal = (isIP(host) === 0 ? LOCAL_NAME : LOCAL_ADDRESS).test(host);
  const options = isLocal ? { ...CHANNEL_OPTIONS, 'grpc.enable_http_proxy': 0 } : CHANNEL_OPTIONS;
  const isSecure = scheme === 'https' || (tls !== undefined && scheme !== 'http');
  if (!isSecure) return new GrpcClient(target, credentials.createInsecure(), options);
  const { ca, cert, key, serverName, verifies = true } = tls ?? {};
  checkPem({ ...(verifies ? { ca } : {}), cert, key });
  const pem = [bufferOf(ca), bufferOf(key), bufferOf(cert)] as const;
  const expected = serverName || host;
  if (isIP(expected) !== 0) return new GrpcClient(target, credentialsForAddress(expected, pem, verifies), options);
  const name = serverName === undefined ? {} : { 'grpc.ssl_target_name_override': serverName };
  return new GrpcClient(target, credentials.createSsl(...pem, { rejectUnauthorized: verifies }), {
    ...options,
    ...name,
  });
}

/** The host name or IP address of a target; the first one of a list. */
function hostOf(target: string): string {
  const [first = ''] = target.replace(/^(?:dns|ipv4|ipv6):(?:\/\/[^/]*\/)?/, '').split(',');
  if (isIP(first) !== 0) return first;
  return first.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
}

/** Throws a TypeError for text that is not PEM, such as a path. OpenSSL would ignore it, or report 'no start line'. */
function checkPem(files: Pick<ClientTls, 'ca' | 'cert' | 'key'>): void {
  for (const [name, text] of Object.entries(files)) {
    if (!text || textOf(text).includes('-----BEGIN ')) continue;
    throw new TypeError(`tls.${name} must be PEM text: readFileSync(…) reads it from its file`);
  }
}

const bufferOf = (text: string | undefined): Buffer | null => (text === undefined ? null : Buffer.from(text));
