/**
 * Follows the chain that the other side of a connection has presented, up to a trusted CA.
 *
 * Node does not report which chain OpenSSL has verified. It links the certificates by their names, in the order in
 * which they were sent. So an expired or forged certificate could hide a revoked one of the same name.
 */

import { X509Certificate } from 'node:crypto';

/**
 * The trusted CA at which the chain ends. Undefined if a certificate on the way is out of date at `wallMs`, or
 * is not signed by the next one.
 */
export function issuerOf(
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
