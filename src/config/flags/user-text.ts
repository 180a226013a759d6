/**
 * Text as people paste and save it. Docker's env files and the arguments in manifests are taken literally, so quotes
 * around a value and the CR of a Windows line end become part of it. Word processors make quotes typographic.
 */

import { readFileSync } from 'node:fs';
import { encodingOf } from '../../base/index.ts';

const QUOTED = /^(?:(["']).*\1|[“”„«].*[“”»]|[‘’‚].*[‘’])$/s;

/** `given` without the quotes around it. No flag's value begins and ends with quotes. */
export function unquoted(given: string): string {
  const text = given.trim();
  return text.length > 1 && QUOTED.test(text) ? text.slice(1, -1) : text;
}

/** Reads a text file in the encoding that it was saved in. Throws if it cannot be read. */
export function readText(path: string | URL): string {
  const bytes = readFileSync(path);
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}
