/**
 * Connections to peers. Each stream has its own, so none waits behind another one's data.
 *
 * A peer at https:// must have a certificate that is valid for the host in its URL and has one of the allowed names.
 */

import { connect, isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect as connectTls } from 'node:tls';
import { type Bytes, type Clock, messageOf } from '../base/index.ts';
import { decodePeerMembers, encodeMembersRequest, type PeerMembers, type RejoinRequest } from '../codec/index.ts';
import { type AllowedNames, nameProblem, type TlsCredentials } from '../tls/index.ts';
import { ClientConnection, type ClientConnectionOptions } from '../wire/index.ts';
import { MEMBERS_METHOD } from './hello.ts';
import { MEMBERS_MS_MAX, RESPONSE_BYTES_MAX } from './limits.ts';

/** A connection that is silent for this long is probed; the response may take as long again. */
const KEEPALIVE_MS = 10_000;
const KEEPALIVE_TIMEOUT_MS = 5000;

export interface PeerTls {
  readonly credentials: TlsCredentials;
  readonly allowed: AllowedNames;
  /** False: every certificate is accepted. */
  readonly verifies: boolean;
}

export type ChannelEvents = Pick<ClientConnectionOptions, 'onOpen' | 'onClosed'>;

/**
 * Opens a connection to the peer at this URL, in the background. Throws a TypeError for an invalid URL. The caller
 * closes it after its last call.
 */
export type OpenChannel = (url: string, events?: ChannelEvents) => ClientConnection;

/** Without TLS, a peer at https:// cannot be reached. */
export function channelOpener(clock: Clock, tls?: PeerTls, responseBytesMax: number = RESPONSE_BYTES_MAX): OpenChannel {
  return (text, events = {}) => {
    const url = new URL(text);
    const address = addressOf(text, url);
    const isTls = url.protocol === 'https:' || url.protocol === 'unixs:';
    return new ClientConnection({
      socket: isTls ? secured(address, tls) : connect({ ...address, noDelay: true }),
      scheme: isTls ? 'https' : 'http',
      authority: url.host,
      clock,
      responseBytesMax,
      keepaliveIntervalMs: KEEPALIVE_MS,
      keepaliveTimeoutMs: KEEPALIVE_TIMEOUT_MS,
      ...events,
    });
  };
}

type SocketAddress = { readonly path: string } | { readonly host: string; readonly port: number };

/** A Unix socket's path begins where a URL has its host. It is taken as written, as the listening side does. */
function addressOf(text: string, { hostname, port, protocol }: URL): SocketAddress {
  if (protocol.startsWith('unix')) return { path: text.replace(/^unixs?:(?:\/\/)?/i, '') };
  const usual = protocol === 'https:' ? 443 : 80;
  return { host: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? usual : Number(port) };
}

function secured(address: SocketAddress, tls: PeerTls | undefined): Socket {
  if (tls === undefined) throw new TypeError('there are no credentials for TLS');
  const socket = connectTls({
    ...address,
    // TLS has no server name for an IP address.
    servername: 'path' in address || isIP(address.host) !== 0 ? '' : address.host,
    ALPNProtocols: ['h2'],
    // Every new connection uses the certificates as they are on disk then.
    secureContext: tls.credentials.current.context,
    rejectUnauthorized: tls.verifies,
    checkServerIdentity: (host, certificate) => {
      const problem = tls.credentials.revocation(certificate) ?? nameProblem(certificate, tls.allowed);
      return problem === undefined ? checkServerIdentity(host, certificate) : new Error(problem);
    },
  });
  return socket.setNoDelay(true);
}

/**
 * Fetches the member list from other members. A joining member learns their ids and its own from it. A member of a new
 * cluster learns whether the cluster has already begun.
 *
 * Requests the list from these peer URLs one after the other, and resolves to the first response. Rejects if none
 * responds, with the error of each.
 */
export async function fetchMembers(
  urls: readonly string[],
  openChannel: OpenChannel,
  rejoin?: RejoinRequest,
): Promise<PeerMembers> {
  const problems: string[] = [];
  for (const url of urls) {
    try {
      return decodePeerMembers(await requestMembers(openChannel(url), rejoin));
    } catch (error) {
      problems.push(`${url}: ${messageOf(error)}`);
    }
  }
  throw new Error(`no member told who is in the cluster (${problems.join('; ') || 'there was none to ask'})`);
}

/**
 * Requests the list from these peer URLs concurrently, and resolves to all responses. Takes MEMBERS_MS_MAX if one of
 * them is silent.
 */
export async function fetchMembersFromAny(
  urls: readonly string[],
  openChannel: OpenChannel,
): Promise<readonly PeerMembers[]> {
  const responses = await Promise.allSettled(
    urls.map(async (url) => decodePeerMembers(await requestMembers(openChannel(url)))),
  );
  return responses.flatMap((response) => (response.status === 'fulfilled' ? [response.value] : []));
}

async function requestMembers(channel: ClientConnection, rejoin?: RejoinRequest): Promise<Bytes> {
  try {
    return await channel.unary(MEMBERS_METHOD, encodeMembersRequest(rejoin), MEMBERS_MS_MAX);
  } finally {
    channel.close();
  }
}
