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
 * The index gives the positions of those records in key order (HashReading). They are sorted, and compared with a scan
 * of all records (RecordsHash).
 *
 * Tests compare it with a running etcd 3.4.23 over random histories with compactions. 3.4 rejects a hash at the
 * compact revision itself; later versions do not.
 */

import { type Bytes, bytesOf, crc32c, KEY_INFINITY, type Key } from '../base/index.ts';
import { type PositionBatch, PositionList, SortedPositions } from './sorted-positions.ts';
import type { StoreState } from './state.ts';

/** Which records a hash covers. Plain data, which can be sent to another thread. */
export interface HashedRecords {
  readonly revision: number;
  readonly compactRevision: number;
  /** The records up to the compact revision that count, in no order. */
  readonly kept: readonly PositionBatch[];
}

/** The first half of HashKV: finds in the index which records count. They are not compacted until it is closed. */
export class HashReading {
  readonly #state: StoreState;
  readonly #revision: number;
  /** The compact revision when the read began. */
  readonly #compactRevision: number;
  readonly #kept = new PositionList();
  /** A read at this revision decides which records up to the compact revision count. */
  #keptAt: number;
  #hasKeys = false;
  /** The next key to look at; undefined at the end. */
  #from: Key | undefined;
  #isClosed = false;

  /** `revision` is 0 for the newest. Throws RequestError futureRevision, compacted. */
  constructor(state: StoreState, revision: number) {
    this.#state = state;
    this.#revision = revision < 0 ? revision : state.revisionToRead(revision, state.currentRevision);
    this.#compactRevision = state.compactRevision;
    this.#keptAt = this.#revision;
    this.#from = this.#compactRevision < 0 ? undefined : '';
    state.pins.add(this.#compactRevision);
  }

  /** Looks at up to `keysMax` keys. Returns whether `result` is complete. */
  step(keysMax: number): boolean {
    const from = this.#from;
    if (from === undefined) return true;
    let left = keysMax;
    let next: Key | undefined;
    this.#state.index.visit(from, KEY_INFINITY, (entry) => {
      if (left-- <= 0) {
        next = entry.key;
        return false;
      }
      const revision = entry.get(this.#keptAt);
      if (revision === undefined) return true;
      this.#hasKeys = true;
      if (revision.main <= this.#compactRevision) this.#kept.add(revision.main, revision.sub);
      return true;
    });
    if (next === undefined && !this.#hasKeys && this.#keptAt !== this.#compactRevision) {
      this.#keptAt = this.#compactRevision;
      next = '';
    }
    this.#from = next;
    return next === undefined;
  }

  result(): HashedRecords {
    return { revision: this.#revision, compactRevision: this.#compactRevision, kept: this.#kept.batches() };
  }

  /** Calling it again does nothing. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#state.pins.remove(this.#compactRevision);
  }
}

const SEED = crc32c(bytesOf('key'));
const UNDERSCORE = 0x5f;
const LETTER_T = 0x74;
const WORD = 2 ** 32;

/** The second half: takes all records in order, and hashes those that count. It needs no store. */
export class RecordsHash {
  readonly #revision: number;
  readonly #compactRevision: number;
  readonly #crc32c: typeof crc32c;
  readonly #kept: SortedPositions;
  #isKeptLeft: boolean;
  #hash = SEED;
  /** A record's key in etcd. That of a put is one byte shorter. */
  readonly #tombstoneKey = new Uint8Array(18);
  readonly #putKey = this.#tombstoneKey.subarray(0, 17);
  readonly #keyView = new DataView(this.#tombstoneKey.buffer);

  /** Sorts each batch of `kept` in place. `checksum` is crc32c, or a faster implementation of it. */
  constructor({ revision, compactRevision, kept }: HashedRecords, checksum: typeof crc32c) {
    this.#revision = revision;
    this.#compactRevision = compactRevision;
    this.#crc32c = checksum;
    this.#kept = new SortedPositions(kept);
    this.#isKeptLeft = this.#kept.next();
    this.#tombstoneKey[8] = UNDERSCORE;
    this.#tombstoneKey[17] = LETTER_T;
  }

  /** Takes the next record. Its KeyValue is in `bytes`, between `from` and `to`. */
  add(main: number, sub: number, tombstone: boolean, bytes: Bytes, from: number, to: number): void {
    if (main > this.#revision) return;
    if (main <= this.#compactRevision) {
      if (!this.#isKeptLeft || main !== this.#kept.main || sub !== this.#kept.sub) return;
      this.#isKeptLeft = this.#kept.next();
    }
    this.#keyView.setUint32(0, Math.floor(main / WORD));
    this.#keyView.setUint32(4, main % WORD);
    this.#keyView.setUint32(13, sub);
    this.#hash = this.#crc32c(bytes, crc32c(tombstone ? this.#tombstoneKey : this.#putKey, this.#hash), from, to);
  }

  /** The hash, after the last record. */
  get hash(): number {
    return this.#hash;
  }

  /** After the last record: the first one that the index names and that was not among them, as main.sub. */
  get missing(): string | undefined {
    return this.#isKeptLeft ? `${this.#kept.main}.${this.#kept.sub}` : undefined;
  }
}
