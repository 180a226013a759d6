/**
 * The CRC-32C of base/crc32c.ts, computed by the CPU's own instruction (@node-rs/crc32). Every value is checksummed for
 * the log and for the store. A native call costs about 0.3 us, so short inputs stay in JavaScript.
 */

import { createRequire } from 'node:module';
import type * as Native from '@node-rs/crc32';
import { type Bytes, crc32c, messageOf } from '../base/index.ts';

/** From this length on the native call is faster. */
export const NATIVE_BYTES_MIN = 320;

let native: ((bytes: Bytes, seed: number) => number) | undefined;

/** The package has no binary for some platforms, and `npm install --omit=optional` leaves it out. */
function load(): NonNullable<typeof native> {
  try {
    return (createRequire(import.meta.url)('@node-rs/crc32') as typeof Native).crc32c;
  } catch (error) {
    process.emitWarning(`@node-rs/crc32 cannot be loaded, so checksums take longer: ${messageOf(error)}`);
    return crc32c;
  }
}

/** Takes and returns the same as crc32c. */
export function quickCrc32c(bytes: Bytes, seed = 0, from = 0, to: number = bytes.length): number {
  if (to - from < NATIVE_BYTES_MIN) return crc32c(bytes, seed, from, to);
  native ??= load();
  // Not subarray(): that of a Buffer is several times slower.
  const part = to - from === bytes.length ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset + from, to - from);
  return native(part, seed >>> 0);
}
