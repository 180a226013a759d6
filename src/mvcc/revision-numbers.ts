/**
 * A revision of a key as eight numbers of 32 bits. The newest revision is stored with the key, the older ones in
 * chains.
 *
 *     main, low | main, high (21 bits) and version, high (11) | version, low | create, low | create, high | sub | older
 *     | bytes of the value
 *
 * `older` is the link to the revision before it (revision-chains.ts), 0 if there is none. A version of 0 is a
 * tombstone.
 */

import { assert } from '../base/index.ts';

/** A put of a key: main.sub is the position of its record. */
export interface KeyRevision {
  readonly main: number;
  readonly sub: number;
  /** The revision that began the generation. */
  readonly createRevision: number;
  /** Puts since the generation began, this one included: 1 or more. */
  readonly version: number;
}

export const REVISION_NUMBERS = 8;
const MAIN = 0;
const HIGH = 1;
const VERSION = 2;
const CREATE = 3;
const CREATE_HIGH = 4;
const SUB = 5;
const OLDER = 6;
const VALUE_BYTES = 7;

const WORD = 0x1_0000_0000;
const MAIN_HIGH_BITS = 21;
const MAIN_HIGH_MASK = (1 << MAIN_HIGH_BITS) - 1;
/** 43 bits. A key that is put ten thousand times a second reaches that after 27 years. */
const VERSION_MAX = 2 ** (32 + 32 - MAIN_HIGH_BITS) - 1;

export function mainAt(words: Uint32Array, at: number): number {
  return (words[at + MAIN] as number) + ((words[at + HIGH] as number) & MAIN_HIGH_MASK) * WORD;
}

export function subAt(words: Uint32Array, at: number): number {
  return words[at + SUB] as number;
}

export function isPutAt(words: Uint32Array, at: number): boolean {
  return ((words[at + VERSION] as number) | ((words[at + HIGH] as number) >>> MAIN_HIGH_BITS)) !== 0;
}

export function versionAt(words: Uint32Array, at: number): number {
  return (words[at + VERSION] as number) + ((words[at + HIGH] as number) >>> MAIN_HIGH_BITS) * WORD;
}

export function createRevisionAt(words: Uint32Array, at: number): number {
  return (words[at + CREATE] as number) + (words[at + CREATE_HIGH] as number) * WORD;
}

export function valueBytesAt(words: Uint32Array, at: number): number {
  return words[at + VALUE_BYTES] as number;
}

export function olderAt(words: Uint32Array, at: number): number {
  return words[at + OLDER] as number;
}

export function setOlderAt(words: Uint32Array, at: number, older: number): void {
  words[at + OLDER] = older;
}

/** The revision, if it is a put, else undefined. */
export function revisionAt(words: Uint32Array, at: number): KeyRevision | undefined {
  const version = versionAt(words, at);
  if (version === 0) return undefined;
  return { main: mainAt(words, at), sub: subAt(words, at), createRevision: createRevisionAt(words, at), version };
}

/** Writes all numbers but `older`. */
export function writeRevision(
  words: Uint32Array,
  at: number,
  main: number,
  sub: number,
  createRevision: number,
  version: number,
  valueBytes: number,
): void {
  assert(version <= VERSION_MAX, 'a key with more versions than can be counted');
  words[at + MAIN] = main;
  words[at + HIGH] = Math.floor(main / WORD) | (Math.floor(version / WORD) << MAIN_HIGH_BITS);
  words[at + VERSION] = version;
  words[at + CREATE] = createRevision;
  words[at + CREATE_HIGH] = Math.floor(createRevision / WORD);
  words[at + SUB] = sub;
  words[at + VALUE_BYTES] = valueBytes;
}
