/**
 * The shapes and numbers of HTTP/2 (RFC 9113): the layout of frames, their types, and the errors that end a connection.
 *
 *     +-----------+------+-------+---+-----------+---------+
 *     | length 24 | type | flags | 0 | stream 31 | payload |      stream 0: the connection itself
 *     +-----------+------+-------+---+-----------+---------+
 */

export const FRAME_HEADER_BYTES = 9;

/** The largest payload, in both directions: what every peer must accept. Larger frames would only delay others. */
export const FRAME_BYTES_MAX = 16_384;

/** What a client says first. */
export const PREFACE: Buffer = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');

/** The last stream that a connection can have. A client that needs more opens another connection. */
export const STREAM_ID_MAX: number = 2 ** 31 - 1;

/** The initial size of every flow-control window, until a setting changes it. */
export const WINDOW_BYTES_INITIAL = 65_535;

/** No window may grow beyond this. */
export const WINDOW_BYTES_MAX: number = 2 ** 31 - 1;

export const FrameType = {
  data: 0,
  headers: 1,
  priority: 2,
  resetStream: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const FrameFlag = { endStream: 1, ack: 1, endHeaders: 4, padded: 8, priority: 32 } as const;

export const SettingId = {
  headerTableSize: 1,
  enablePush: 2,
  streamsMax: 3,
  initialWindowSize: 4,
  frameBytesMax: 5,
  headerListBytesMax: 6,
} as const;

export const Http2Code = {
  noError: 0,
  protocolError: 1,
  internalError: 2,
  flowControlError: 3,
  streamClosed: 5,
  frameSizeError: 6,
  refusedStream: 7,
  cancel: 8,
  compressionError: 9,
  enhanceYourCalm: 11,
  http11Required: 13,
} as const;
export type Http2Code = (typeof Http2Code)[keyof typeof Http2Code];

/** The client has broken a rule that ends the connection. `message` goes to it in GOAWAY. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError';
  readonly code: Http2Code;

  constructor(code: Http2Code, message: string) {
    super(message);
    this.code = code;
  }
}

export function readUint32(bytes: Uint8Array, at: number): number {
  return (
    (((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16) | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0)) >>> 0
  );
}

export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

/** The header block in the payload of HEADERS, between the length of padding, a priority, and the padding. */
export function headerBlockIn(flags: number, streamId: number, payload: Buffer): Buffer {
  if ((flags & (FrameFlag.padded | FrameFlag.priority)) === 0) return payload;
  const isPadded = (flags & FrameFlag.padded) !== 0;
  const hasPriority = (flags & FrameFlag.priority) !== 0;
  const from = (isPadded ? 1 : 0) + (hasPriority ? 5 : 0);
  if (payload.length < from) throw new ConnectionError(Http2Code.frameSizeError, 'HEADERS cut off');
  const to = payload.length - (isPadded ? (payload[0] ?? 0) : 0);
  if (to < from) throw new ConnectionError(Http2Code.protocolError, 'too much padding');
  if (hasPriority && dependsOn(payload, from - 5) === streamId) {
    throw new ConnectionError(Http2Code.protocolError, 'a stream that depends on itself');
  }
  return payload.subarray(from, to);
}

/** The stream that a priority names, which begins at `at`. */
export function dependsOn(payload: Buffer, at: number): number {
  return readUint32(payload, at) & 0x7fff_ffff;
}

/** DATA without content, which ends a stream. Its id is put in when it is sent. */
export const END_OF_STREAM: Buffer = Buffer.alloc(FRAME_HEADER_BYTES);
END_OF_STREAM[3] = FrameType.data;
END_OF_STREAM[4] = FrameFlag.endStream;
