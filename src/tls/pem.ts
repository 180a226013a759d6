/**
 * Reads certificates, keys and revocation lists from files, as people save them. PEM is text, so it may come in UTF-16,
 * with other line ends, with notes around the blocks, or on one line with '\n' where a line should end:
 *
 *     Bag Attributes: ...
 *     -----BEGIN CERTIFICATE-----
 *     MIIB...                             the DER form, in base64
 *     -----END CERTIFICATE-----
 *
 * Bare DER is accepted, too. The text of an error continues the file's name: "... has no private key: it is empty".
 */

import { createPrivateKey, createPublicKey, type KeyObject, X509Certificate } from 'node:crypto';
import { encodingOf } from '../base/index.ts';
import { DerError, readDer } from './der.ts';

interface Block {
  /** 'CERTIFICATE', or DER if the file is not PEM. */
  readonly label: string;
  readonly der: Buffer;
  readonly isEncrypted: boolean;
}

const DER = 'DER';
/** Every DER form here is a SEQUENCE, which begins with this byte. */
const DER_SEQUENCE = 0x30;
const BLOCK = /-----BEGIN (?<label>[A-Z0-9 ]+)-----(?<body>[^]*?)-----END \k<label>-----/g;
const LINE = /.{1,64}/g;

/** All certificates, in order. Throws an Error that says what is wrong with the file. */
export function certificatesIn(file: Buffer): X509Certificate[] {
  const blocks = blocksIn(file, 'certificate', /^(?:X509 |TRUSTED )?CERTIFICATE$/);
  return blocks.map((block) => read(file, 'certificate', block, ({ der }) => new X509Certificate(der)));
}

/** The first private key. Throws an Error that says what is wrong with the file. */
export function privateKeyIn(file: Buffer): KeyObject {
  const [block] = blocksIn(file, 'private key', /PRIVATE KEY$/);
  if (block.isEncrypted) {
    throw new Error(
      'has a private key with a password, which cannot be given: `openssl pkey -in OLD -out NEW` removes it',
    );
  }
  return read(file, 'private key', block, ({ label, der }) =>
    label === DER ? keyInDer(der) : createPrivateKey(pemOf(label, der)),
  );
}

/**
 * The public key of the first public key, certificate or private key. Throws an Error that says what is wrong with the
 * file.
 */
export function publicKeyIn(file: Buffer): KeyObject {
  const [block] = blocksIn(file, 'public key', /(?:PUBLIC KEY|PRIVATE KEY|CERTIFICATE)$/);
  if (block.label.endsWith('PRIVATE KEY')) return createPublicKey(privateKeyIn(file));
  return read(file, 'public key', block, ({ label, der }) => {
    if (label.endsWith('CERTIFICATE')) return new X509Certificate(der).publicKey;
    if (label !== DER) return createPublicKey(pemOf(label, der));
    return createPublicKey({ key: der, format: 'der', type: 'spki' });
  });
}

/** All revocation lists in DER form. Throws an Error that says what is wrong with the file. */
export function revocationListsIn(file: Buffer): Buffer[] {
  return blocksIn(file, 'revocation list', /^X509 CRL$/).map(({ der }) => der);
}

/** A block in the form that OpenSSL reads. */
export function pemOf(label: string, der: Buffer): string {
  const lines = der.toString('base64').match(LINE) ?? [];
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`;
}

/** The blocks whose label is one of `wanted`, or all parts of a file that is not PEM. */
function blocksIn(file: Buffer, what: string, wanted: RegExp): [Block, ...Block[]] {
  const all = pemBlocks(new TextDecoder(encodingOf(file)).decode(file));
  const isBare = all.length === 0 && file[0] === DER_SEQUENCE;
  const [first, ...others] = isBare
    ? derParts(file).map((der) => ({ label: DER, der, isEncrypted: false }))
    : all.filter(({ label }) => wanted.test(label));
  if (first === undefined) throw new Error(`has no ${what}: ${contentOf(file, all)}`);
  return [first, ...others];
}

/** DER files may be joined like PEM files, also with line ends between them. */
function derParts(file: Buffer): Buffer[] {
  const parts: Buffer[] = [];
  for (let rest = file; rest[0] === DER_SEQUENCE; ) {
    let end = firstValueBytes(rest);
    parts.push(rest.subarray(0, end));
    while (rest[end] === 0x0a || rest[end] === 0x0d) end++;
    rest = rest.subarray(end);
  }
  return parts;
}

function firstValueBytes(der: Buffer): number {
  try {
    const [first] = readDer(der);
    const content = first?.content ?? der;
    return content.byteOffset + content.length - der.byteOffset;
  } catch (error) {
    if (!(error instanceof DerError)) throw error;
    // The reader of this part says what is wrong with it.
    return der.length;
  }
}

function pemBlocks(text: string): Block[] {
  return Array.from(text.matchAll(BLOCK), ({ groups: { label = '', body = '' } = {} }) => ({
    label,
    der: Buffer.from(body.replaceAll(/\\[nr]/g, ''), 'base64'),
    isEncrypted: label.startsWith('ENCRYPTED') || body.includes('ENCRYPTED'),
  }));
}

function read<T>(file: Buffer, what: string, block: Block, make: (block: Block) => T): T {
  try {
    return make(block);
  } catch (error) {
    const problem =
      block.label === DER ? `has no ${what}: ${contentOf(file, [])}` : `has a ${what} that cannot be read`;
    throw new Error(problem, { cause: error });
  }
}

function keyInDer(der: Buffer): KeyObject {
  let problem: unknown;
  for (const type of ['pkcs8', 'pkcs1', 'sec1'] as const) {
    try {
      return createPrivateKey({ key: der, format: 'der', type });
    } catch (error) {
      problem = error;
    }
  }
  throw problem;
}

/** Says what a wrong file contains, and how to convert it. */
function contentOf(file: Buffer, blocks: readonly Block[]): string {
  if (file.length === 0) return 'it is empty';
  const labels = blocks.map(({ label }) => label);
  if (labels.includes('PKCS7')) return 'it is PKCS#7: `openssl pkcs7 -print_certs -in OLD -out NEW` converts it';
  if (labels.length > 0) return `it has ${[...new Set(labels)].join(', ')}`;
  // A SEQUENCE that begins with the version 3.
  if (file[0] === DER_SEQUENCE && file.subarray(2, 7).includes(Buffer.of(2, 1, 3))) {
    return 'it is PKCS#12: `openssl pkcs12 -nodes -in OLD -out NEW` converts it';
  }
  return file[0] === DER_SEQUENCE ? 'it is DER of another kind' : 'it is neither PEM nor DER';
}
