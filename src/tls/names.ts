/** Checks the names in a certificate, in addition to its validity (--peer-cert-allowed-cn and similar flags). */

import { X509Certificate } from 'node:crypto';
import { lookup, reverse } from 'node:dns/promises';
import { checkServerIdentity, type PeerCertificate, type TLSSocket } from 'node:tls';

/** An empty list allows all names. If both lists have entries, the certificate must have a name of each. */
export interface AllowedNames {
  readonly commonNames: readonly string[];
  readonly hostnames: readonly string[];
}

/** The reason to reject the certificate, or undefined. */
export function nameProblem(
  certificate: PeerCertificate,
  { commonNames, hostnames }: AllowedNames,
): string | undefined {
  const commonName = commonNameOf(certificate);
  if (commonNames.length > 0 && !commonNames.includes(commonName ?? '')) {
    return `the common name "${commonName ?? ''}" of its certificate is none of those allowed`;
  }
  // The common name is not a host name: only alternative names count.
  const alternatives: PeerCertificate = { ...certificate, subject: { ...certificate.subject, CN: '' } };
  if (hostnames.length > 0 && hostnames.every((name) => checkServerIdentity(name, alternatives) !== undefined)) {
    return `its certificate is for none of the host names allowed (it is for ${certificate.subjectaltname ?? 'none'})`;
  }
  return undefined;
}

/**
 * The common name. If there are several the last one counts, as with etcd. Undefined if there is none. Node gives an
 * empty object where there is no certificate, and null where the connection is gone.
 */
export function commonNameOf(certificate: Partial<PeerCertificate> | null): string | undefined {
  const name: string | string[] | undefined = certificate?.subject?.CN;
  return Array.isArray(name) ? name.at(-1) : name;
}

/** Names that are looked up. A certificate is foreign data and may have any number. */
const NAMES_LOOKED_UP_MAX = 20;

/** The errors of a name that does not exist. Any other error says nothing about the client. */
const NO_SUCH_NAME: ReadonlySet<string | undefined> = new Set(['ENOTFOUND', 'ENODATA']);

export interface NameResolver {
  addressesOf(host: string): Promise<readonly string[]>;
  namesOf(address: string): Promise<readonly string[]>;
}

const DNS: NameResolver = {
  addressesOf: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
  namesOf: async (address) => await reverse(address),
};

/**
 * Checks that a client is where its certificate says. If that names addresses or hosts, the connection must come from
 * one of them, so a certificate stolen from a member is useless elsewhere. A certificate without names is accepted from
 * any address.
 *
 * The reason to reject the client, or undefined. Takes as long as resolving the names does.
 */
export async function addressProblem(socket: TLSSocket, resolver: NameResolver = DNS): Promise<string | undefined> {
  // A Unix socket has no address to compare.
  if (socket.localAddress === undefined && !socket.destroyed) return undefined;
  // Node 20 never frees the rest of the chain after getPeerX509Certificate.
  const raw = (socket.getPeerCertificate() as Partial<PeerCertificate> | null)?.raw;
  const certificate = raw === undefined ? undefined : new X509Certificate(raw);
  const address = socket.remoteAddress?.replace(/^::ffff:/, '') ?? '';
  const names = certificate?.subjectAltName?.split(', ') ?? [];
  const hosts = names.flatMap((name) => (name.startsWith('DNS:') ? [name.slice('DNS:'.length)] : []));
  const hasAddress = names.some((name) => name.startsWith('IP Address:'));
  if (certificate === undefined || (hosts.length === 0 && !hasAddress)) return undefined;
  if (certificate.checkIP(address) !== undefined) return undefined;
  let failure = '';
  const notFound = (error: NodeJS.ErrnoException): readonly string[] => {
    if (!NO_SUCH_NAME.has(error.code)) failure = ` (a DNS lookup failed: ${error.message})`;
    return [];
  };
  for (const host of hosts.slice(0, NAMES_LOOKED_UP_MAX)) {
    const isThere = host.startsWith('*')
      ? (await resolver.namesOf(address).catch(notFound)).some((name) => certificate.checkHost(name) !== undefined)
      : (await resolver.addressesOf(host).catch(notFound)).includes(address);
    if (isThere) return undefined;
  }
  return `its certificate is for ${names.join(', ')}, which ${address} is not${failure}`;
}
