/**
 * HashKV: one number for all that the store holds at a revision. If members get different numbers, their data differ.
 *
 * It equals etcd's: a CRC-32C over the name of etcd's bucket, "key", and over every record up to the revision, in the
 * order of revisions:
 *
 *     main, 8 bytes, big endian | '_' | sub, 8 bytes, big endian | 't' if a tombstone | the encoded KeyValue
 *
 * The result must not depend on how far a compaction has got. So of the records up to the compact revision, only those
 * count that a compaction at `revision` would leave, and no tombstones. (etcd up to 3.5.15 removes a tombstone exactly
 * at the compact revision; later versions keep it and leave it out of the hash.) If no key exists at `revision`, etcd
 * takes it that there was no compaction, and hashes what the compaction has left.
 *
 * The index gives the places of those records in the order of keys, so they are sorted. Above the compact revision
 * the revisions are simply counted through. Only a sparse store has some without a record.
 *
 * Tests compare it with a running etcd 3.4.23 over random histories with compactions. 3.4 refuses to hash at the
 * compact revision itself; later versions do not.
 */

import { assert, type Bytes, KEY_INFINITY, type Key } from '../base/index.ts';
import type { ScannedRecord } from './backend.ts';
import { isTombstone } from './history.ts';
import { RunningHash } from './records-hash.ts';
import { type PositionBatch, SortedPositions } from './sorted-places.ts';
import type { StoreState } from './state.ts';

/** Bytes after which a step ends, however many records are left in it. */
const STEP_BYTES_MAX = 1024 * 1024;

export interface HashResult {
  readonly hash: number;
  readonly compactRevision: number;
  /** The revision up to which records were hashed. */
  readonly hashRevision: number;
}

/** What a RecordsHash needs to know to get the same result from all records. */
export interface HashedRecords {
  readonly revision: number;
  readonly compactRevision: number;
  /** The records up to the compact revision that count, in no order. */
  readonly kept: readonly PositionBatch[];
}

type Stage = 'collect' | 'hash' | 'done';

export class HashReading {
  readonly #state: StoreState;
  readonly #revision: number;
  /** The compact revision when the read began. */
  readonly #compactRevision: number;
  readonly #kept = new SortedPositions();
  /** A read at this revision tells which records up to the compact revision count. */
  #keptAt: number;
  #anyKey = false;
  #stage: Stage;
  /** The next key to look at while collecting. */
  #from: Key = '';
  /** The next record, and whether it is above the compact revision. */
  #main = 0;
  #sub = 0;
  #isAbove = false;
  /** How many records revision #main has, once it is above the compact revision. */
  #subs = 0;
  #bytes = 0;
  readonly #hash = new RunningHash();
  #closed = false;

  /** `revision` is 0 for the newest. Throws RequestError futureRevision, compacted. */
  constructor(state: StoreState, revision: number) {
    this.#state = state;
    this.#revision = revision < 0 ? revision : state.revisionToRead(revision, state.currentRevision);
    this.#compactRevision = state.compactRevision;
    this.#keptAt = this.#revision;
    this.#stage = 'collect';
    if (this.#compactRevision < 0) this.#begin();
    state.pins.add(this.#compactRevision);
  }

  /** It collects the places of the records that count, then hashes those. */
  get stage(): Stage {
    return this.#stage;
  }

  /** Hashes about `recordsMax` more records. Returns whether the result is there. */
  step(recordsMax: number): boolean {
    this.#bytes = 0;
    let left = this.#stage === 'collect' ? this.#collect(recordsMax) : recordsMax;
    for (; left > 0 && this.#stage === 'hash' && this.#bytes < STEP_BYTES_MAX; left--) {
      const record = this.#mayBeEmpty
        ? this.#state.backend.getRecord(this.#main, this.#sub)
        : this.#state.record({ main: this.#main, sub: this.#sub });
      if (record === undefined) this.#goOn();
      else this.#hashNext(record, isTombstone(record));
    }
    if (this.#stage === 'done') this.close();
    return this.#stage === 'done';
  }

  /**
   * Hashes the record if it is the next one. Who reads all records in their order can offer them here: that is much
   * faster than `step`, which looks up each.
   */
  offer({ main, sub, tombstone, keyValue }: ScannedRecord): void {
    assert(this.#stage !== 'collect', 'a record for a hash that does not know which ones it needs');
    if (this.#stage === 'hash' && this.#mayBeEmpty && main > this.#main) this.#goTo(main);
    if (this.#stage === 'hash' && main === this.#main && sub === this.#sub) this.#hashNext(keyValue, tombstone);
  }

  /** To be asked for after the stage `collect`. */
  get counted(): HashedRecords {
    assert(this.#stage !== 'collect', 'the records of a hash that does not know which ones it needs');
    return { revision: this.#revision, compactRevision: this.#compactRevision, kept: this.#kept.parts };
  }

  /** The result, after `step` has returned true. */
  result(): HashResult {
    assert(this.#stage === 'done', 'a hash that has not been read to its end');
    return { hash: this.#hash.value, compactRevision: this.#compactRevision, hashRevision: this.#revision };
  }

  /** Releases the records. Needed only if the read is given up before its end; otherwise harmless. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#state.pins.remove(this.#compactRevision);
  }

  /** Whether revision #main may have no record: a replica with --prefix stores no changes of other keys. */
  get #mayBeEmpty(): boolean {
    return this.#state.isSparse && this.#isAbove && this.#subs === 1;
  }

  #collect(recordsMax: number): number {
    let left = recordsMax;
    let next: Key | undefined;
    this.#state.index.visit(this.#from, KEY_INFINITY, (entry) => {
      if (left <= 0) {
        next = entry.key;
        return false;
      }
      left--;
      const revision = entry.get(this.#keptAt);
      if (revision === undefined) return true;
      this.#anyKey = true;
      if (revision.main <= this.#compactRevision) this.#kept.add(revision.main, revision.sub);
      return true;
    });
    if (next !== undefined) {
      this.#from = next;
    } else if (this.#anyKey || this.#keptAt === this.#compactRevision) {
      this.#begin();
    } else {
      this.#keptAt = this.#compactRevision;
      this.#from = '';
    }
    return left;
  }

  /** All places are known. */
  #begin(): void {
    this.#stage = 'hash';
    this.#goOn();
  }

  #hashNext(keyValue: Bytes, tombstone: boolean): void {
    this.#hash.add(this.#main, this.#sub, tombstone, keyValue, 0, keyValue.length);
    this.#bytes += keyValue.length;
    this.#goOn();
  }

  /** Goes to the next record. */
  #goOn(): void {
    if (this.#isAbove) {
      this.#sub++;
      if (this.#sub >= this.#subs) this.#goTo(this.#main + 1);
    } else if (this.#kept.next()) {
      this.#main = this.#kept.main;
      this.#sub = this.#kept.sub;
    } else {
      this.#isAbove = true;
      // The first write of a store is revision 2.
      this.#goTo(Math.max(this.#compactRevision, 1) + 1);
    }
  }

  /** Goes to the first record of a revision above the compact revision. */
  #goTo(main: number): void {
    this.#main = main;
    this.#sub = 0;
    if (this.#main > this.#revision) this.#stage = 'done';
    else this.#subs = this.#state.operationCounts.get(this.#main);
  }
}
