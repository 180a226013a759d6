/** JSON in keys' values: `client.put('site', json({ color: 'red' }))`, and `jsonOf(kv.value).color`. */

import type { Bytes } from '../../base/index.ts';
import { textOf } from './key-input.ts';

/** The JSON text of a value. Throws a TypeError if there is none, as for undefined and functions. */
export function json(value: unknown): string {
  const text = JSON.stringify(value) as string | undefined;
  if (text === undefined) throw new TypeError(`JSON has no text for ${typeof value}`);
  return text;
}

/**
 * The value that JSON text stands for; undefined for undefined. Throws a SyntaxError if the text is not JSON. `T` is
 * the type that the caller expects. It is not checked.
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the caller knows the type, as with JSON.parse
export function jsonOf<T = unknown>(bytes: Bytes): T;
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- as above
export function jsonOf<T = unknown>(bytes: Bytes | undefined): T | undefined;
export function jsonOf(bytes: Bytes | undefined): unknown {
  return bytes === undefined ? undefined : JSON.parse(textOf(bytes));
}
