/**
 * Lets a CA be trusted although another one has signed its certificate. So a server can trust only the
 * CA that issues its clients' certificates, and not all that the CA above has ever signed.
 *
 *     root --signs--> issuer --signs--> client
 *                     `- trusted
 *
 * Go, and so etcd, accepts any trusted certificate as the end of a chain. OpenSSL continues up to a certificate that
 * signed itself, unless the file says what the certificate is trusted for. (Node's option for this,
 * allowPartialTrustChain, has no effect on servers.)
 */

import type { X509Certificate } from 'node:crypto';
import { pemOf } from './pem.ts';

/** OpenSSL's addition to a certificate: SEQUENCE { SEQUENCE { OID serverAuth, OID clientAuth } }. */
const TRUSTED_FOR_TLS: Buffer = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');

/** In PEM form, for the option `ca`. */
export function trustAnchor(certificate: X509Certificate): string {
  return pemOf('TRUSTED CERTIFICATE', Buffer.concat([certificate.raw, TRUSTED_FOR_TLS]));
}
