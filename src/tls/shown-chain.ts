/**
 * Follows the chain that the other side of a connection has shown, up to a trusted authority.
 *
 * Node does not tell which chain OpenSSL has verified. It links the certificates by their names, in the order in which
 * they were sent. So an expired or forged certificate could stand in the place of a revoked one of the same name.
 */

import { X509Certificate } from 'node:crypto';

/**
 * The trusted authority at which the chain ends. Undefined if a certificate on the way is out of date at `wallMs`, or
 * is not signed by the next one.
 */
export function authorityOf(
  chain: readonly { readonly raw: Buffer }[],
  trusted: readonly X509Certificate[],
  wallMs: number,
): X509Certificate | undefined {
  let below: X509Certificate | undefined;
  for (const { raw } of chain) {
    const one = new X509Certificate(raw);
    if (below !== undefined && !(one.ca && isInDate(one, wallMs) && isSignedBy(below, one))) return undefined;
    const authority = trusted.find((known) => known.raw.equals(raw) || isSignedBy(one, known));
    if (authority !== undefined) return authority;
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
