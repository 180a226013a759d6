/**
 * Looks up a certificate in all revocation lists of a file.
 *
 * A list has the date of the next one. If that has not been provided, the old list stays in force: what it revokes
 * stays revoked, and all other certificates are accepted.
 */

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import tls from 'node:tls';
import { certificatesIn } from './pem.ts';
import { originOf, type RevocationList } from './revocation-list.ts';

/** A certificate with those above it, up to one that signed itself or whose issuer is unknown. */
export interface ChainedCertificate {
  readonly raw: Buffer;
  readonly issuerCertificate?: ChainedCertificate;
}

/** OpenSSL does not build longer chains. */
const CHAIN_MAX = 100;

export class Revocations {
  readonly #lists = new Map<string, RevocationList[]>();
  readonly #trusted: readonly X509Certificate[];

  /** `trusted` has the CAs in PEM form; undefined if those of the system are used. */
  constructor(lists: readonly RevocationList[], trusted?: readonly string[]) {
    this.#trusted = lists.length === 0 ? [] : (trusted?.map((pem) => new X509Certificate(pem)) ?? systemCas());
    for (const list of lists) this.#lists.set(list.issuer, [...(this.#lists.get(list.issuer) ?? []), list]);
  }

  /**
   * The time from which a CA has only lists past their date, in milliseconds since 1970; Infinity for never.
   */
  get end(): number {
    return Math.min(...Array.from(this.#lists.values(), endOf));
  }

  /**
   * The reason to reject the certificate, or undefined. With `needsCurrent`, a list past its date rejects all
   * certificates of its CA.
   */
  problem(certificate: ChainedCertificate, wallMs: number, needsCurrent: boolean): string | undefined {
    if (this.#lists.size === 0) return undefined;
    try {
      const chain = chainOf(certificate);
      const ca = issuerOf(chain, this.#trusted, wallMs);
      if (ca === undefined) {
        return 'its chain has a certificate that is out of date, or not part of it, or no trusted CA file has its authority';
      }
      chain.push({ raw: ca.raw });
      return this.#problem(chain, needsCurrent ? wallMs : Number.NEGATIVE_INFINITY);
    } catch (error) {
      // The certificate is foreign data. One that cannot be read cannot be looked up.
      return `its certificate cannot be read: ${String(error)}`;
    }
  }

  #problem(chain: readonly ChainedCertificate[], needsCurrentAt: number): string | undefined {
    for (const { raw } of chain) {
      const { issuer, serial } = originOf(raw);
      const lists = this.#lists.get(issuer);
      if (lists === undefined) continue;
      if (lists.some(({ serials }) => serials.has(serial)))
        return `the certificate with the number ${serial} is revoked`;
      if (endOf(lists) <= needsCurrentAt) return 'the revocation list of its authority is past its date';
    }
    return undefined;
  }
}

function chainOf(certificate: ChainedCertificate): ChainedCertificate[] {
  const chain = [certificate];
  let next = certificate.issuerCertificate;
  for (; next !== undefined && next !== chain.at(-1) && chain.length < CHAIN_MAX; next = next.issuerCertificate) {
    chain.push(next);
  }
  return chain;
}

const endOf = (lists: readonly RevocationList[]): number =>
  Math.max(...lists.map(({ nextUpdate = Number.POSITIVE_INFINITY }) => nextUpdate));

/**
 * Follows the chain that the other side of a connection has presented, up to a trusted CA.
 *
 * Node does not report which chain OpenSSL has verified. It links the certificates by their names, in the order in
 * which they were sent. So an expired or forged certificate could hide a revoked one of the same name.
 *
 * Returns that CA. Undefined if a certificate on the way is out of date at `wallMs`, or
 * is not signed by the next one.
 */
function issuerOf(
  chain: readonly { readonly raw: Buffer }[],
  trusted: readonly X509Certificate[],
  wallMs: number,
): X509Certificate | undefined {
  let below: X509Certificate | undefined;
  for (const { raw } of chain) {
    const one = new X509Certificate(raw);
    if (below !== undefined && !(one.ca && isInDate(one, wallMs) && isSignedBy(below, one))) return undefined;
    const ca = trusted.find((known) => known.raw.equals(raw) || isSignedBy(one, known));
    if (ca !== undefined) return ca;
    below = one;
  }
  return undefined;
}

function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

function isInDate({ validFrom, validTo }: X509Certificate, wallMs: number): boolean {
  return Date.parse(validFrom) <= wallMs && wallMs <= Date.parse(validTo);
}

/** OpenSSL's store on Debian and Alpine, and on Red Hat's systems. */
const OPENSSL_FILES = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/cert.pem'];

/** The system's CAs are cached, because parsing them takes a tenth of a second. */
let listed: readonly X509Certificate[] | undefined;

/**
 * The CAs that Node trusts by default. It does not list OpenSSL's store (--use-openssl-ca), so that file is read.
 */
function systemCas(): readonly X509Certificate[] {
  // Node 20 does not have this function.
  const { getCACertificates } = tls as { readonly getCACertificates?: () => readonly string[] };
  listed ??= [...new Set([...tls.rootCertificates, ...(getCACertificates?.() ?? [])])]
    .map((pem) => new X509Certificate(pem))
    .concat(OPENSSL_FILES.flatMap(caCertificatesIn));
  return listed.concat([process.env['NODE_EXTRA_CA_CERTS'], process.env['SSL_CERT_FILE']].flatMap(caCertificatesIn));
}

function caCertificatesIn(path: string | undefined): readonly X509Certificate[] {
  try {
    return path === undefined ? [] : certificatesIn(readFileSync(path));
  } catch {
    // Node ignores such a file, too.
    return [];
  }
}
