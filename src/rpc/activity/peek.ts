/**
 * Reads the first fields of an encoded response in place. A response may be in fragments and of any size, and this runs
 * for every message, so nothing is joined or decoded, except by `decoded`. It relies on fields being in ascending
 * order, as etcd and this server write them.
 */

import type { Bytes } from '../../base/index.ts';
import { byteAt, type EncodedMessage, joined } from '../../codec/index.ts';

const HEADER_TAG = 0x0a;
const REVISION = 3;
const VARINT_BYTES_MAX = 10;

/** The revision in the header; 0 if there is none, or if the message is produced while it is sent. */
export function revisionOf(message: EncodedMessage): number {
  return byteAt(message, 0) === HEADER_TAG ? numberAt(message, find(message, 2, REVISION)) : 0;
}

/** A varint field that follows the header and other varint fields; 0 if it is not there. */
export function numberField(message: EncodedMessage, field: number): number {
  return numberAt(message, find(message, bodyOf(message), field));
}

/** A 30-bit hash of such a field. It stands for a 64-bit id without the cost of a bigint. */
export function hashOfField(message: EncodedMessage, field: number): number {
  const from = find(message, bodyOf(message), field);
  if (from < 0) return 0;
  let hash = 0;
  for (let at = from, end = endOfVarint(message, from); at < end; at++) {
    hash = Math.imul(hash ^ byteAt(message, at), 0x0100_0193);
  }
  return hash >>> 2;
}

/** A whole, small response. Undefined if it is malformed: a replica passes on whatever its upstream sends. */
export function decoded<T>(type: { decode(bytes: Bytes): T }, message: EncodedMessage): T | undefined {
  try {
    return type.decode(joined(message));
  } catch {
    // The client gets the same bytes, and reports the error.
    return undefined;
  }
}

/** A header is shorter than 128 bytes, so its length is one byte. */
function bodyOf(message: EncodedMessage): number {
  return byteAt(message, 0) === HEADER_TAG ? 2 + byteAt(message, 1) : 0;
}

/** The offset of a field's value in a run of varint fields, or -1. */
function find(message: EncodedMessage, from: number, field: number): number {
  for (let at = from; ; at = endOfVarint(message, at + 1)) {
    const tag = byteAt(message, at);
    if (tag === field * 8) return at + 1;
    if (tag === 0 || tag > field * 8 || tag % 8 !== 0) return -1;
  }
}

function endOfVarint(message: EncodedMessage, from: number): number {
  let at = from;
  while (byteAt(message, at) >= 0x80 && at - from < VARINT_BYTES_MAX) at++;
  return at + 1;
}

function numberAt(message: EncodedMessage, from: number): number {
  if (from < 0) return 0;
  let value = 0;
  for (let at = from, scale = 1; at - from < VARINT_BYTES_MAX; at++, scale *= 0x80) {
    const byte = byteAt(message, at);
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) break;
  }
  return value;
}
