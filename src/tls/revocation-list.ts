/**
 * Reads which certificates a CA has revoked (RFC 5280, section 5).
 *
 *     CertificateList  { TBSCertList { [version], algorithm, issuer, thisUpdate, [nextUpdate], [revoked] } ... }
 *     revoked          { serial, ... } ...
 *     Certificate      { TBSCertificate { [0 version], serial, algorithm, issuer, ... } ... }
 *
 * OpenSSL could check the lists, but it rejects every certificate when a list has expired, or when one CA
 * of a chain has no list. etcd only looks up the serial number, and so does this code. The operator provides the lists,
 * so their signatures are not checked.
 */

import { DerError, type DerValue, readDer } from './der.ts';

export interface RevocationList {
  readonly issuer: string;
  /** Hexadecimal, as in certificates. */
  readonly serials: ReadonlySet<string>;
  /** The date of the next list, in milliseconds since 1970; undefined if the list has none. */
  readonly nextUpdate: number | undefined;
}

const EMPTY: Buffer = Buffer.alloc(0);

const INTEGER = 0x02;
const SEQUENCE = 0x30;
const UTC_TIME = 0x17;
const GENERALIZED_TIME = 0x18;
const BMP_STRING = 0x1e;
const VERSION = 0xa0;

/** Throws DerError. */
export function readRevocationList(der: Buffer): RevocationList {
  const parts = signedPart(der);
  if (parts[0]?.type === INTEGER) parts.shift();
  const [, issuer, , ...rest] = parts;
  if (issuer === undefined) throw new DerError('a list without an issuer');
  const nextUpdate = rest.find(({ type }) => type === UTC_TIME || type === GENERALIZED_TIME);
  const revoked = rest.find(({ type }) => type === SEQUENCE);
  const serials = new Set<string>();
  if (revoked !== undefined) for (const { content } of readDer(revoked.content)) serials.add(serialIn(content));
  return {
    issuer: nameOf(issuer),
    serials,
    nextUpdate: nextUpdate === undefined ? undefined : timeOf(nextUpdate),
  };
}

/** The issuer of a certificate, and its serial number. Throws DerError. */
export function originOf(certificate: Buffer): { readonly issuer: string; readonly serial: string } {
  const parts = signedPart(certificate);
  if (parts[0]?.type === VERSION) parts.shift();
  const [serial, , issuer] = parts;
  if (serial === undefined || issuer === undefined) throw new DerError('a certificate without an issuer');
  return { serial: serial.content.toString('hex'), issuer: nameOf(issuer) };
}

function signedPart(der: Buffer): DerValue[] {
  const [whole] = readDer(der);
  const [signed] = readDer(whole?.content ?? EMPTY);
  return [...readDer(signed?.content ?? EMPTY)];
}

function serialIn(entry: Buffer): string {
  const [serial] = readDer(entry);
  if (serial?.type !== INTEGER) throw new DerError('an entry without a serial number');
  return serial.content.toString('hex');
}

/** Names are equal in any text encoding and in any case (section 7.1). */
function nameOf(name: DerValue): string {
  const attributes = [...readDer(name.content)].flatMap(({ content }) => [...readDer(content)]);
  const texts = attributes.map(({ content }) => {
    const [kind, value] = readDer(content);
    if (kind === undefined || value === undefined) throw new DerError('a name without a value');
    const text = new TextDecoder(value.type === BMP_STRING ? 'utf-16be' : 'utf-8').decode(value.content);
    return `${kind.content.toString('hex')}=${text.trim().replaceAll(/\s+/g, ' ').toLowerCase()}`;
  });
  return JSON.stringify(texts);
}

/** 'YYMMDDhhmmssZ', or the same with four digits of the year. */
function timeOf({ type, content }: DerValue): number {
  const text = content.toString('latin1');
  const full = type === GENERALIZED_TIME ? text : `${Number(text.slice(0, 2)) < 50 ? '20' : '19'}${text}`;
  const at = Date.parse(full.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/, '$1-$2-$3T$4:$5:$6Z'));
  if (Number.isNaN(at)) throw new DerError(`a time that is none: ${text}`);
  return at;
}
