/**
 * The TLS of one member, from its configuration: what each port presents and requires, and how the member calls others.
 */

import { join } from 'node:path';
import type { Clock, Logger } from '../../base/index.ts';
import { isSecure, type MemberUrl, type PortTlsConfig, type ServerConfig } from '../../config/index.ts';
import { channelOpener, LogThrottle, type OpenChannel } from '../../peer/index.ts';
import {
  addressProblem,
  type CredentialFiles,
  type FileEnd,
  type OnRejected,
  readCredential,
  selfSigned,
  TlsCredentials,
  type TlsPolicy,
} from '../../tls/index.ts';

type PortSide = PortTlsConfig['side'];

export interface MemberTls {
  /** The TLS policy for connections at this URL; undefined without TLS. */
  policyOf(side: PortSide, url: MemberUrl): TlsPolicy | undefined;
  /** Logs rejected connections; the same problem of the same client only once in a while. */
  onRejected(side: PortSide): OnRejected;
  /** For calls to other members. */
  readonly openChannel: OpenChannel;
  /** Until when the certificates and revocation lists are good, each once. */
  readonly ends: () => readonly FileEnd[];
}

/** What every part of a server is made with. */
export interface ServerContext {
  readonly config: ServerConfig;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface PortContext extends ServerContext {
  readonly tls: MemberTls;
}

/** Rejects with CredentialError, or if a generated certificate cannot be written. */
export async function memberTls(options: ServerContext): Promise<MemberTls> {
  const { config, clock, logger } = options;
  const { client, peer } = config.tls;
  const policies = { client: await policy(options, client), peer: await policy(options, peer) };
  // A member never calls its own client port, but the files for it must be valid if that has TLS.
  if (policies.client !== undefined) readCredential(client.callFiles);
  const calls = credentials(options, 'calls to peers', policies.peer?.ownFiles ?? peer.callFiles);
  const openChannel = channelOpener(clock, {
    credentials: calls,
    allowed: peer.allowed,
    verifies: !peer.isAuto,
  });
  const logThrottle = new LogThrottle(clock);
  return {
    policyOf: (side, url) => (isSecure(url) ? policies[side]?.policy : undefined),
    onRejected:
      (endpoint) =>
      ({ address, error }) => {
        // Without the port, which changes with each connection.
        const host = address.slice(0, address.lastIndexOf(':'));
        logThrottle.make(`${endpoint} ${host} ${error}`, () =>
          logger.warn(`rejected connection on ${endpoint} endpoint`, { 'remote-addr': address, error }),
        );
      },
    openChannel,
    ends: () => {
      const all = [policies.client?.policy.credentials, policies.peer?.policy.credentials, calls];
      const ends = all.flatMap((one) => one?.ends() ?? []);
      return [...new Map(ends.map((end) => [end.flag, end])).values()];
    },
  };
}

interface PortPolicy {
  readonly policy: TlsPolicy;
  /** The generated certificate, if there is one. It is shown in calls as well. */
  readonly ownFiles: CredentialFiles | undefined;
}

/** Undefined if no address of the port uses TLS. */
async function policy(options: ServerContext, port: PortTlsConfig): Promise<PortPolicy | undefined> {
  const { clock } = options;
  const hosts = hostsOf(options.config, port.side);
  if (hosts.length === 0) return undefined;
  const ownFiles = port.isAuto ? await makeOwn(options, port.side, hosts) : undefined;
  return {
    ownFiles,
    policy: {
      credentials: credentials(options, `${port.side} port`, { ...port.files, ...ownFiles }),
      clock,
      // As in etcd, naming CAs means that certificates are required.
      requireCertificate: port.certAuth || port.files.trustedCas !== undefined,
      allowed: port.allowed,
      objection: port.checkAddress ? addressProblem : undefined,
    },
  };
}

/** The hosts of the addresses with TLS. */
function hostsOf(config: ServerConfig, side: PortSide): string[] {
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, listenPeerUrls } = config;
  const urls = side === 'peer' ? listenPeerUrls : [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls];
  // A Unix socket has no host. Its clients expect this machine's.
  return [...new Set(urls.filter(isSecure).map(({ scheme, host }) => (scheme === 'unixs' ? 'localhost' : host)))];
}

async function makeOwn(
  { config, clock, logger }: ServerContext,
  side: PortSide,
  hosts: readonly string[],
): Promise<CredentialFiles> {
  const directory = join(config.dataDirectory, 'fixtures', side);
  const years = config.tls.selfSignedYears;
  const { certPath, keyPath, isNew } = await selfSigned({ directory, hosts, years, wall: clock.wall() });
  if (isNew) logger.info('made a certificate', { purpose: `${side} port`, path: certPath, hosts, years });
  const flag = side === 'peer' ? 'peer-auto-tls' : 'auto-tls';
  return { cert: { flag, path: certPath }, key: { flag, path: keyPath } };
}

function credentials(
  { config, clock, logger }: ServerContext,
  purpose: string,
  files: CredentialFiles,
): TlsCredentials {
  const { needsCurrentLists, protocol } = config.tls;
  return new TlsCredentials({ purpose, files, protocol, needsCurrentLists, clock, logger });
}
