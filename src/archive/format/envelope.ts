/**
 * The envelope of every base part and changes file:
 *
 *     {"name":"000001/changes/…","encrypted":false,"fingerprint":{…}}\n     header, never encrypted
 *     gzip(content), or age(gzip(content))
 *     SHA-256 of all that precedes, 32 bytes
 *
 * The checksum is outside the encryption, so a file can be verified without the key.
 */

import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { constants, gunzip, gzip } from 'node:zlib';
import { type Bytes, equalBytes, messageOf } from '../../base/index.ts';
import type { Decrypt, Encrypt } from './encryption.ts';

const CHECKSUM_BYTES = 32;
const FINGERPRINT_DIGITS = 8;
const LINE_FEED = 0x0a;
const { Z_BEST_SPEED, Z_NO_COMPRESSION } = constants;
/** A large file is compressed if evenly spaced samples of it shrink below this ratio. */
const COMPRESSIBLE_RATIO = 0.95;
const SAMPLES = 4;
const SAMPLE_BYTES = 32 * 1024;
/**
 * With zlib's default of 16 kB, a large file would take hundreds of round trips to the thread pool. With the largest
 * size for all, thousands of small files would leave gigabytes of garbage.
 */
const chunkSizeFor = ({ length }: Bytes): number => Math.min(1024 + 4 * length, 256 * 1024);

/** A file of the archive is missing or corrupt. */
export class ArchiveFileError extends Error {
  override readonly name = 'ArchiveFileError';
  readonly file: string;

  constructor(file: string, problem: string, options?: ErrorOptions) {
    super(`${file} ${problem}`, options);
    this.file = file;
  }
}

/**
 * A short hash of one revision. A cluster that was restored from a backup may reuse a revision number for other
 * changes. The archiver detects this by comparing fingerprints, which it can do without decrypting its own files.
 */
export interface Fingerprint {
  readonly all: string;
  /** The hash without deletes, which a compaction at this very revision may remove. */
  readonly puts: string;
}

export function fingerprintOf(
  changes: Iterable<{ readonly isDelete: boolean; readonly keyValue: Bytes }>,
): Fingerprint {
  const [all, puts] = [createHash('sha256'), createHash('sha256')];
  for (const { isDelete, keyValue } of changes) {
    all.update(keyValue);
    if (!isDelete) puts.update(keyValue);
  }
  return { all: all.digest('hex').slice(0, FINGERPRINT_DIGITS), puts: puts.digest('hex').slice(0, FINGERPRINT_DIGITS) };
}

export const NO_CHANGES: Fingerprint = fingerprintOf([]);

export interface Header {
  /** The file's own name, so that a file that was copied over another one is noticed. */
  readonly name: string;
  readonly encrypted: boolean;
  /** The fingerprint of the file's newest revision. */
  readonly fingerprint: Fingerprint;
}

export interface Envelope extends Header {
  readonly body: Bytes;
}

export async function seal(
  { name, fingerprint }: Omit<Header, 'encrypted'>,
  content: Bytes,
  encrypt: Encrypt | undefined,
): Promise<Bytes> {
  const header: Header = { name, encrypted: encrypt !== undefined, fingerprint };
  const line = Buffer.from(`${JSON.stringify(header)}\n`);
  const packed = await compressed(content, (await isCompressible(content)) ? Z_BEST_SPEED : Z_NO_COMPRESSION);
  const body = encrypt === undefined ? packed : await encrypt(packed);
  return Buffer.concat([line, body, createHash('sha256').update(line).update(body).digest()]);
}

function compressed(content: Bytes, level: number): Promise<Buffer> {
  return promisify(gzip)(content, { level, chunkSize: chunkSizeFor(content) });
}

/** Trying to compress encrypted values, such as Kubernetes may store, would take most of the archiver's CPU time. */
async function isCompressible(content: Bytes): Promise<boolean> {
  const stride = Math.floor(content.length / SAMPLES);
  if (stride < 4 * SAMPLE_BYTES) return true;
  const starts = Array.from({ length: SAMPLES }, (_, index) => index * stride);
  const sample = Buffer.concat(starts.map((start) => content.subarray(start, start + SAMPLE_BYTES)));
  return (await compressed(sample, Z_BEST_SPEED)).length < COMPRESSIBLE_RATIO * sample.length;
}

/** Verifies the checksum and the name. Throws ArchiveFileError. */
export function openEnvelope(name: string, file: Bytes): Envelope {
  const end = Math.max(0, file.length - CHECKSUM_BYTES);
  if (!equalBytes(createHash('sha256').update(file.subarray(0, end)).digest(), file.subarray(end))) {
    throw new ArchiveFileError(name, 'is corrupt: its checksum does not match');
  }
  const lineEnd = file.indexOf(LINE_FEED);
  const header = JSON.parse(Buffer.from(file.subarray(0, lineEnd)).toString()) as Header;
  if (header.name !== name) throw new ArchiveFileError(name, `is corrupt: it is a copy of ${header.name}`);
  return { ...header, body: file.subarray(lineEnd + 1, end) };
}

/** Decrypts and decompresses. Rejects with ArchiveFileError, or with an Error if the key is missing or wrong. */
export async function contentOf({ name, encrypted, body }: Envelope, decrypt: Decrypt | undefined): Promise<Buffer> {
  let packed = body;
  if (encrypted) {
    if (decrypt === undefined) throw new Error('the archive is encrypted: give the age key file with --identity');
    packed = await decrypt(body).catch((cause: unknown) => {
      throw new Error(`${name} cannot be decrypted with the keys in --identity: ${messageOf(cause)}`, { cause });
    });
  }
  return await promisify(gunzip)(packed, { chunkSize: chunkSizeFor(packed) }).catch((cause: unknown) => {
    throw new ArchiveFileError(name, `is corrupt: ${messageOf(cause)}`, { cause });
  });
}
