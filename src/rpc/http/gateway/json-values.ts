/**
 * Finds the JSON texts in a request body, which arrives in chunks that begin and end anywhere:
 *
 *     {"create_re | quest":{}}  {"cancel_r | equest": ...          ->   {"create_request":{}}
 */

import { isUtf8 } from 'node:buffer';
import type { Bytes } from '../../../base/index.ts';
import { JsonError } from './json-text.ts';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPENING: ReadonlySet<number> = new Set([0x7b, 0x5b]);
const CLOSING: ReadonlySet<number> = new Set([0x7d, 0x5d]);
const SPACE: ReadonlySet<number> = new Set([0x20, 0x09, 0x0a, 0x0d]);

export class JsonValues {
  /** The chunks of the unfinished text. */
  #chunks: Bytes[] = [];
  #bytes = 0;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  /** The bytes of the unfinished text. */
  get keptBytes(): number {
    return this.#bytes;
  }

  /** The texts that end in this chunk, one at a time. Take all before the next chunk. Throws JsonError. */
  *push(chunk: Bytes): Generator<string, void> {
    let from = 0;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at] ?? 0;
      if (at === from && this.#bytes === 0 && SPACE.has(byte)) {
        from++;
        continue;
      }
      if (!this.#endsAt(byte)) continue;
      this.#keep(chunk.subarray(from, at + 1));
      const text = this.#take();
      if (text.trim() !== '') yield text;
      from = at + 1;
    }
    this.#keep(chunk.subarray(from));
  }

  /** The body has ended. Returns the unfinished text, if there is one. Throws JsonError. */
  finish(): string | undefined {
    const text = this.#take().trim();
    return text === '' ? undefined : text;
  }

  /** An object or a list ends with its bracket, anything else with a space. */
  #endsAt(byte: number): boolean {
    if (this.#isInString) {
      if (this.#isEscaped) this.#isEscaped = false;
      else if (byte === BACKSLASH) this.#isEscaped = true;
      else if (byte === QUOTE) this.#isInString = false;
      return false;
    }
    if (byte === QUOTE) this.#isInString = true;
    else if (OPENING.has(byte)) this.#depth++;
    else if (CLOSING.has(byte)) return --this.#depth <= 0;
    return this.#depth === 0 && SPACE.has(byte);
  }

  #keep(chunk: Bytes): void {
    if (chunk.length === 0) return;
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
  }

  #take(): string {
    const bytes = Buffer.concat(this.#chunks);
    if (!isUtf8(bytes)) throw new JsonError('the request is not in UTF-8');
    const text = bytes.toString('utf8');
    this.#chunks = [];
    this.#bytes = 0;
    this.#depth = 0;
    return text;
  }
}
