/**
 * The current credentials of one side of TLS: certificate, key, CAs, revocation lists, and the versions and
 * ciphers that may be used. Changed files are read again before the next handshake. Open connections are not affected.
 *
 *     handshake ... handshake ... (file replaced) ... handshake: new certificate
 *                                 (garbage)       ... handshake: still the old one, and a line in the log
 *
 * The files are checked once in LOOK_MS at most, however many handshakes there are. If a certificate was replaced
 * before its key, the two do not match, and the old pair is used until the key is replaced as well.
 */

import { X509Certificate } from 'node:crypto';
import {
  createSecureContext,
  getCiphers,
  type SecureContext,
  type SecureContextOptions,
  type SecureVersion,
} from 'node:tls';
import type { Clock, Logger } from '../base/index.ts';
import {
  CredentialError,
  type CredentialFiles,
  type FlagFile,
  readCredential,
  readRevoked,
  stateOf,
  UnreadFileError,
} from './credential-files.ts';
import { type ChainedCertificate, Revocations } from './revocations.ts';

/** How long a change of a file may go unnoticed. */
export const LOOK_MS = 1000;

/** How often the log repeats that a revocation list is past its date, or will be soon. */
const REMIND_MS = 3_600_000;
const SOON_MS = 86_400_000;

/** The versions and ciphers that may be used. */
export interface TlsProtocol {
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion;
  /** OpenSSL's names. If there are none, Node's defaults are used. */
  readonly ciphers: readonly string[];
}

export interface TlsCredentialsOptions {
  readonly purpose: string;
  readonly files: CredentialFiles;
  readonly protocol: TlsProtocol;
  /** Whether a revocation list past its date rejects all certificates of its CA. */
  readonly needsCurrentLists?: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface CurrentCredentials {
  readonly options: SecureContextOptions;
  readonly context: SecureContext;
  readonly revocations: Revocations;
}

/** When a file expires, in milliseconds since 1970. */
export interface FileEnd extends FlagFile {
  readonly at: number;
}

export class TlsCredentials {
  readonly #options: TlsCredentialsOptions;
  #current: CurrentCredentials;
  /** The state of the files when they were last read, valid or not. */
  #state: string;
  /** A file could not be read in that state, and is tried again. */
  #isUnread = false;
  #lookedAt: number;
  #remindedAt = Number.NEGATIVE_INFINITY;

  /** Throws CredentialError. */
  constructor(options: TlsCredentialsOptions) {
    this.#options = options;
    this.#lookedAt = options.clock.now();
    this.#state = stateOf(options.files);
    this.#current = this.#load();
    this.#logLoaded('loaded TLS credentials');
    this.#remind();
  }

  /** The same object as long as nothing changes. */
  get current(): CurrentCredentials {
    const now = this.#options.clock.now();
    if (now - this.#lookedAt < LOOK_MS) return this.#current;
    this.#lookedAt = now;
    this.#reload();
    this.#remind();
    return this.#current;
  }

  #reload(): void {
    const { files, logger, purpose } = this.#options;
    // Taken before the files are read, so a write in between is noticed the next time.
    const state = stateOf(files);
    const isSame = state === this.#state;
    if (isSame && !this.#isUnread) return;
    this.#isUnread = false;
    this.#state = state;
    try {
      this.#current = this.#load();
      this.#logLoaded('reloaded TLS credentials');
    } catch (error) {
      this.#isUnread = error instanceof UnreadFileError;
      if (isSame && this.#isUnread) return;
      logger.error('the new TLS credentials cannot be used; the old ones stay', { purpose, error });
    }
  }

  /** The reason to reject a valid certificate of the other side, if its CA has revoked it; else undefined. */
  revocation(certificate: ChainedCertificate): string | undefined {
    const { clock, needsCurrentLists } = this.#options;
    return this.current.revocations.problem(certificate, clock.wall(), needsCurrentLists === true);
  }

  /** The current files that expire. */
  ends(): readonly FileEnd[] {
    const { cert, revoked } = this.#options.files;
    const { options, revocations } = this.current;
    const ends: FileEnd[] = [];
    if (cert !== undefined && typeof options.cert === 'string') {
      ends.push({ ...cert, at: Date.parse(new X509Certificate(options.cert).validTo) });
    }
    if (revoked !== undefined && Number.isFinite(revocations.end)) ends.push({ ...revoked, at: revocations.end });
    return ends;
  }

  #load(): CurrentCredentials {
    const { files, protocol } = this.#options;
    const credential = readCredential(files);
    const options: SecureContextOptions = {
      ...credential,
      minVersion: protocol.minVersion,
      maxVersion: protocol.maxVersion,
      ...(protocol.ciphers.length === 0 ? {} : { ciphers: protocol.ciphers.join(':'), honorCipherOrder: true }),
    };
    const revocations = new Revocations(readRevoked(files), credential.ca);
    try {
      return { options, context: createSecureContext(options), revocations };
    } catch (error) {
      const named = Object.values(files).flatMap((file) => (file === undefined ? [] : [`--${file.flag} ${file.path}`]));
      throw new CredentialError(`${named.join(', ')} cannot be used`, { cause: error });
    }
  }

  #logLoaded(message: string): void {
    const { clock, files, logger, purpose } = this.#options;
    const { cert } = this.#current.options;
    if (typeof cert !== 'string') return;
    const { subject, serialNumber, validTo } = new X509Certificate(cert);
    const fields = { purpose, cert: files.cert?.path, subject, 'serial-number': serialNumber, 'not-after': validTo };
    if (Date.parse(validTo) <= clock.wall()) logger.warn(`${message}; the certificate has expired`, fields);
    else logger.info(message, fields);
  }

