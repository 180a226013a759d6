/**
 * Finds options that a call does not have. Programs in JavaScript have no compiler that finds a typo, and an ignored
 * option could delete one key instead of many, or wait for ever.
 *
 *     client.get('a/', { prefx: true })        TypeError: get has no option 'prefx': did you mean 'prefix'?
 *     client.lock('a', { deadlineMs: 5 })      a warning: lock has no option 'deadlineMs', only ttl, timeoutMs, signal
 *
 * Others only cause a warning, because many programs pass the same object to several calls. A call without options pays
 * nothing for this.
 */

import { emitWarning } from 'node:process';
import { closest } from '../base/index.ts';
import { described, type Extent } from './kv/key-input.ts';

/** The names of all options, so that the compiler reports a missing one. */
export type Names<Options> = { readonly [Name in keyof Options]-?: true };

/** Shorter words are often other words: `port` is no typo of `sort`. */
const TYPO_LETTERS_MIN = 5;
const WARNINGS_MAX = 100;
const warned = new Set<string>();

/**
 * Throws a TypeError for a typo. `call` is what has the options, for the message. Without `warns` they may be an object
 * with other properties, such as a program's configuration.
 */
export function checkNames(call: string, options: object, names: Readonly<Record<string, true>>, warns = true): void {
  // Other values are ignored, because `keys.map(client.get, client)` passes an index. But ignoring a lease id would
  // store a key that never expires.
  const isLease = typeof options === 'bigint' && names['lease'];
  if (isLease || options === null) {
    throw new TypeError(`the options of ${call} must be an object, not ${described(options)}`);
  }
  if (typeof options !== 'object') return;
  // oxlint-disable-next-line guard-for-in -- inherited options are read, too
  for (const name in options) if (names[name] === undefined) checkUnknown(call, name, names, warns);
}

function checkUnknown(call: string, name: string, names: object, warns: boolean): void {
  const key = `${call} ${name}`;
  if (warned.has(key) || warned.size === WARNINGS_MAX) return;
  const known = Object.keys(names);
  const meant = name.length < TYPO_LETTERS_MIN ? undefined : closest(name, known);
  if (meant !== undefined) throw new TypeError(`${call} has no option '${name}': did you mean '${meant}'?`);
  warned.add(key);
  if (warns) emitWarning(`${call} has no option '${name}', only ${known.join(', ')}`);
}

/** Throws a TypeError for a controller, for example. */
export function checkSignal(signal: AbortSignal | undefined): void {
  if (!signal || typeof signal.addEventListener === 'function') return;
  throw new TypeError(`signal must be an AbortSignal, such as a controller's \`signal\`, not ${described(signal)}`);
}

/** Programs also pass 1, and the text of a variable. */
export const isOn = (value: unknown): boolean => Boolean(value) && value !== 'false';

export const EXTENT: Names<Extent> = { prefix: true, fromKey: true, end: true };
