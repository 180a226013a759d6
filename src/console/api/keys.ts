/**
 * Reads single keys at any revision, and changes them by compare-and-swap.
 */

import { type Signal, signal } from '@preact/signals';
import { type Key, prefixEnd } from '../text/bytes.ts';
import { ApiError, call } from './call.ts';
import type { Children, JsonKeyValue, Leaf, ResponseHeader } from './types.ts';

export interface KeyVersion {
  readonly key: Key;
  readonly value: Key;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** Decimal; '' for none. */
  readonly lease: string;
}

export function keyVersionOf(kv: JsonKeyValue): KeyVersion {
  return {
    key: atob(kv.key),
    value: atob(kv.value ?? ''),
    createRevision: Number(kv.create_revision ?? 0),
    modRevision: Number(kv.mod_revision ?? 0),
    version: Number(kv.version ?? 0),
    lease: kv.lease ?? '',
  };
}

interface RangeResponse {
  readonly header?: ResponseHeader;
  readonly kvs?: readonly JsonKeyValue[];
}

/** Undefined if the key does not exist at that revision. Rejects if the revision is compacted. */
export async function read(key: Key, revision = 0, ending?: AbortSignal): Promise<KeyVersion | undefined> {
  // From this member's own store, so that it works while others are down.
  const fields = { key: btoa(key), serializable: true, revision: String(revision) };
  const { kvs = [] } = await call<RangeResponse>('v3/kv/range', fields, ending);
  return kvs[0] === undefined ? undefined : keyVersionOf(kvs[0]);
}

/** A page of one level of the tree, from `from` on. */
export const childrenOf = (prefix: Key, from: Key, ending?: AbortSignal): Promise<Children> =>
  call<Children>('children', { prefix, from }, ending);

/** A search ends when it has found so many. */
export const FOUND_MAX: number = 50;

/**
 * Finds the keys that contain `text` but do not begin with it. The member splits a long search into pages.
 */
export async function search(prefix: Key, text: Key, ending: AbortSignal): Promise<readonly Leaf[]> {
  const found: Leaf[] = [];
  let from: Key = '';
  do {
    const page = await call<Children>('children', { prefix, from, with: text }, ending);
    found.push(...page.children.filter((child) => 'key' in child));
    from = page.next;
  } while (from !== '' && found.length < FOUND_MAX);
  return found;
}

const OUT_OF_RANGE = 11;

/** The previous version of a key-value, or the reason why there is none. */
export async function earlier({
  key,
  modRevision,
  version,
}: KeyVersion): Promise<KeyVersion | 'created' | 'compacted'> {
  if (version <= 1) return 'created';
  try {
    return (await read(key, modRevision - 1)) ?? 'created';
  } catch (error) {
    if (error instanceof ApiError && error.code === OUT_OF_RANGE) return 'compacted';
    throw error;
  }
}

interface TxnResponse {
  readonly header?: ResponseHeader;
  readonly succeeded?: boolean;
}

/** How many changes this page has made. Views that depend on it reload at once. */
export const writes: Signal<number> = signal(0);

/** Changes a key only if it is still at the revision that the visitor has seen; 0 for a key that did not exist. */
async function change(key: Key, seenRevision: number, operation: object): Promise<boolean> {
  const compare = { key: btoa(key), target: 'MOD', result: 'EQUAL', mod_revision: String(seenRevision) };
  const response = await call<TxnResponse>('v3/kv/txn', { compare: [compare], success: [operation] });
  if (response.succeeded !== true) return false;
  writes.value++;
  return true;
}

/** False: somebody has changed the key, and nothing was written. Its lease stays. */
export function put(key: Key, value: Key, seen: KeyVersion | undefined): Promise<boolean> {
  const lease = seen === undefined || seen.lease === '' ? {} : { lease: seen.lease };
  return change(key, seen?.modRevision ?? 0, { request_put: { key: btoa(key), value: btoa(value), ...lease } });
}

/** False: somebody has changed the key, and it is still there. */
export function remove(seen: KeyVersion): Promise<boolean> {
  return change(seen.key, seen.modRevision, { request_delete_range: { key: btoa(seen.key) } });
}

/** A range as the API has it, in base64. */
export function rangeFields(key: Key, isPrefix: boolean): object {
  if (!isPrefix) return { key: btoa(key) };
  return { key: btoa(key === '' ? '\0' : key), range_end: btoa(prefixEnd(key)) };
}
