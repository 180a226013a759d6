/**
 * Pages of keys for the console: a search, or one level of the tree that slashes make of the keys. A level is listed
 * without reading what lies below it:
 *
 *     keys      /jobs/1/log  /jobs/1/state  /jobs/2/log  /motd          prefix '/'
 *     reads     first key from '/'        -> /jobs/1/log                'jobs/' is a folder: continue at '/jobs0'
 *               first key from '/jobs0'   -> /motd                      a key: continue at '/motd\0'
 *               first key from '/motd\0'  -> none
 *
 * So a folder costs one lookup, whether there are ten keys in it or a million.
 */

import { type Clock, KEY_INFINITY, type Key, type KeyRange, prefixEnd } from '../../../base/index.ts';
import { decodeKeyValue } from '../../../mvcc/index.ts';
import type { Member } from '../../../node/index.ts';
import { Slices } from '../../../scheduler/index.ts';
import { firstKeyOf } from '../first-key.ts';
import type { JsonFields } from './json-call.ts';

const SEPARATOR = '/';

export interface ChildrenRequest {
  /** The beginning of all keys on this level. */
  readonly prefix: Key;
  /** Where to continue; '' to begin. */
  readonly from: Key;
  readonly limit: number;
  /** Keys that hold a further slash are grouped into folders. */
  readonly folders: boolean;
}

export interface FoundKey {
  readonly key: Key;
  readonly modRevision: number;
  readonly version: number;
}

export type Child =
  /** Ends with a slash. */
  { readonly folder: Key } | FoundKey;

export interface Children {
  readonly children: readonly Child[];
  /** Where to continue; '' if that was all. */
  readonly next: Key;
}

export function rangeOfPrefix(prefix: Key): KeyRange {
  // The least key: there is none with no bytes.
  return { key: prefix === '' ? '\0' : prefix, end: prefix === '' ? KEY_INFINITY : prefixEnd(prefix) };
}

/** Finds the first keys of a range, `limit` at most. */
export type FirstKeys = (range: KeyRange, limit: number) => Promise<readonly FoundKey[]>;

export async function childrenOf(
  firstOf: FirstKeys,
  { prefix, from, limit, folders }: ChildrenRequest,
  clock: Clock,
): Promise<Children> {
  const { key: first, end = KEY_INFINITY } = rangeOfPrefix(prefix);
  const children: Child[] = [];
  let next = from > first ? from : first;
  // The member finds a key at once, so the loop would not let others run by itself.
  const slices = new Slices(clock);
  while (next < end && children.length < limit) {
    await slices.next();
    const [found] = await firstOf({ key: next, end }, 1);
    if (found === undefined) return { children, next: '' };
    const slash = folders ? found.key.indexOf(SEPARATOR, prefix.length) : -1;
    if (slash < 0) {
      children.push(found);
      next = `${found.key}\0`;
    } else {
      const folder = found.key.slice(0, slash + 1);
      children.push({ folder });
      next = prefixEnd(folder);
    }
  }
  return { children, next: next < end ? next : '' };
}

/** Looks into the member's own store. */
export function firstKeysIn(member: Pick<Member, 'range'>): FirstKeys {
  return async (range, limit) => {
    const { kvs } = await member.range({ ...firstKeyOf(range), limit, uncounted: true });
    return kvs.map((kv) => {
      const { key, modRevision, version } = decodeKeyValue(kv);
      return { key, modRevision, version };
    });
  };
}

/** After this time a search returns the keys that it has found. */
const PAGE_MS = 200;

const KEYS_READ = 100;

interface SearchRequest {
  /** The beginning of all keys that are looked at. */
  readonly prefix: Key;
  /** Where to continue; '' to begin. */
  readonly from: Key;
  readonly limit: number;
  readonly text: Key;
}

/**
 * Finds keys by any part of their names. It looks at one key after the other, so a page ends after a while and says
 * where to continue. Keys that begin with the text are left out: the tree shows them, and there may be millions.
 *
 *     keys  /app/1  /old/App  /old/map  app        text 'app'        ->  /app/1  /old/App
 */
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

/** Entries on a page. */
const CHILDREN_MAX = 100;

export const prefixOf = (fields: JsonFields): Key => textOf(fields, 'prefix');

/**
 * The keys that the console requests, a page at a time: one level of the tree, or those with some text in their names.
 *
 *     {"prefix":"/jobs/"}             the folders and keys right below
 *     {"prefix":"","with":"job"}      every key that has it
 */
export function requestedChildren(firstOf: FirstKeys, fields: JsonFields, clock: Clock): Promise<Children> {
  const page = {
    prefix: prefixOf(fields),
    from: textOf(fields, 'from'),
    limit: Math.min(Math.max(Number(fields['limit']) || CHILDREN_MAX, 1), CHILDREN_MAX),
  };
  const text = textOf(fields, 'with');
  if (text !== '') return keysWith(firstOf, { ...page, text }, clock);
  return childrenOf(firstOf, { ...page, folders: fields['folders'] !== false }, clock);
}

function textOf(fields: JsonFields, name: string): string {
  const value = fields[name];
  return typeof value === 'string' ? value : '';
}
