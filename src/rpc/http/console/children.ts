/**
 * One level of the tree that slashes make of the keys, without reading what lies below it.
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
import { type Member } from '../../../node/index.ts';
import { Slices } from '../../../scheduler/index.ts';
import { firstKeyOf } from '../first-key.ts';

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
