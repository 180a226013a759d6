/**
 * The entries of the replicated log (thesis 3.3, 3.5) and their positions.
 *
 *     index   1        2        3        4        5
 *     term    1        1        2        2        4
 *             config   x=1      -        y=2      z=3        '-' is the empty entry that begins a leader's term
 *
 * Indexes and terms are JS numbers: 2^53 entries at a million a second last 285 years. `checkedPosition` checks the
 * limit.
 */

import { type Bytes, InvariantError } from '../base/index.ts';
import type { Configuration } from './configuration.ts';

/** A position in the log. The same index with another term is another entry. */
export interface Position {
  readonly index: number;
  readonly term: number;
}

/** An entry for the state machine. Without data it begins a leader's term, and there is nothing to apply. */
export interface NormalEntry extends Position {
  readonly kind: 'normal';
  readonly data: Bytes;
}

/**
 * A change of membership. It has the whole new configuration, which is valid as soon as the entry is in a member's log,
 * committed or not (thesis 4.1). `data` is for the owner, for example the members' names and addresses.
 */
export interface ConfigurationEntry extends Position {
  readonly kind: 'configuration';
  readonly configuration: Configuration;
  readonly data: Bytes;
}

export type Entry = NormalEntry | ConfigurationEntry;

/** A snapshot's position, and the configuration there. */
export interface SnapshotMark extends Position {
  readonly configuration: Configuration;
}

/**
 * The approximate size of an entry without its data: object, numbers, framing. It lets empty entries count against
 * limits in bytes.
 */
const ENTRY_FIXED_BYTES = 32;

/** The size of an entry, as all limits in bytes count it. */
export function entryBytes(entry: { readonly data: Bytes }): number {
  return entry.data.length + ENTRY_FIXED_BYTES;
}

export function entriesBytes(entries: readonly { readonly data: Bytes }[]): number {
  return entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
}

/** Returns the position after checking that its numbers are exact integers. */
export function checkedPosition<T extends Position>(position: T): T {
  const { index, term } = position;
  if (Number.isSafeInteger(index) && Number.isSafeInteger(term) && index >= 0) return position;
  throw new InvariantError(`a position must be whole numbers below 2^53: index ${index}, term ${term}`);
}
