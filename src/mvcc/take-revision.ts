/**
 * Takes over a revision as another store has made it, with its number, versions, create revisions and leases. So a copy
 * that is given all revisions of a store in order gives the same responses as that store.
 *
 *     the other store    txn { put a, delete b } -> 8          taken: 8.0 put a (created 3, version 5), 8.1 delete b
 *
 * The revision is visible after the last step, as with any write.
 */

import { assert } from '../base/index.ts';
import { type Event, EventCollector, type RevisionEvents } from './event.ts';
import { encodeTombstone } from './history.ts';
import { encodeKeyValue, type KeyValue } from './key-value.ts';
import type { StoreState } from './state.ts';
import { KEYS_PER_STEP, type Steps } from './steps.ts';

/** A version of 0 is a delete, of which only the key is used. */
export function* takeRevisionSteps(
  state: StoreState,
  main: number,
  changes: Iterable<KeyValue>,
): Steps<RevisionEvents> {
  assert(!state.writing, 'one write at a time');
  assert(main > state.currentRevision, () => `revision ${main} after ${state.currentRevision}`);
  state.writing = true;
  const events = new EventCollector();
  for (const change of changes) {
    if (events.count > 0 && events.count % KEYS_PER_STEP === 0) yield;
    events.add(takeChange(state, main, events.count, change));
  }
  state.writing = false;
  state.currentRevision = main;
  if (events.count > 1) state.operationCounts.set(main, events.count);
  state.putMark();
  return events.events;
}

function takeChange(state: StoreState, main: number, sub: number, change: KeyValue): Event {
  const { backend, counters, index, leases } = state;
  const { key, version, lease, value } = change;
  const isPut = version > 0;
  const createRevision = isPut ? change.createRevision : 0;
  index.append(key, main, sub, createRevision, version, isPut ? value.length : 0);
  if (!isPut) {
    counters.deletes++;
    leases.detach(key);
    backend.putRecord(main, sub, true, encodeTombstone(key, 0));
    return { type: 'delete', key, main, sub, kv: encodeTombstone(key, main), isCreate: false };
  }
  counters.puts++;
  counters.putBytes += key.length + value.length;
  leases.attach(key, lease);
  const kv = encodeKeyValue({ key, createRevision, modRevision: main, version, value, lease });
  backend.putRecord(main, sub, false, kv);
  return { type: 'put', key, main, sub, kv, isCreate: createRevision === main };
}
