/**
 * Converts and checks the keys, values and numbers that callers pass: bytes, text and JSON. A wrong type is a TypeError
 * that names the right one.
 */

import type { Bytes } from '../../base/index.ts';

/** Bytes, or text, which stands for its bytes in UTF-8. */
export type BytesInput = Bytes | string;

/** A range of keys that begins with the key of the call. At most one of the three options. */
export interface Extent {
  /** All keys that begin with the key. */
  readonly prefix?: boolean | undefined;
  /** The key and all keys after it. */
  readonly fromKey?: boolean | undefined;
  /** The keys from the key of the call up to this one, without this one. */
  readonly end?: BytesInput | undefined;
}

/** `what` is how the TypeError calls it: 'the value'. */
export function bytesOfInput(input: BytesInput, what = 'it'): Bytes {
  if (typeof input === 'string') return Buffer.from(input);
  if (input instanceof Uint8Array || Object.prototype.toString.call(input) === '[object Uint8Array]') return input;
  const remedy = remedyFor(input);
  const hint = remedy === undefined ? '' : `: ${remedy}`;
  throw new TypeError(`${what} must be text or bytes (a string or a Uint8Array), not ${kindOf(input)}${hint}`);
}

/** How a caller makes text or bytes of another value. */
function remedyFor(input: unknown): string | undefined {
  if (input === undefined || input === null || typeof input === 'function') return undefined;
  if (typeof input !== 'object') return 'String(…) makes text of it';
  if (input instanceof Promise) return 'await it first';
  if (input instanceof ArrayBuffer) return 'new Uint8Array(…) makes bytes of it';
  if (ArrayBuffer.isView(input)) return 'new Uint8Array(….buffer) makes bytes of it';
  if (input instanceof Map || input instanceof Set) return 'json([...it]) makes text of it';
  return 'json(…) makes text of it';
}

/** 'a number', 'an array', 'a Promise'. */
export function kindOf(input: unknown): string {
  if (input === undefined || input === null) return String(input);
  if (typeof input !== 'object') return `a ${typeof input}`;
  const name = Object.prototype.toString.call(input).slice('[object '.length, -1);
  if (name === 'Object' || name === 'Array') return `an ${name.toLowerCase()}`;
  return `${/^[AEIO]/.test(name) ? 'an' : 'a'} ${name}`;
}

/** The value itself where it is short, else its kind. */
export function described(input: unknown): string {
  if (typeof input === 'bigint') return `${input}n`;
  if (typeof input === 'number' || typeof input === 'boolean') return String(input);
  return typeof input === 'string' ? JSON.stringify(input) : kindOf(input);
}

/** An integer that a caller gave, if any. */
export function integerOfInput(input: number | undefined, what: string): number {
  if (input === undefined) return 0;
  if (Number.isSafeInteger(input)) return input;
  const hint = /^\d+$/.test(String(input)) && typeof input !== 'number' ? ': Number(…) makes one of it' : '';
  const limit = Number.isInteger(input) ? ' below 2^53' : '';
  throw new TypeError(`${what} must be an integer${limit}, not ${described(input)}${hint}`);
}

/** A number, or its text from an environment variable. */
export function numberOfInput(input: unknown, what: string): number {
  const number = Number(input);
  if (Number.isNaN(number)) throw new TypeError(`${what} must be a number, not ${described(input)}`);
  return number;
}

/** The TTL of a lease in seconds, a whole number of them. */
export function secondsOfInput(input: number): number {
  if (Number.isFinite(input)) return Math.trunc(input);
  throw new TypeError(`a TTL is a number of seconds, not ${described(input)}`);
}

/** The id of a lease or of a member. */
export function idOfInput(input: bigint | undefined, what = 'a lease'): bigint {
  if (input === undefined) return 0n;
  if (typeof input !== 'bigint') {
    const own = ['lease', 'id'].find(
      (name) => typeof (input as Readonly<Record<string, unknown>> | null)?.[name] === 'bigint',
    );
    const hint = own === undefined ? '' : `: its \`${own}\` is one`;
    throw new TypeError(`${what} is named by its id, which is a bigint (5n), not ${kindOf(input)}${hint}`);
  }
  if (BigInt.asIntN(64, input) !== input && BigInt.asUintN(64, input) !== input) {
    throw new TypeError(`${what} is named by its id, which has 64 bits: ${input} has more`);
  }
  return input;
}

/** Throws a TypeError for what cannot name a lock, an election or a barrier. */
export function checkName(name: string): void {
  if (typeof name !== 'string' || name === '') throw new TypeError(`a name must be text, not ${described(name)}`);
}

/** The text of a key or a value. Text stays as it is, so that `textOf(value ?? '0')` works. */
export function textOf(bytes: BytesInput): string {
  return typeof bytes === 'string' ? bytes : new TextDecoder().decode(bytes);
}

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
