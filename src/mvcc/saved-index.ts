/**
 * The index as bytes. A start reads it back much faster than it reads all records.
 *
 *     begin        up to revision 12, whose last operation is 1; the last finished compaction was at 5
 *     keys         shares 4 bytes, "17", 2 revisions: 9.0 version 1 of 80 bytes, 12.1 version 2 created 9 of 64
 *     operations   revision 12 had 2
 *     leased       "key-17" is attached to lease 7
 *     deleted      "key-18" at 14.0, and compacted since
 *
 * The store is written while the index is saved, in blocks that take a fraction of a millisecond each. So the blocks
 * are not of one moment. They have all revisions up to the one in `begin`, without some that were compacted meanwhile,
 * and leases of any moment since. The reader adds the records that came after that revision, and repeats the
 * compactions. One thing cannot be found in the records: a delete that was compacted as well. So each compaction adds a
 * block with the deletes that it removed.
 *
 * Keys are in order, and each leaves out the bytes that it shares with the one before. index-block.ts has the format.
 */

import { type Bytes, bytesOf, KEY_INFINITY, type Key, keyOf } from '../base/index.ts';
import { PageKey } from '../tree/index.ts';
import type { StoreMark } from './backend.ts';
import { BLOCK_KIND, BlockReader, BlockWriter, KeysWriter } from './index-block.ts';
import { REVISION_FIELDS } from './key-index.ts';
import { ALL_REVISIONS } from './pins.ts';
import { type Restoration, StoreCorruptError } from './restore.ts';
import type { StoreState } from './state.ts';

const BLOCK_BYTES = 8 * 1024;
/** Revisions looked at for a block. It may get none of them, if all are new since the save began. */
const BLOCK_REVISIONS_MAX = 2048;
/** Revisions of a key in one item. A key with more has several items. */
const REVISIONS_MAX = 512;

/** Blocks of about `blockBytes` each. The store may be written between two of them. An empty block is a pause. */
export function* savedBlocks(state: StoreState, blockBytes: number = BLOCK_BYTES): Generator<Bytes, void, undefined> {
  const through = state.currentRevision;
  const begin = new BlockWriter(BLOCK_KIND.begin, blockBytes);
  begin.number(through);
  begin.number(state.operationCounts.get(through) - 1);
  begin.number(state.finishedCompactRevision + 1);
  yield begin.bytes();
  yield* savedKeys(state, through, blockBytes);
  yield* savedOperations(state, through, blockBytes);
  yield* savedLeases(state, blockBytes);
}

function* savedKeys(state: StoreState, through: number, blockBytes: number): Generator<Bytes, void, undefined> {
  const revisions = new Float64Array(REVISION_FIELDS * REVISIONS_MAX);
  const key = new PageKey();
  let from: Key | undefined = '';
  while (from !== undefined) {
    const block = new KeysWriter(through, blockBytes);
    let next: Key | undefined;
    let long: Key | undefined;
    let looked = 0;
    state.index.visit(from, KEY_INFINITY, (entry) => {
      if (block.isFull || looked >= BLOCK_REVISIONS_MAX) {
        next = entry.key;
        return false;
      }
      const length = entry.readRevisions(revisions);
      if (length === 0) {
        long = entry.key;
        next = `${long}\0`;
        return false;
      }
      looked += length / REVISION_FIELDS;
      entry.readKey(key);
      block.key(key, revisions, length);
      return true;
    });
    yield block.bytes();
    if (long !== undefined) yield* savedHistory(state, long, through, blockBytes);
    from = next;
  }
}

/** Saves a key with so many revisions that its history cannot be walked in one go. */
function* savedHistory(
  state: StoreState,
  name: Key,
  through: number,
  blockBytes: number,
): Generator<Bytes, void, undefined> {
  const key = new PageKey();
  key.set(name);
  state.pins.add(ALL_REVISIONS);
  try {
    for (const revisions of state.index.history(name, REVISIONS_MAX)) {
      const block = new KeysWriter(through, blockBytes);
      if (revisions.length > 0) block.key(key, revisions, revisions.length);
      yield block.bytes();
    }
  } finally {
    state.pins.remove(ALL_REVISIONS);
  }
}

function* savedOperations(
  { operationCounts }: StoreState,
  through: number,
  blockBytes: number,
): Generator<Bytes, void, undefined> {
  for (let from: number | undefined = 0; from !== undefined && from <= through; ) {
    const block = new BlockWriter(BLOCK_KIND.operations, blockBytes);
    from = operationCounts.visit(from, (main, count) => {
      if (block.isFull || main > through) return false;
      block.number(main);
      block.number(count);
      return true;
    });
    yield block.bytes();
  }
}

