/** Snappy, the compression of LevelDB's blocks. wasm/blocks.ts does the work. */

import { type Bytes, EMPTY_BYTES } from '../base/index.ts';
import { compiled, compiledMemory, FREE_FROM, SLACK_BYTES } from './compiled.ts';
import { VarintReader } from './varint.ts';

/** A copy element of 3 bytes gives 64. A longer length is damage, and would only waste memory. */
const RATIO_MAX = 32;

/** The most that compress() writes for so many bytes. */
export const snappyBytesMax = (bytes: number): number => 32 + bytes + Math.ceil(bytes / 6);

/**
 * Decompresses the bytes between `at` and `end`. The result lies in `room` if that is large enough. Undefined if the
 * bytes are corrupt.
 */
export function decompressSnappy(from: Bytes, at: number, end: number, room: Bytes = EMPTY_BYTES): Bytes | undefined {
  const numbers = new VarintReader(from, at);
  const length = numbers.next();
  if (numbers.at > end || length > (end - at) * RATIO_MAX) return undefined;
  const packedEnd = FREE_FROM + end - numbers.at;
  const plainAt = packedEnd + SLACK_BYTES;
  const memory = compiledMemory(end - at + length + 2 * SLACK_BYTES);
  memory.set(new Uint8Array(from.buffer, from.byteOffset + numbers.at, end - numbers.at), FREE_FROM);
  if (!compiled().decompress(FREE_FROM, packedEnd, plainAt, length)) return undefined;
  const to = room.length >= length ? room : new Uint8Array(length);
  to.set(new Uint8Array(memory.buffer, plainAt, length));
  return new Uint8Array(to.buffer, to.byteOffset, length);
}
