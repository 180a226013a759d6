/**
 * The header blocks that the server sends: complete HEADERS frames, made once. A stream only writes its id into its
 * copy.
 *
 *     headers        :status 200, content-type, grpc-accept-encoding    first
 *     trailers       grpc-status, grpc-message                          last
 *     trailers only  both in one                                        an error before any message
 *     rejection      :status 415                                        the request is not gRPC
 *     http           :status 200, content-type, ...                     the response to a plain HTTP request
 *
 * Fields are literals that the client does not store (RFC 7541, 6.2.2), so a block means the same on every connection
 * at any time. Indexed fields would save about thirty bytes a call, and need a block of its own for each connection.
 */

import { Status } from '../../base/index.ts';
import { CallError } from '../call-status.ts';
import type { CallStatus } from '../port.ts';
import { FRAME_BYTES_MAX, FRAME_HEADER_BYTES, FrameFlag, FrameType, writeUint32 } from './frame.ts';
import { STATIC_TABLE } from './header-table.ts';
import { HEADER_BLOCK_BYTES_MAX } from './limits.ts';

type NameValue = readonly [name: string, value: string];

/** The longest status text, so that it fits into a frame with the other fields. */
const STATUS_TEXT_BYTES_MAX = 8 * 1024;

/** "The table has the size 0", which is said once on a connection. */
const TABLE_SIZE_BYTES = 1;

const RESPONSE: readonly NameValue[] = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
  ['grpc-accept-encoding', 'identity,gzip'],
];

/** Before the first message. */
export const RESPONSE_HEADERS: Buffer = headersFrame(RESPONSE, false);

const OK_TRAILERS: Buffer = headersFrame([['grpc-status', '0']], true);

export function trailers(status: CallStatus): Buffer {
  return status.code === Status.ok ? OK_TRAILERS : headersFrame(statusFields(status), true);
}

/** For a call that ends before any message was sent. */
export function trailersOnly(status: CallStatus): Buffer {
  return headersFrame([...RESPONSE, ...statusFields(status)], true);
}

/** For a request that is not gRPC. */
export function httpRejection(httpStatus: number): Buffer {
  return headersFrame([[':status', String(httpStatus)]], true);
}

/** For the response to such a request. Names become lower case, as HTTP/2 demands. */
export function httpHeaders(httpStatus: number, headers: Readonly<Record<string, string>>): Buffer {
  const fields = Object.entries(headers).map(([name, value]): NameValue => [name.toLowerCase(), value]);
  return headersFrame([[':status', String(httpStatus)], ...fields], false);
}

function statusFields({ code, message }: CallStatus): NameValue[] {
  const text = Buffer.from(message).subarray(0, STATUS_TEXT_BYTES_MAX / 3);
  const fields: NameValue[] = [['grpc-status', String(code)]];
  if (code !== Status.ok && text.length > 0) fields.push(['grpc-message', percentEncoded(text)]);
  return fields;
}

/** gRPC's encoding of text in a header: the percent sign, and everything that is not printable ASCII, as %XX. */
function percentEncoded(text: Buffer): string {
  let encoded = '';
  for (const byte of text) {
    const isPlain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    encoded += isPlain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return encoded;
}

/** A complete HEADERS frame. If it is longer than a frame may be, it is sent as `continued` gives it. */
export function headersFrame(fields: readonly NameValue[], isEndOfStream: boolean): Buffer {
  const block = headerBlock(fields);
  // The receiver would end the connection, with all other calls on it.
  if (block.length + TABLE_SIZE_BYTES > HEADER_BLOCK_BYTES_MAX) {
    throw new CallError({ code: Status.resourceExhausted, message: 'the metadata is too large' });
  }
  const frame = Buffer.alloc(FRAME_HEADER_BYTES + block.length);
  writeUint32(frame, 0, block.length * 256 + FrameType.headers);
  frame[4] = FrameFlag.endHeaders | (isEndOfStream ? FrameFlag.endStream : 0);
  block.copy(frame, FRAME_HEADER_BYTES);
  return frame;
}

/**
 * The same frame, with an update of the table size to 0 (RFC 7541, section 4.2). A receiver that allows less than the
 * default expects it before the first field.
 */
export function withoutTable(headers: Buffer): Buffer {
  const frame = Buffer.alloc(headers.length + TABLE_SIZE_BYTES);
  headers.copy(frame, 0, 0, FRAME_HEADER_BYTES);
  writeUint32(frame, 0, (frame.length - FRAME_HEADER_BYTES) * 256 + FrameType.headers);
  frame[FRAME_HEADER_BYTES] = 0x20;
  headers.copy(frame, FRAME_HEADER_BYTES + TABLE_SIZE_BYTES, FRAME_HEADER_BYTES);
  return frame;
}

/** Divides a HEADERS frame that is too long: the rest follows in CONTINUATION frames (RFC 9113, section 6.10). */
export function* continued(headers: Buffer): Iterable<Buffer> {
  for (let at = FRAME_HEADER_BYTES; at < headers.length; at += FRAME_BYTES_MAX) {
    const part = headers.subarray(at, at + FRAME_BYTES_MAX);
    const isFirst = at === FRAME_HEADER_BYTES;
    const isLast = at + part.length === headers.length;
    const frame = Buffer.alloc(FRAME_HEADER_BYTES + part.length);
    writeUint32(frame, 0, part.length * 256 + (isFirst ? FrameType.headers : FrameType.continuation));
    frame[4] = (isFirst ? headers.readUint8(4) & FrameFlag.endStream : 0) | (isLast ? FrameFlag.endHeaders : 0);
    part.copy(frame, FRAME_HEADER_BYTES);
    yield frame;
  }
}

/** The block of these fields. It does not use or change the header table. */
export function headerBlock(fields: readonly NameValue[]): Buffer {
  return Buffer.concat(fields.map(([name, value]) => encodedField(name, value)));
}

function encodedField(name: string, value: string): Buffer {
  const whole = STATIC_TABLE.findIndex((entry) => entry.name === name && entry.value === value && value !== '');
  if (whole >= 0) return integer(0x80, 0x7f, whole + 1);
  const index = STATIC_TABLE.findIndex((entry) => entry.name === name) + 1;
  return Buffer.concat([integer(0, 0x0f, index), ...(index === 0 ? [text(name)] : []), text(value)]);
}

function text(value: string): Buffer {
  const bytes = Buffer.from(value, 'latin1');
  return Buffer.concat([integer(0, 0x7f, bytes.length), bytes]);
}

/**
 * A number in the bits of `mask`, with `above` in the bits above them; what does not fit follows in more bytes (RFC
 * 7541, 5.1).
 */
function integer(above: number, mask: number, value: number): Buffer {
  if (value < mask) return Buffer.of(above | value);
  const bytes = [above | mask];
  let rest = value - mask;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes.push((rest & 0x7f) | 0x80);
  return Buffer.from([...bytes, rest]);
}