  /** Logs revocation lists that are past their date, or will be within a day. */
  #remind(): void {
    const { clock, files, logger, needsCurrentLists, purpose } = this.#options;
    const { end } = this.#current.revocations;
    if (end - clock.wall() > SOON_MS || clock.now() - this.#remindedAt < REMIND_MS) return;
    this.#remindedAt = clock.now();
    const fields = { purpose, file: files.revoked?.path, 'next-update': new Date(end).toISOString() };
    if (end > clock.wall()) logger.warn('a revocation list will soon be past its date', fields);
    else if (needsCurrentLists === true) {
      logger.error('a revocation list is past its date: certificates of its authority are refused', fields);
    } else logger.warn('a revocation list is past its date; it is used all the same', fields);
  }
}

/**
 * The names of cipher suites: --cipher-suites has Go's, and OpenSSL needs its own.
 *
 * Go's name and OpenSSL's, the strongest first.
 */
const OPENSSL_NAMES: ReadonlyMap<string, string> = new Map([
  ['TLS_AES_128_GCM_SHA256', 'TLS_AES_128_GCM_SHA256'],
  ['TLS_AES_256_GCM_SHA384', 'TLS_AES_256_GCM_SHA384'],
  ['TLS_CHACHA20_POLY1305_SHA256', 'TLS_CHACHA20_POLY1305_SHA256'],
  ['TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256', 'ECDHE-ECDSA-AES128-GCM-SHA256'],
  ['TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384', 'ECDHE-ECDSA-AES256-GCM-SHA384'],
  ['TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256', 'ECDHE-ECDSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305', 'ECDHE-ECDSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', 'ECDHE-RSA-AES128-GCM-SHA256'],
  ['TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384', 'ECDHE-RSA-AES256-GCM-SHA384'],
  ['TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256', 'ECDHE-RSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305', 'ECDHE-RSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256', 'ECDHE-ECDSA-AES128-SHA256'],
  ['TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA', 'ECDHE-ECDSA-AES128-SHA'],
  ['TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA', 'ECDHE-ECDSA-AES256-SHA'],
  ['TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256', 'ECDHE-RSA-AES128-SHA256'],
  ['TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA', 'ECDHE-RSA-AES128-SHA'],
  ['TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA', 'ECDHE-RSA-AES256-SHA'],
  ['TLS_RSA_WITH_AES_128_GCM_SHA256', 'AES128-GCM-SHA256'],
  ['TLS_RSA_WITH_AES_256_GCM_SHA384', 'AES256-GCM-SHA384'],
  ['TLS_RSA_WITH_AES_128_CBC_SHA256', 'AES128-SHA256'],
  ['TLS_RSA_WITH_AES_128_CBC_SHA', 'AES128-SHA'],
  ['TLS_RSA_WITH_AES_256_CBC_SHA', 'AES256-SHA'],
]);

/** OpenSSL's name; undefined for a suite that is unknown or not supported by this OpenSSL. */
export function cipherSuite(name: string): string | undefined {
  const openssl = OPENSSL_NAMES.get(name);
  return openssl !== undefined && getCiphers().includes(openssl.toLowerCase()) ? openssl : undefined;
}
