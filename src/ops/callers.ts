/**
 * Maps a line of the bundled server to its source line, with a table that the build writes (vite.config.ts). When the
 * server runs from its sources, a line maps to itself.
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
    // The sources have no table. A log call must not throw, so any other error also leaves the lines unmapped.
    return {};
  }
}
