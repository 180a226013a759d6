/** The events of a revision, made from its records. Watchers that start at an old revision get them. */

import { assert, type Bytes, EMPTY_BYTES, type Key } from '../base/index.ts';
import type { Event, PinnedRevision } from './event.ts';
import { decodeKeyValue, encodeKeyValue } from './key-value.ts';
import type { StoreState } from './state.ts';

const NO_EVENTS: readonly Event[] = [];

/** The number of operations in a revision. Only a number above one proves that the revision exists. */
export function operationsOf(state: StoreState, main: number): number {
  return state.operationCounts.get(main);
}

/**
 * The events of revision `main`, in order of sub: those of its operations [from, to). `main` must not be below the
 * compact revision. Revision 1 has none.
 */
export function eventsOf(
  state: StoreState,
  main: number,
  from = 0,
  to: number = operationsOf(state, main),
): readonly Event[] {
  assert(main >= state.compactRevision, () => `the events of revision ${main}, compacted at ${state.compactRevision}`);
  assert(
    main <= state.currentRevision,
    () => `the events of revision ${main}, the newest being ${state.currentRevision}`,
  );
  return readEvents(state, main, from, to, main === state.compactRevision);
}

/** `isCompacted`: a compaction at this revision may have removed some of its records. */
function readEvents(state: StoreState, main: number, from: number, to: number, isCompacted: boolean): readonly Event[] {
  if (main <= 1) return NO_EVENTS;
  const events: Event[] = [];
  for (let sub = from; sub < to; sub++) {
    const record = state.backend.getRecord(main, sub);
    if (record !== undefined) events.push(eventOf(record, main, sub));
    else assert(isCompacted || state.isSparse, () => `missing: the record of revision ${main}.${sub}`);
  }
  return events;
}

function eventOf(record: Bytes, main: number, sub: number): Event {
  const { key, modRevision, createRevision } = decodeKeyValue(record);
  if (modRevision !== 0) return { type: 'put', key, main, sub, kv: record, isCreate: createRevision === main };
  return { type: 'delete', key, main, sub, kv: encodeTombstone(key, main), isCreate: false };
}

/**
 * The key-value as it was before the revision of `event`. If a transaction put a key several times, all its events have
 * the one from before the transaction; if it created the key, none has one. etcd does the same.
 */
export function previousOf(state: StoreState, event: Event): Bytes | undefined {
  return event.main - 1 < state.compactRevision ? undefined : readPrevious(state, event);
}

function readPrevious(state: StoreState, { key, main, isCreate }: Event): Bytes | undefined {
  const revision = isCreate ? undefined : state.index.get(key, main - 1);
  return revision === undefined ? undefined : state.record(revision);
}

/** `main` must not be below the compact revision. */
export function pinRevision(state: StoreState, main: number): PinnedRevision {
  assert(main >= state.compactRevision, `a pin of revision ${main}, compacted at ${state.compactRevision}`);
  const isCompacted = main === state.compactRevision;
  return {
    eventsOf: (from, to) => readEvents(state, main, from, to, isCompacted),
    previousOf: (event) => (isCompacted ? undefined : readPrevious(state, event)),
    // The revision before has the previous values. Its pin also pauses a compaction at `main` itself.
    release: state.pins.acquire(main - 1),
  };
}

/**
 * The KeyValue of a delete. In a record it has only the key (modRevision 0), as in etcd; in an event it has the
 * revision, too.
 */
export function encodeTombstone(key: Key, modRevision: number): Bytes {
  return encodeKeyValue({ key, createRevision: 0, modRevision, version: 0, value: EMPTY_BYTES, lease: 0n });
}
