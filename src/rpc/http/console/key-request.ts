/**
 * The keys that the console requests, a page at a time: one level of the tree, or those with some text in their names.
 *
 *     {"prefix":"/jobs/"}             the folders and keys right below
 *     {"prefix":"","with":"job"}      every key that has it
 */

import type { Clock, Key } from '../../../base/index.ts';
import { type Children, childrenOf, type FirstKeys } from './children.ts';
import type { JsonFields } from './json-call.ts';
import { keysWith } from './search.ts';

/** Entries on a page. */
const CHILDREN_MAX = 100;

export const prefixOf = (fields: JsonFields): Key => textOf(fields, 'prefix');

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
