/**
 * The keys that a client sees: all keys, or those that begin with a prefix. The prefix is hidden from the client:
 *
 *     within 'team-a/'      get('x')                ->  key 'team-a/x'
 *                           get('', prefix)         ->  from 'team-a/' to 'team-a0'
 *     a response             'team-a/x'              ->  'x'
 */

import { type Bytes, bytesOf, EMPTY_BYTES, KEY_INFINITY, keyOf, prefixEnd } from '../../base/index.ts';
import { type BytesInput, bytesOfInput, type Extent, textOf } from './key-input.ts';

/** The fields of a request that name its keys. */
export interface WireRange {
  readonly key: Bytes;
  readonly range_end: Bytes;
}

/** As range_end: all keys from `key` on. As a key: the first possible one. */
const ZERO: Bytes = Uint8Array.of(0);

/** Not every truthy value counts, because `{ prefix: 'a/' }` with an empty key would mean all keys. */
export const isRange = (value: unknown): boolean => value === true || value === 1 || value === 'true';

export class Keyspace {
  readonly #prefix: Bytes;
  /** Where the keys with this prefix end. */
  readonly #end: Bytes;

  constructor(prefix: Bytes) {
    this.#prefix = prefix;
    this.#end = endOf(prefix);
  }

  get prefix(): string {
    return textOf(this.#prefix);
  }

  within(prefix: BytesInput): Keyspace {
    return new Keyspace(Buffer.concat([this.#prefix, bytesOfInput(prefix, 'the prefix')]));
  }

  /** Returns the fields for a key or a range. An empty prefix, or `fromKey` with an empty key, means all keys. */
  range(key: BytesInput, extent: Extent): WireRange {
    const bytes = bytesOfInput(key, 'the key');
    if (isRange(extent.prefix)) {
      return bytes.length === 0
        ? { key: this.#key(ZERO), range_end: this.#end }
        : { key: this.#key(bytes), range_end: endOf(this.#key(bytes)) };
    }
    if (isRange(extent.fromKey)) return { key: this.#key(bytes.length === 0 ? ZERO : bytes), range_end: this.#end };
    const end = extent.end === undefined ? EMPTY_BYTES : bytesOfInput(extent.end, 'the end');
    if (end.length === 1 && end[0] === 0) return { key: this.#key(bytes), range_end: this.#end };
    return { key: this.#key(bytes), range_end: this.#key(end) };
  }

  /** Whether the client sees a key of the store. */
  has(key: Bytes): boolean {
    return this.#prefix.every((byte, at) => key[at] === byte);
  }

  /** Returns a key as the client sees it, without the prefix. */
  seen(key: Bytes): Bytes {
    return this.#prefix.length === 0 ? key : key.subarray(this.#prefix.length);
  }

  /** Adds the prefix. An empty key stays empty, so that the server rejects it. */
  #key(bytes: Bytes): Bytes {
    return this.#prefix.length === 0 || bytes.length === 0 ? bytes : Buffer.concat([this.#prefix, bytes]);
  }
}

export const WHOLE_STORE: Keyspace = new Keyspace(EMPTY_BYTES);

/** The range_end of all keys that begin with `prefix`. */
function endOf(prefix: Bytes): Bytes {
  const end = prefixEnd(keyOf(prefix));
  return end === KEY_INFINITY ? ZERO : bytesOf(end);
}
