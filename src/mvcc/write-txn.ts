/**
 * A write transaction: puts and deletes that become one revision.
 *
 *     begin at revision 7    put a -> 8.0    range sees a    delete b -> 8.1    end: at revision 8, two events
 *     begin at revision 8    delete nothing                                     end: still at revision 8, no events
 *
 * Nothing here can be rejected, because a write cannot be taken back. txn.ts checks operations before.
 *
 * A delete of a hundred thousand keys takes many steps, and others read between them. They read at revisions up to the
 * current one, where nothing changes. The new revision is visible after the end.
 */

import { assert, type Key, type KeyRange, present } from '../base/index.ts';
import { EventCollector, type RevisionEvents } from './event.ts';
import { encodeTombstone } from './history.ts';
import { decodeKeyValue, encodeKeyValue } from './key-value.ts';
import type {
  DeleteRangeOperation,
  DeleteRangeResult,
  PutOperation,
  PutResult,
  RangeOperation,
  RangeView,
} from './operation.ts';
import { previousValuesOf, StoredRange } from './range.ts';
import type { StoreState } from './state.ts';
import { BYTES_PER_KEY, finish, KEYS_PER_STEP, type Steps } from './steps.ts';

export class WriteTxn {
  readonly #state: StoreState;
  readonly #main: number;
  readonly #events = new EventCollector();
  #operations = 0;
  /** Keys that can still be looked at in this step. */
  #left = KEYS_PER_STEP;

  constructor(state: StoreState) {
    assert(!state.writing, 'one write transaction at a time');
    state.writing = true;
    this.#state = state;
    this.#main = state.currentRevision + 1;
    assert(Number.isSafeInteger(this.#main), 'revisions have run out');
  }

  /** The newest revision that reads in this transaction see: its own, once it has written. */
  get revision(): number {
    return this.#events.count > 0 ? this.#main : this.#main - 1;
  }

  /** Puts the key. Checked before: the lease exists, and with ignoreValue or ignoreLease the key does. */
  put(operation: PutOperation): PutResult {
    const { key, prevKv, ignoreValue, ignoreLease } = operation;
    const { backend, index, counters, leases } = this.#state;
    const main = this.#main;
    const sub = this.#events.count;

    const previous = prevKv ? this.#previous({ key, end: undefined }) : undefined;

    let { value, lease } = operation;
    if (ignoreValue || ignoreLease) {
      const replaced = present(index.get(key, main), 'the key whose value or lease is kept');
      const kept = decodeKeyValue(this.#state.record(replaced));
      if (ignoreValue) value = kept.value;
      if (ignoreLease) lease = kept.lease;
    }
    const { createRevision, version } = index.put(key, main, sub, value.length);
    const kv = encodeKeyValue({ key, createRevision, modRevision: main, version, value, lease });
    backend.putRecord(main, sub, false, kv);
    leases.attach(key, lease);
    this.#events.add({ type: 'put', key, main, sub, kv, isCreate: createRevision === main });
    this.#operations++;
    this.#left -= 1 + Math.floor(kv.length / BYTES_PER_KEY);
    counters.puts++;
    counters.putBytes += key.length + value.length;
    return { kind: 'put', previous, revision: main };
  }

  /** To be called between operations. True if the step has done enough: the caller yields, and the next one begins. */
  endsStep(): boolean {
    if (this.#left > 0) return false;
    this.#left = KEYS_PER_STEP;
    return true;
  }

  /** Deletes the keys of the range, in their order. */
  deleteRange(operation: DeleteRangeOperation): DeleteRangeResult {
    return finish(this.deleteRangeSteps(operation));
  }

  /** The same in steps. A step also ends after many operations that looked at few keys each. */
  *deleteRangeSteps({ range, prevKv }: DeleteRangeOperation): Steps<DeleteRangeResult> {
    const { counters } = this.#state;
    const previous = prevKv ? this.#previous(range) : undefined;
    const before = this.#events.count;
    for (let from: Key | undefined = range.key; from !== undefined; ) {
      if (this.endsStep()) yield;
      from = range.end === undefined ? this.#deleteOne(from) : this.#deleteSome(from, range.end);
    }
    this.#operations++;
    counters.deletes++;
    const deleted = this.#events.count - before;
    return { kind: 'deleteRange', deleted, previous, revision: this.revision };
  }

  #deleteOne(key: Key): undefined {
    this.#left--;
    const replaced = this.#state.index.delete(key, this.#main, this.#events.count);
    if (replaced !== undefined) this.#deleted(key);
  }

  /** Deletes as many keys as the step allows. Returns the first key that it has not looked at. */
  #deleteSome(from: Key, end: Key): Key | undefined {
    let next: Key | undefined;
    this.#state.index.visit(from, end, (entry) => {
      if (this.#left <= 0) {
        next = entry.key;
        return false;
      }
      this.#left--;
      if (entry.get(this.#main) === undefined) return true;
      entry.tombstone(this.#main, this.#events.count);
      this.#deleted(entry.key);
      return true;
    });
    return next;
  }

  /** Does the rest of a delete that is in the index. */
  #deleted(key: Key): void {
    const { backend, leases } = this.#state;
    const main = this.#main;
    const sub = this.#events.count;
    this.#left -= Math.floor(key.length / BYTES_PER_KEY);
    backend.putRecord(main, sub, true, encodeTombstone(key, 0));
    leases.detach(key);
    this.#events.add({ type: 'delete', key, main, sub, kv: encodeTombstone(key, main), isCreate: false });
  }

  /** A range as it is now, own writes included. Throws RequestError futureRevision, compacted. */
  range(operation: RangeOperation): RangeView {
    this.#operations++;
    return this.#view(operation);
  }

  #previous(range: KeyRange): RangeView {
    return this.#view(previousValuesOf(range));
  }

  #view(operation: RangeOperation): RangeView {
    const { count } = this.#events;
    return new StoredRange(this.#state, operation, this.revision, count > 0 ? count : undefined);
  }

  /** Makes what was written visible, if anything was. Returns the events in order. */
  end(): RevisionEvents {
    const state = this.#state;
    assert(state.writing, 'a transaction ends once');
    state.writing = false;
    if (this.#operations > 1) state.counters.txns++;
    if (this.#events.count === 0) return this.#events.events;
    state.currentRevision = this.#main;
    if (this.#events.count > 1) state.operationCounts.set(this.#main, this.#events.count);
    state.putMark();
    return this.#events.events;
  }
}
