/** The authorities that Node trusts where no file names any. */

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import tls from 'node:tls';
import { certificatesIn } from './pem.ts';

/** Kept, because parsing them takes 50 ms. */
let listed: readonly X509Certificate[] | undefined;

/** Those of OpenSSL's own store (--use-openssl-ca) are missing: Node does not list them. */
export function systemAuthorities(): readonly X509Certificate[] {
  // Node 20 does not have this function.
  const { getCACertificates } = tls as { readonly getCACertificates?: () => readonly string[] };
  listed ??= [...new Set([...tls.rootCertificates, ...(getCACertificates?.() ?? [])])].map(
    (pem) => new X509Certificate(pem),
  );
  return [...listed, ...extraAuthorities()];
}

function extraAuthorities(): readonly X509Certificate[] {
  const path = process.env['NODE_EXTRA_CA_CERTS'];
  try {
    return path === undefined ? [] : certificatesIn(readFileSync(path));
  } catch {
    // Node warns of such a file, and goes on without it too.
    return [];
  }
}
