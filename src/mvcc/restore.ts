/**
 * Builds the index from the records when a member starts. The caller gives all records in order of (main, sub), in as
 * many slices as it likes.
 *
 * The backend may have lost something without noticing. So there must be no gap in the revisions from the compact
 * revision on, and the last one must be the one that was written down as the last. And the lease of every key must
 * exist: the leases are restored before the records.
 */

import { assert, type Bytes, type Key } from '../base/index.ts';
import type { StoreMark } from './backend.ts';
import type { KeyIndex } from './key-index.ts';
import { IndexedFields } from './key-value.ts';
import type { StoreState } from './state.ts';

/**
 * The records are not those of a whole store. It must be rebuilt from another member. The message says what is missing.
 */
export class StoreCorruptError extends Error {
  override readonly name = 'StoreCorruptError';
}

export class Restoration {
  readonly #state: StoreState;
  #main = 1;
  #sub = 0;
  /** From this revision on, no revision is missing up to the last record. */
  #wholeFrom = 2;
  /** Whether any key has had a lease. */
  #hasLeased = false;
  /** Keys whose last record so far names a lease that does not exist. */
  readonly #orphans = new Map<Key, bigint>();
  readonly #fields = new IndexedFields();

  constructor(state: StoreState) {
    this.#state = state;
  }

  /**
   * Takes the next record, whose KeyValue is in `bytes`, between `from` and `to`. Throws StoreCorruptError if it cannot
   * follow the one before.
   */
  add(main: number, sub: number, tombstone: boolean, bytes: Bytes, from: number, to: number): void {
    this.#count(main, sub);
    const fields = this.#fields;
    fields.read(bytes, from, to);
    // A put of no key (isRevisionMark).
    if (from === to && !tombstone) {
      fields.modRevision = main;
      fields.version = 1;
    }
    const { key, createRevision, version, modRevision, lease } = fields;
    if (modRevision !== (tombstone ? 0 : main) || version > 0 === tombstone) {
      throw new StoreCorruptError(`the record of revision ${main}.${sub} says that it is of revision ${modRevision}`);
    }
    this.#state.index.restore(key, main, sub, createRevision, version, fields.valueBytes);
    if (this.#hasLeased || lease !== 0n) this.attach(key.toKey(), lease);
  }

  /** The index has everything up to main.sub, the last operation of its revision. */
  goOn(main: number, sub: number): void {
    this.#main = main;
    this.#sub = sub;
  }

  /**
   * To be called after the last record. Throws StoreCorruptError if the records are not those of a store with this
   * mark.
   */
  done(mark: StoreMark): void {
    const state = this.#state;
    const { currentRevision, compactRevision, finishedCompactRevision } = mark;
    const isBehind = this.#main < currentRevision && !state.isSparse;
    if (isBehind || this.#main > currentRevision) {
      throw new StoreCorruptError(`the last revision is ${this.#main}, where it should be ${currentRevision}`);
    }
    if (this.#wholeFrom > Math.max(compactRevision, 1) + 1 && !state.isSparse) {
      throw new StoreCorruptError(
        `something is missing just below revision ${this.#wholeFrom}, and the store was compacted at ${compactRevision} only`,
      );
    }
    const [missing] = this.#orphans.values();
    if (missing !== undefined) {
      throw new StoreCorruptError(`${this.#orphans.size} keys have leases that are missing, such as ${missing}`);
    }
    assert(finishedCompactRevision <= compactRevision, 'a compaction cannot finish before it begins');
    state.currentRevision = currentRevision;
    state.compactRevision = compactRevision;
    state.finishedCompactRevision = finishedCompactRevision;
    state.index.restored(finishedCompactRevision);
  }

  /** Attaches a key to the lease of its last record. Leases in its earlier records may no longer exist. */
  attach(key: Key, lease: bigint): void {
    const { leases } = this.#state;
    if (lease !== 0n) this.#hasLeased = true;
    const isThere = lease === 0n || leases.exists(lease);
    leases.attach(key, isThere ? lease : 0n);
    if (!isThere) this.#orphans.set(key, lease);
    else if (this.#orphans.size > 0) this.#orphans.delete(key);
  }

  #count(main: number, sub: number): void {
    const isNext = main > this.#main || (main === this.#main && sub > this.#sub);
    if (!isNext || main < 2) throw new StoreCorruptError(`revision ${main}.${sub} after ${this.#main}.${this.#sub}`);
    const follows = main === this.#main ? sub === this.#sub + 1 : sub === 0;
    if (!follows) this.#wholeFrom = main + 1;
    else if (main > this.#main + 1) this.#wholeFrom = main;
    this.#main = main;
    this.#sub = sub;
    if (sub > 0) this.#state.operationCounts.set(main, sub + 1);
  }
}

/**
 * Whether the record main.sub of a key is one that a compaction had removed. It is if the index does not have it. An
 * index that was built from the records has it, and then the key's next revision may reveal it: a finished
 * compaction would have removed the record, or the key is created again without a delete in between.
 */
export function isStray(index: KeyIndex, key: Key, main: number, sub: number, finished: number): boolean {
  let version: number | undefined;
  // One revision at a time, the oldest first. Empty ones are pauses.
  for (const [nextMain, nextSub, , nextVersion] of index.history(key, 1)) {
    if (nextMain === undefined) continue;
    if (version !== undefined) return nextMain <= finished || (version > 0 && nextVersion === 1);
    if (nextMain !== main || nextSub !== sub) continue;
    if (nextVersion === 0) return main < finished;
    version = nextVersion;
  }
  return version === undefined;
}
