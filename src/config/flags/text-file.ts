/** Reads users' text files, in whatever encoding they were saved. */

import { readFileSync } from 'node:fs';
import { encodingOf } from '../../base/index.ts';

/** Throws if the file cannot be read. */
export function readText(path: string | URL): string {
  const bytes = readFileSync(path);
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}
