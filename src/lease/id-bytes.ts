/** Converts ids of 64 bits for a page tree: to the first eight bytes of a key, or to two words stored with a key. */

import { type Key, keyOf } from '../base/index.ts';
import type { PageKey } from '../tree/index.ts';

export const ID_BYTES = 8;
export const ID_WORDS = 2;

/** Three views of the id that is being converted. It is big-endian, so keys sort as unsigned ids do. */
const ID = new DataView(new ArrayBuffer(ID_BYTES));
const ID_AS_BYTES = new Uint8Array(ID.buffer);
const ID_AS_WORDS = new Uint32Array(ID.buffer);

export function keyOfId(id: bigint): Key {
  ID.setBigInt64(0, id);
  return keyOf(ID_AS_BYTES);
}

/** Makes `into` the id's bytes followed by `rest`, and returns it. */
export function pageKeyOf(into: PageKey, id: bigint, rest: Key = ''): PageKey {
  ID.setBigInt64(0, id);
  for (let i = 0; i < ID_BYTES; i++) into.bytes[i] = ID_AS_BYTES[i] as number;
  into.set(rest, ID_BYTES);
  return into;
}

export function idAt(words: Uint32Array, at: number): bigint {
  ID_AS_WORDS[0] = words[at] as number;
  ID_AS_WORDS[1] = words[at + 1] as number;
  return ID.getBigInt64(0);
}

export function setIdAt(words: Uint32Array, at: number, id: bigint): void {
  ID.setBigInt64(0, id);
  words[at] = ID_AS_WORDS[0] as number;
  words[at + 1] = ID_AS_WORDS[1] as number;
}
