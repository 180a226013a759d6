/**
 * Checks that the upstream's events continue the copy. Revisions have no gaps, and each event follows from its key's
 * previous state:
 *
 *     the copy has a: created 3, version 5      put a: created 3, version 6      delete a
 *     the copy lacks a                          put a: created now, version 1
 *
 * If one does not, either the event or the copy is wrong, and the replica cannot know which. So all checks here fail
 * with OtherHistoryError, which discards the copy.
 */

import type { Clock, Key } from '../../base/index.ts';
import { decodeKeyValue, KEYS_PER_STEP, type KeyValue, type Steps, type Store } from '../../mvcc/index.ts';
import { Slices } from '../../scheduler/index.ts';
import { OtherHistoryError } from './history-check.ts';

/**
 * Further deletes of a revision are not remembered, because there may be millions. If the same transaction puts such a
 * key again, which etcd rejects as a duplicate key, that costs a needless copy.
 */
const REMEMBERED_MAX = 10_000;

type KeyState = Pick<KeyValue, 'createRevision' | 'version'>;

export function checkSuccessor(previous: number, main: number): void {
  if (main !== previous + 1) throw new OtherHistoryError(`revision ${main} has come after revision ${previous}`);
}

/** Checks the changes of revision `main` against the store's revision before it. */
export function* checkChanges(store: Store, main: number, changes: Iterable<KeyValue>): Steps<void> {
  const changed = new Map<Key, KeyState>();
  let count = 0;
  for (const change of changes) {
    if (++count % KEYS_PER_STEP === 0) yield;
    const { key, createRevision, version } = change;
    const problem = problemOf(change, changed.get(key) ?? store.keyRevision(key, main - 1), main);
    if (problem !== undefined) throw new OtherHistoryError(`revision ${main} ${problem}`);
    if (version > 0 || changed.size < REMEMBERED_MAX) changed.set(key, { createRevision, version });
  }
}

/** Checks the revisions after the base of a new copy. They were stored before it had an index. */
export async function checkNewCopy(store: Store, clock: Clock): Promise<void> {
  const slices = new Slices(clock);
  for (let main = Math.max(1, store.compactRevision) + 1; main <= store.currentRevision; main++) {
    for (const _ of checkChanges(store, main, storedChanges(store, main))) await slices.next();
    if (slices.isOver) await slices.next();
  }
}

function* storedChanges(store: Store, main: number): Iterable<KeyValue> {
  for (let sub = 0; sub < store.operationsOf(main); sub++) {
    for (const { kv } of store.eventsOf(main, sub, sub + 1)) yield decodeKeyValue(kv);
  }
}

/** It does not name the key, because it goes into the log. */
function problemOf(
  { createRevision, version }: KeyState,
  before: KeyState | undefined,
  main: number,
): string | undefined {
  const exists = before !== undefined && before.version > 0;
  if (version === 0) return exists ? undefined : 'deletes a key that the copy lacks';
  const [created, next] = exists ? [before.createRevision, before.version + 1] : [main, 1];
  if (createRevision === created && version === next) return undefined;
  return `puts a key with create revision ${createRevision} and version ${version}, not ${created} and ${next}`;
}
