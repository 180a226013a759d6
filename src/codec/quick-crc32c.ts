/**
 * The CRC-32C of base/crc32c.ts, by the compiled code of wasm/blocks.ts. Every value is summed for the log and for the
 * store. With a copy into its memory, the compiled code takes a third of the time, and it is quick from its first call.
 *
 * It has an instance of its own: the bytes may lie in the memory of another one (storage/compiled.ts).
 */

import { type Bytes, copyBytes, crc32c } from '../base/index.ts';
import { instantiate } from '../gen/blocks.js';

interface Compiled {
  readonly memory: { readonly buffer: ArrayBuffer };
  readonly crcAfter: (before: number, from: number, end: number) => number;
}

/** Fewer bytes are not worth the copy. */
export const COMPILED_BYTES_MIN = 128;
/** The address of the copy, and how much is copied at a time: it stays in the processor's nearest cache. */
const COPY_AT = 65536;
export const COPY_BYTES_MAX: number = 16 * 1024;

/** Null where there is no WebAssembly, or no address space for its memory. */
let compiled: { readonly crcAfter: Compiled['crcAfter']; readonly memory: Bytes } | null | undefined;

function load(): NonNullable<typeof compiled> | null {
  try {
    const { crcAfter, memory } = instantiate() as Compiled;
    return { crcAfter, memory: new Uint8Array(memory.buffer) };
  } catch {
    return null;
  }
}

/** Takes and returns the same as crc32c. */
export function quickCrc32c(bytes: Bytes, seed = 0, from = 0, to: number = bytes.length): number {
  if (to - from < COMPILED_BYTES_MIN) return crc32c(bytes, seed, from, to);
  if (compiled === undefined) compiled = load();
  if (compiled === null) return crc32c(bytes, seed, from, to);
  let crc = seed | 0;
  for (let at = from; at < to; at += COPY_BYTES_MAX) {
    const end = Math.min(at + COPY_BYTES_MAX, to);
    copyBytes(bytes, at, end, compiled.memory, COPY_AT);
    crc = compiled.crcAfter(crc, COPY_AT, COPY_AT + end - at);
  }
  return crc >>> 0;
}
