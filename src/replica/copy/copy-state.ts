/**
 * Copies the state that the upstream had at the oldest revision of its history. follower.ts adds the later revisions.
 *
 *     oldest revision C    range of everything at C, in pages    | watch from C on: the rest of C itself, C+1, ...
 *
 * A range shows the pairs at C. It does not show what was deleted at C, nor the order of the changes within a
 * transaction at C. So the changes of C come from a watch, and the range gives only older pairs.
 */

import { type Clock, ERRORS, type KeyRange, Status } from '../../base/index.ts';
import { encodeKeyValue, type KeyValue } from '../../mvcc/index.ts';
import type { DurableBackend } from '../../storage/index.ts';
import { CallError } from '../../wire/index.ts';
import { type Connection, NoResponseError } from '../upstream/link.ts';
import { EVERYTHING, type RangeAnswer } from '../upstream/messages.ts';
import type { Upstream } from '../upstream/upstream.ts';
import { CompactedUpstreamError, UpstreamWatch } from '../upstream/upstream-watch.ts';
import type { CopiedKeys } from './copied-keys.ts';

/** The size that a page grows to, about. */
const PAGE_BYTES = 2 * 1024 * 1024;
const PAGE_PAIRS_FIRST = 16;
const PAGE_PAIRS_MAX = 10_000;

/** An upstream may ignore a progress request. After this time it is asked again. */
const PROGRESS_RETRY_MS = 100;

export interface CopyOptions {
  readonly upstream: Upstream;
  readonly connection: Connection;
  readonly clock: Clock;
  /** The keys that are copied. */
  readonly keys: CopiedKeys;
}

/**
 * Resolves to the oldest revision of the upstream's history if that is above `known`, else to 0. With a `known` of 1, 0
 * means that the upstream has never compacted. Rejects with a CallError.
 */
export async function oldestRevision({ upstream, connection }: Omit<CopyOptions, 'keys'>, known = 1): Promise<number> {
  try {
    // The question names one key: counting all keys would take the upstream long.
    const first = { key: EVERYTHING.key, end: undefined };
    await upstream.range({ range: first, revision: known, limit: 1, serializable: true, countOnly: true });
    return 0;
  } catch (error) {
    if (!(error instanceof CallError) || error.message !== ERRORS.compacted.text) throw error;
  }
  const watch = await UpstreamWatch.open(upstream, connection, known);
  try {
    for (;;) await watch.next();
  } catch (error) {
    if (error instanceof CompactedUpstreamError) return error.revision;
    throw error;
  } finally {
    watch.close();
  }
}

/**
 * Fills an empty backend with the state at `revision`. Rejects with CompactedUpstreamError if the upstream compacts
 * that revision meanwhile, or with a CallError.
 */
export async function copyState(options: CopyOptions, revision: number, backend: DurableBackend): Promise<void> {
  if (revision > 0) {
    const pairsThere = await copyOlder(options, revision, backend);
    const changes = await changesAt(options, revision, pairsThere);
    for (const [sub, pair] of changes.entries()) putRecord(backend, revision, sub, pair);
    backend.putStoreMark({
      currentRevision: revision,
      compactRevision: revision,
      finishedCompactRevision: revision,
    });
  }
  backend.commit({ index: revision, term: 0 });
  await backend.checkpoint();
}

/** Copies the pairs that were written before `revision`. Resolves to the number of pairs written at `revision`. */
async function copyOlder(options: CopyOptions, revision: number, backend: DurableBackend): Promise<number> {
  /**
   * The pairs copied so far, by revision: a transaction may have written several. The map lives as long as the copying
   * takes.
   */
  const subs = new Map<number, number>();
  let written = 0;
  for await (const pairs of pages(options, revision)) {
    for (const pair of pairs) {
      if (pair.modRevision === revision) {
        written++;
        continue;
      }
      const sub = subs.get(pair.modRevision) ?? 0;
      subs.set(pair.modRevision, sub + 1);
      putRecord(backend, pair.modRevision, sub, pair);
    }
    backend.commit({ index: 0, term: 0 });
    await backend.pressure();
  }
  return written;
}

/** Yields all pairs at `revision`, in pages. The next page is requested while one is processed. */
async function* pages({ upstream, keys }: CopyOptions, revision: number): AsyncGenerator<readonly KeyValue[]> {
  let limit = PAGE_PAIRS_FIRST;
  for (let range of keys.ranges) {
    let reading: Promise<RangeAnswer> | undefined = readPage(upstream, range, revision, limit);
    while (reading !== undefined) {
      const { pairs, more }: RangeAnswer = await reading;
      const last = pairs.at(-1);
      const bytes = pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 1);
      limit = Math.max(1, Math.min(2 * pairs.length, Math.floor((PAGE_BYTES * pairs.length) / bytes), PAGE_PAIRS_MAX));
      if (last !== undefined) range = { ...range, key: `${last.key}\0` };
      reading = more ? readPage(upstream, range, revision, limit) : undefined;
      // An error is thrown when the page is awaited.
      reading?.catch(() => undefined);
      yield pairs;
    }
  }
}

/** Reads up to `limit` pairs, or only one if these are too large or take too long. The next pages grow again. */
async function readPage(upstream: Upstream, range: KeyRange, revision: number, limit: number): Promise<RangeAnswer> {
  try {
    return await upstream.range({ range, revision, limit, serializable: true });
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
    if (error.message === ERRORS.compacted.text) throw new CompactedUpstreamError(revision);
    const isTooMuch = error instanceof NoResponseError || error.status.code === Status.resourceExhausted;
    if (isTooMuch && limit > 1) return await readPage(upstream, range, revision, 1);
    throw error;
  }
}

/** Resolves to the changes of `revision` that the upstream still has: `puts` puts, and perhaps some deletes. */
async function changesAt(options: CopyOptions, revision: number, puts: number): Promise<KeyValue[]> {
  const { upstream, connection, clock, keys } = options;
  const watch = await UpstreamWatch.open(upstream, connection, revision);
  let timer = clock.after(0, () => undefined);
  const ask = (): void => {
    watch.requestProgress();
    timer = clock.after(PROGRESS_RETRY_MS, ask);
  };
  const found: KeyValue[] = [];
  let isAllNotified = false;
  try {
    for (;;) {
      const answer = await watch.next();
      if (answer.created) ask();
      for (const change of answer.changes) {
        if (change.modRevision > revision) return found;
        if (keys.has(change.key)) found.push(change);
      }
      // Old versions of etcd may answer a progress request too early. So the puts are counted as well.
      if (!answer.created && answer.changes.length === 0) isAllNotified = true;
      if (isAllNotified && found.filter(({ version }) => version > 0).length >= puts) return found;
    }
  } finally {
    timer.cancel();
    watch.close();
  }
}

function putRecord(backend: DurableBackend, main: number, sub: number, pair: KeyValue): void {
  const isDelete = pair.version === 0;
  // The record of a delete holds only the key.
  const kept = isDelete ? { ...pair, createRevision: 0, modRevision: 0 } : pair;
  backend.putRecord(main, sub, isDelete, encodeKeyValue(kept));
}
