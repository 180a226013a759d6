/**
 * Where a line of the built server comes from. The build joins many modules into a file, and writes down which line of
 * it is which line of the source (vite.config.ts). Run from the sources, a line is where it is.
 */

import { readFileSync } from 'node:fs';

let sources: Readonly<Record<string, string>> | undefined;

/** `caller` is 'folder/file.js:line'. */
export function sourceOf(caller: string): string {
  sources ??= read();
  return sources[caller] ?? caller;
}

function read(): Readonly<Record<string, string>> {
  try {
    return JSON.parse(readFileSync(new URL('../callers.json', import.meta.url), 'utf8')) as Record<string, string>;
  } catch {
    return {};
  }
}
