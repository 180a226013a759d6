/**
 * Finds keys by any part of their names. It looks at one key after the other, so a page ends after a while and says
 * where to continue. What begins with the text is left out: the tree shows it, and there may be millions.
 *
 *     keys  /app/1  /old/App  /old/map  app        text 'app'        ->  /app/1  /old/App
 */

import { type Clock, KEY_INFINITY, type Key, prefixEnd } from '../../../base/index.ts';
import { Slices } from '../../../scheduler/index.ts';
import { type Children, type FirstKeys, type FoundKey, rangeOfPrefix } from './children.ts';

/** After this time a page is returned with what it has. */
const PAGE_MS = 200;

/** Keys that are read at once. */
const KEYS_READ = 100;

export interface SearchRequest {
  /** The beginning of all keys that are looked at. */
  readonly prefix: Key;
  /** Where to continue; '' to begin. */
  readonly from: Key;
  readonly limit: number;
  readonly text: Key;
}

export async function keysWith(
  firstOf: FirstKeys,
  { prefix, from, limit, text }: SearchRequest,
  clock: Clock,
): Promise<Children> {
  const { key: first, end = KEY_INFINITY } = rangeOfPrefix(prefix);
  const wanted = lowered(text);
  const children: FoundKey[] = [];
  const begun = clock.now();
  const slices = new Slices(clock);
  let next = from > first ? from : first;
  while (next < end && children.length < limit && clock.now() < begun + PAGE_MS) {
    await slices.next();
    const read = await firstOf({ key: next, end }, KEYS_READ);
    if (read.length === 0) return { children, next: '' };
    for (const found of read) {
      if (children.length === limit) break;
      next = found.key.startsWith(text) ? prefixEnd(text) : `${found.key}\0`;
      if (found.key.startsWith(text)) break;
      if (lowered(found.key).includes(wanted)) children.push(found);
    }
  }
  return { children, next: next < end ? next : '' };
}

/** Only the letters of ASCII: the others are bytes here, and not letters. */
const lowered = (key: Key): string => key.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
