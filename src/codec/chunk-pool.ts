/**
 * A pool of memory chunks for large responses. They are reused once the response is sent.
 *
 *     takeChunk -> a response is written -> its parts go to a socket -> returnChunks -> takeChunk ...
 *
 * Without the pool, the garbage collector returns chunks to the system in bulk, and the system must find and clear
 * pages for each new one. That was a quarter of the cost of a range of a thousand keys. The chunks of a response that
 * is never sent, because its client has gone, are left to the collector.
 */

import type { Bytes } from '../base/index.ts';

export const CHUNK_BYTES_MAX: number = 64 * 1024;

/** Unused chunks that are kept: enough for a page of 500 large objects. */
const CHUNKS_KEPT_MAX = 128;

const kept: Bytes[] = [];

/** A chunk of CHUNK_BYTES_MAX bytes. Its content is undefined. */
export function takeChunk(): Bytes {
  return kept.pop() ?? Buffer.allocUnsafeSlow(CHUNK_BYTES_MAX);
}

/** Returns chunks that nobody reads any more: they will be overwritten or freed. */
export function returnChunks(chunks: readonly Bytes[]): void {
  for (const chunk of chunks) {
    if (kept.length < CHUNKS_KEPT_MAX) kept.push(chunk);
    // An old buffer is freed only by a full collection. Its memory moves to a new one, which the next scavenge frees.
    else structuredClone(chunk.buffer, { transfer: [chunk.buffer as ArrayBuffer] });
  }
}
