/** How results look in a log: console.log and JSON.stringify show text for bytes and take ids of 64 bits. */

import { isUtf8 } from 'node:buffer';
import type { Bytes } from '../base/index.ts';
import { textOf } from './kv/key-input.ts';

/** The name of the method that console.log calls, in Node.js, Bun and Deno. */
const INSPECT = Symbol.for('nodejs.util.inspect.custom');

type Inspect = (value: unknown, options: object) => string;

/** Makes console.log show the objects of a class as `name` and the fields that `describe` returns. */
export function printAs<T extends object>(name: string, prototype: T, describe: (self: T) => object): void {
  Object.defineProperty(prototype, INSPECT, {
    value(this: T, _depth: number, options: object, inspect: Inspect) {
      return `${name} ${inspect(describe(this), options)}`;
    },
  });
}

/** The bytes as text if they are UTF-8, else as base64. */
export function shown(bytes: Bytes): unknown {
  return isUtf8(bytes) ? textOf(bytes) : { base64: Buffer.from(bytes).toString('base64') };
}

const IN_JSON: PropertyDescriptor = {
  value(this: object) {
    return Object.fromEntries(
      Object.entries(this).map(([name, value]) => [name, typeof value === 'bigint' ? String(value) : value]),
    );
  },
};

/**
 * Lets JSON.stringify take a result with bigints in it: as decimal text. The object stays plain in all other respects.
 */
export function withJson<T extends object>(result: T): T {
  return Object.defineProperty(result, 'toJSON', IN_JSON);
}
