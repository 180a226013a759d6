/** The CAs that Node trusts where no file names any. */

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import tls from 'node:tls';
import { certificatesIn } from './pem.ts';

/** OpenSSL's store on Debian and Alpine, and on Red Hat's systems. */
const OPENSSL_FILES = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/cert.pem'];

/** Kept, because parsing them takes a tenth of a second. */
let listed: readonly X509Certificate[] | undefined;

/** Node does not list OpenSSL's own store (--use-openssl-ca), so its file is read. */
export function systemCas(): readonly X509Certificate[] {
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
