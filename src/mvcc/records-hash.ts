/**
 * The sum of HashKV over records that come in order, for whoever reads all of them anyway (hash.ts says which count).
 * It needs no store: what it must know of one are plain numbers, which can be sent to another thread.
 */

import { assert, type Bytes, bytesOf, crc32c } from '../base/index.ts';
import { type PositionBatch, SortedPositions } from './sorted-places.ts';

const SEED = crc32c(bytesOf('key'));
const UNDERSCORE = 0x5f;
const LETTER_T = 0x74;
const WORD = 2 ** 32;

/** The CRC over the records that were added. */
export class RunningHash {
  value: number = SEED;
  /** Where a record is, as etcd writes it. That of a put is one byte shorter. */
  readonly #place = new Uint8Array(18);
  readonly #placeOfPut = this.#place.subarray(0, 17);
  readonly #placeView = new DataView(this.#place.buffer);

  constructor() {
    this.#place[8] = UNDERSCORE;
    this.#place[17] = LETTER_T;
  }

  /** The KeyValue is in `bytes`, between `from` and `to`. */
  add(main: number, sub: number, tombstone: boolean, bytes: Bytes, from: number, to: number): void {
    const view = this.#placeView;
    view.setUint32(0, Math.floor(main / WORD));
    view.setUint32(4, main % WORD);
    view.setUint32(13, sub);
    this.value = crc32c(tombstone ? this.#place : this.#placeOfPut, this.value);
    this.value = crc32c(bytes, this.value, from, to);
  }
}

export class RecordsHash {
  readonly #revision: number;
  readonly #compactRevision: number;
  /** The records up to the compact revision that count. */
  readonly #kept = new SortedPositions();
  /** Undefined until the first record. */
  #isKeptLeft: boolean | undefined;
  readonly #hash = new RunningHash();

  constructor(revision: number, compactRevision: number) {
    this.#revision = revision;
    this.#compactRevision = compactRevision;
  }

  /** Takes some places of records up to the compact revision that count, in any order. All are needed before `add`. */
  keep({ mains, subs }: PositionBatch): void {
    for (let i = 0; i < mains.length; i++) this.#kept.add(mains[i] as number, subs[i] as number);
  }

  /** Takes the next of all records. Its KeyValue is in `bytes`, between `from` and `to`. */
  add(main: number, sub: number, tombstone: boolean, bytes: Bytes, from: number, to: number): void {
    this.#isKeptLeft ??= this.#kept.next();
    if (main > this.#revision) return;
    if (main <= this.#compactRevision) {
      if (!this.#isKeptLeft || main !== this.#kept.main || sub !== this.#kept.sub) return;
      this.#isKeptLeft = this.#kept.next();
    }
    this.#hash.add(main, sub, tombstone, bytes, from, to);
  }

  /**
   * Takes the next of all records, from revision `first` to `last`, at once. `crcAfter` gives the CRC of what came
   * before and of these records, as etcd stores them. Returns false, and takes none, if not all of them count.
   */
  addAll(first: number, last: number, crcAfter: (before: number) => number): boolean {
    this.#isKeptLeft ??= this.#kept.next();
    if (first <= this.#compactRevision || last > this.#revision) return false;
    this.#hash.value = crcAfter(this.#hash.value);
    return true;
  }

  /** The hash, after the last record. Throws if one is missing. */
  result(): number {
    this.#isKeptLeft ??= this.#kept.next();
    assert(!this.#isKeptLeft, `the record of revision ${this.#kept.main}.${this.#kept.sub} for the hash`);
    return this.#hash.value;
  }
}
