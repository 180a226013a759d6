/**
 * Checks that the upstream still has the history that was copied. An upstream that was restored from a snapshot may
 * have given a revision's number to other changes. So each watch begins at the newest revision of the copy, and the two
 * are compared.
 *
 * A replica with --prefix does not store the changes of other keys, and only those may differ. It saves a digest of its
 * newest revision.
 */

import { type Clock, crc32c, decodeJson, encodeJson, equalBytes, type Key } from '../../base/index.ts';
import { decodeKeyValue, encodeKeyValue, type KeyValue, type Store } from '../../mvcc/index.ts';
import { firstKeyOf } from '../../rpc/index.ts';
import { Slices } from '../../scheduler/index.ts';
import type { DurableBackend } from '../../storage/index.ts';
import type { Upstream } from '../upstream/upstream.ts';
import type { UpstreamRevision } from '../upstream/upstream-watch.ts';
import type { CopiedKeys } from './copied-keys.ts';
import type { CopiedState } from './copied-state.ts';

const DIGEST_STATE = 'digest';

/** Further changes of a revision are only counted. A million deletes would block the event loop. */
const COMPARED_MAX = 1024;

/** The upstream's history is not the one that was copied: it was restored or rebuilt, or its events do not fit. */
export class OtherHistoryError extends Error {
  override readonly name = 'OtherHistoryError';
}

export interface HistoryCheckOptions {
  readonly upstream: Pick<Upstream, 'retains'>;
  readonly clock: Clock;
  readonly keys: CopiedKeys;
  readonly state: CopiedState;
}

/** Rejects with OtherHistoryError unless `theirs` is the newest revision of the copy. */
export async function checkHistory(options: HistoryCheckOptions, theirs: UpstreamRevision): Promise<void> {
  const { upstream, state } = options;
  const { main } = theirs;
  const { results, digest } = await copiedPartOf(options, theirs);
  const saved = savedDigest(state.backend, main);
  const ours = firstChangesOf(state.store, main);
  const count = ours.length > 1 ? state.store.operationsOf(main) : ours.length;
  const isEqual = saved === undefined ? digest === digestOf(count, ours) : saved === digestOfAll(theirs);
  // A full copy lacks the deletes and the order of its base revision. A compaction may remove the deletes, too.
  const isSame =
    [...results.values()].every((change) => isApplied(state.store, change)) &&
    (theirs.count > COMPARED_MAX || ours.every(({ key, version }) => version === 0 || results.has(key))) &&
    (isEqual || main === state.base || !(await upstream.retains(Math.max(1, main - 1))));
  if (!isSame) throw new OtherHistoryError(`revision ${main} of the upstream is another one than what was copied`);
}

/** Puts the digest into the open batch, replacing the previous one. */
export function saveDigest(backend: DurableBackend, revision: UpstreamRevision): void {
  backend.putState(DIGEST_STATE, encodeJson([revision.main, digestOfAll(revision)]));
}

/** Undefined if none was saved for this revision. */
function savedDigest(backend: DurableBackend, revision: number): number | undefined {
  const state = backend.getState(DIGEST_STATE);
  if (state === undefined) return undefined;
  const [savedAt, digest] = decodeJson(state) as [number, number];
  return savedAt === revision ? digest : undefined;
}

/** The digest of the changes to copied keys, and the last change of each of the first such keys. */
async function copiedPartOf(
  { clock, keys }: HistoryCheckOptions,
  revision: UpstreamRevision,
): Promise<{ readonly results: ReadonlyMap<Key, KeyValue>; readonly digest: number }> {
  const slices = new Slices(clock);
  const first: KeyValue[] = [];
  const results = new Map<Key, KeyValue>();
  let count = 0;
  for (const change of revision.changes()) {
    if (slices.isOver) await slices.next();
    if (!keys.has(change.key)) continue;
    if (count++ < COMPARED_MAX) first.push(change);
    if (count <= COMPARED_MAX || results.has(change.key)) results.set(change.key, change);
  }
  return { results, digest: digestOf(count, first) };
}

function isApplied(store: Store, change: KeyValue): boolean {
  const [ours] = store.range({ ...firstKeyOf({ key: change.key, end: undefined }), keysOnly: false }).kvs;
  return ours === undefined ? change.version === 0 : equalBytes(ours, encodeKeyValue(change));
}

function firstChangesOf(store: Store, main: number): readonly KeyValue[] {
  return store.eventsOf(main, 0, Math.min(store.operationsOf(main), COMPARED_MAX)).map(({ kv }) => decodeKeyValue(kv));
}

function digestOfAll(revision: UpstreamRevision): number {
  return digestOf(revision.count, revision.changes());
}

function digestOf(count: number, changes: Iterable<KeyValue>): number {
  let [crc, left] = [count, COMPARED_MAX];
  for (const change of changes) {
    if (left-- === 0) break;
    crc = crc32c(encodeKeyValue(change), crc);
  }
  return crc;
}
