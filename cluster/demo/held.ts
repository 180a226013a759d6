/** What the demo keeps of a key-value that a watcher was notified of, or that was read. */

import { crc32 } from 'node:zlib';
import type { KeyValue } from '../../src/client/index.ts';

export interface Held {
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly crc: number;
}

export function heldOf(kv: KeyValue): Held {
  return {
    createRevision: kv.createRevision,
    modRevision: kv.modRevision,
    version: kv.version,
    crc: crc32(kv.value),
  };
}

/** Converts a key to text with one character for each byte. */
export function textOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1');
}
