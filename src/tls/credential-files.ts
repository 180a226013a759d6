/**
 * Reads the files of a side of TLS and compares them with each other before OpenSSL gets them. So an error names the
 * flag and the file, where OpenSSL would say "error:05800074:x509 certificate routines":
 *
 *     --key-file /etc/b.key is not the key of --cert-file /etc/a.pem
 */

import type { X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { messageOf } from '../base/index.ts';
import { certificatesIn, pemOf, privateKeyIn, revocationListsIn } from './pem.ts';
import { type RevocationList, readRevocationList } from './revocation-list.ts';

/** A file, and the flag that named it. */
export interface FlagFile {
  readonly flag: string;
  readonly path: string;
}

export interface CredentialFiles {
  /** This side's certificate and its key: both or neither. */
  readonly cert?: FlagFile | undefined;
  readonly key?: FlagFile | undefined;
  /** The CAs that are trusted; by default those that the system trusts. */
  readonly trustedCas?: FlagFile | undefined;
  /** The revocation lists of these CAs. */
  readonly revoked?: FlagFile | undefined;
}

/** The credentials cannot be used. The message names flag and file. */
export class CredentialError extends Error {
  override readonly name = 'CredentialError';
}

/** A file could not be read. A later attempt may succeed, even if the file does not change. */
export class UnreadFileError extends CredentialError {}

export interface Credential {
  /** PEM, as Node's TLS options take it. */
  readonly cert?: string;
  readonly key?: string;
  readonly ca?: string[];
}

/** Throws CredentialError. */
export function readCredential({ cert, key, trustedCas }: CredentialFiles): Credential {
  return {
    ...(cert === undefined && key === undefined ? {} : readKeyPair(cert, key)),
    ...(trustedCas === undefined ? {} : { ca: read(trustedCas, certificatesIn).map(trustAnchor) }),
  };
}

/** Throws CredentialError. */
export function readRevoked({ revoked }: CredentialFiles): readonly RevocationList[] {
  if (revoked === undefined) return [];
  return read(revoked, (file) =>
    revocationListsIn(file).map((list) => {
      try {
        return readRevocationList(list);
      } catch (error) {
        throw new Error(`has a revocation list that cannot be read: ${messageOf(error)}`, { cause: error });
      }
    }),
  );
}

/**
 * A text that changes when a file is replaced or its content changes, also for a file that is missing or cannot be
 * read.
 */
export function stateOf(files: CredentialFiles): string {
  const all = [files.cert, files.key, files.trustedCas, files.revoked];
  return all.map((file) => (file === undefined ? '' : fileState(file.path))).join(' ');
}

function fileState(path: string): string {
  try {
    const { ino, size, mtimeNs, ctimeNs } = statSync(path, { bigint: true });
    return `${ino}:${size}:${mtimeNs}:${ctimeNs}`;
  } catch (error) {
    // Reading the file will report the error.
    return String(error);
  }
}

function readKeyPair(cert: FlagFile | undefined, key: FlagFile | undefined): { cert: string; key: string } {
  if (cert === undefined) throw new CredentialError(`--${key?.flag} ${key?.path} is given without its certificate`);
  if (key === undefined) throw new CredentialError(`--${cert.flag} ${cert.path} is given without its key`);
  const chain = read(cert, certificatesIn);
  const privateKey = read(key, privateKeyIn);
  const keyPosition = chain.findIndex((certificate) => certificate.checkPrivateKey(privateKey));
  if (keyPosition !== 0) {
    const hint = keyPosition > 0 ? `, but of number ${keyPosition + 1} in it, which must come first` : '';
    throw new CredentialError(`--${key.flag} ${key.path} is not the key of --${cert.flag} ${cert.path}${hint}`);
  }
  return { cert: chain.join(''), key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

function read<T>({ flag, path }: FlagFile, parse: (file: Buffer) => T): T {
  let file: Buffer;
  try {
    file = readFileSync(path);
  } catch (error) {
    throw new UnreadFileError(`--${flag} ${path} cannot be read: ${messageOf(error)}`, { cause: error });
  }
  try {
    return parse(file);
  } catch (error) {
    throw new CredentialError(`--${flag} ${path} ${messageOf(error)}`, { cause: error });
  }
}

/** OpenSSL's addition to a certificate: SEQUENCE { SEQUENCE { OID serverAuth, OID clientAuth } }. */
const TRUSTED_FOR_TLS: Buffer = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');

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
 *
 * In PEM form, for the option `ca`.
 */
function trustAnchor(certificate: X509Certificate): string {
  return pemOf('TRUSTED CERTIFICATE', Buffer.concat([certificate.raw, TRUSTED_FOR_TLS]));
}