function* savedLeases({ leases }: StoreState, blockBytes: number): Generator<Bytes, void, undefined> {
  let block = new BlockWriter(BLOCK_KIND.leased, blockBytes);
  for (const [key, lease] of leases.leased?.() ?? []) {
    block.text(bytesOf(key));
    block.text(bytesOf(lease.toString()));
    if (!block.isFull) continue;
    yield block.bytes();
    block = new BlockWriter(BLOCK_KIND.leased, blockBytes);
  }
  yield block.bytes();
}

/** Called with a revision that the index has, or has no more. */
export type RevisionVisitor = (main: number, sub: number) => void;

/**
 * Reads the index back: `add` for each block in order, then Store.restore for every record after `through`, then
 * `compact` until it is done. All throw StoreCorruptError for bytes that cannot have been saved by this code.
 */
export class SavedIndexReader {
  readonly #state: StoreState;
  readonly #mark: StoreMark;
  readonly #restoration: Restoration;
  #through = 0;
  #compacted = -1;
  #compactFrom: Key | undefined = '';

  /** `mark` is the mark of the records. */
  constructor(state: StoreState, mark: StoreMark, restoration: Restoration) {
    this.#state = state;
    this.#mark = mark;
    this.#restoration = restoration;
    state.index.restored(mark.finishedCompactRevision);
    state.mayLackRecords = mark.compactRevision !== mark.finishedCompactRevision;
  }

  /** Records after this revision must be added. */
  get through(): number {
    return this.#through;
  }

  /** Calls `found` with each revision in the block. */
  add(bytes: Bytes, found: RevisionVisitor): void {
    const block = new BlockReader(bytes);
    const kind = block.number();
    if (this.#through === 0) {
      if (kind !== BLOCK_KIND.begin) throw new StoreCorruptError('the saved index has no beginning');
      this.#begin(block);
    } else if (kind === BLOCK_KIND.keys) {
      this.#addKeys(block, found);
    } else if (kind === BLOCK_KIND.operations) {
      while (!block.isOver) this.#state.operationCounts.set(block.number(), block.number());
    } else if (kind === BLOCK_KIND.leased) {
      while (!block.isOver) this.#restoration.attach(keyOf(block.text()), BigInt(keyOf(block.text())));
    } else if (kind === BLOCK_KIND.deleted) {
      this.#addDeletions(block, found);
    } else {
      throw new StoreCorruptError(`the saved index has something of kind ${kind}`);
    }
  }

  /**
   * Repeats the compactions since the index was saved: looks at about `max` keys, and calls `dropped` with the
   * revisions that are gone. Returns whether it is done.
   */
  compact(max: number, dropped: RevisionVisitor): boolean {
    const { finishedCompactRevision } = this.#mark;
    const { index, operationCounts } = this.#state;
    if (this.#compactFrom === undefined || this.#compacted === finishedCompactRevision) return true;
    if (operationCounts.forget(finishedCompactRevision, max) === max) return false;
    this.#compactFrom = index.compact(this.#compactFrom, finishedCompactRevision, max, dropped);
    return this.#compactFrom === undefined;
  }

  #begin(block: BlockReader): void {
    this.#through = block.number();
    const sub = block.number();
    this.#compacted = block.number() - 1;
    if (this.#through > this.#mark.currentRevision)
      throw new StoreCorruptError('the saved index is ahead of the store');
    this.#restoration.goOn(this.#through, sub);
  }

  #addDeletions(block: BlockReader, found: RevisionVisitor): void {
    while (!block.isOver) {
      const key = keyOf(block.text());
      const main = block.number();
      const sub = block.number();
      if (main <= this.#through || !this.#state.index.bury(key, main, sub)) continue;
      this.#restoration.attach(key, 0n);
      found(main, sub);
    }
  }

  #addKeys(block: BlockReader, found: RevisionVisitor): void {
    const key = new PageKey();
    while (!block.isOver) {
      block.key(key);
      for (let left = block.number(); left > 0; left--) {
        const kind = block.number();
        const version = Math.floor(kind / 2);
        const main = block.number();
        const sub = block.number();
        const createRevision = kind % 2 === 1 ? block.number() : version > 0 ? main : 0;
        this.#state.index.restore(key, main, sub, createRevision, version, version > 0 ? block.number() : 0);
        found(main, sub);
      }
    }
  }
}
