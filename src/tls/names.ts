/** Checks the names in a certificate, in addition to its validity (--peer-cert-allowed-cn and similar flags). */

import { checkServerIdentity, type PeerCertificate } from 'node:tls';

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
