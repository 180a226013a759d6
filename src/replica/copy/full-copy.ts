/**
 * Fills an empty backend with the upstream's keys. It reads them in pages at one revision, and stores all later
 * revisions from a watch meanwhile:
 *
 *     pages at 100    | a..f | g..m |  compacted!  | n..s at 130 | t..z at 140 |
 *     watch from 101  | 101  102 ...                 130 ...       140 ...  145 |     valid from revision 140 on
 *
 * A compaction does not restart the copy: the remaining pages are read at the newest revision. A page contributes only
 * the keys that have not changed since the watch began, and the watch has all others. So the copy is right at every
 * revision from that of its last page on. That revision is its base.
 *
 * Pages are small and paced, so that the upstream's own clients hardly notice the copy.
 */

import { type Clock, ERRORS, exclusiveEnd, Status } from '../../base/index.ts';
import { encodeKeyValue, type KeyValue } from '../../mvcc/index.ts';
import { pause, Slices } from '../../scheduler/index.ts';
import type { DurableBackend } from '../../storage/index.ts';
import { CallError } from '../../wire/index.ts';
import { NoResponseError } from '../upstream/connection.ts';
import type { UpstreamRange } from '../upstream/messages.ts';
import type { Upstream } from '../upstream/upstream.ts';
import type { UpstreamWatch } from '../upstream/upstream-watch.ts';
import type { CopiedKeys } from './copied-keys.ts';
import { checkSuccessor } from './event-check.ts';
import { PageCursor } from './page-cursor.ts';

/** The upstream rests this many times as long as it has worked on a page. */
const REST_FACTOR = 4;
/** One slow response must not stall the copy. */
const REST_MS_MAX = 100;

export interface FullCopyOptions {
  readonly upstream: Pick<Upstream, 'range' | 'now'>;
  readonly clock: Clock;
  readonly keys: CopiedKeys;
  readonly backend: DurableBackend;
  /** The revision at which the keys are read. */
  readonly revision: number;
  /** A watch from the revision after it. It stays open. */
  readonly watch: UpstreamWatch;
}

export class FullCopy {
  readonly #options: FullCopyOptions;
  readonly #slices: Slices;
  #base: number;
  /** The newest revision that is stored. */
  #stored: number;
  #isCompacted = false;
  /** The fastest response so far. It stands for the network's part of each. */
  #roundTripMs = Infinity;

  constructor(options: FullCopyOptions) {
    this.#options = options;
    this.#slices = new Slices(options.clock);
    this.#base = options.revision;
    this.#stored = options.revision;
  }

  /**
   * Resolves to the base revision when the copy has caught up with the upstream. Rejects with a CallError, with
   * OtherHistoryError, or with CompactedUpstreamError if the watch fell behind a compaction.
   */
  async run(): Promise<number> {
    const { upstream, clock, keys, backend, revision, watch } = this.#options;
    // Revision 1 is the empty store.
    for (const range of revision > 1 ? keys.ranges : []) {
      for (const cursor = new PageCursor(range.key, exclusiveEnd(range)); !cursor.isDone; ) {
        const requestedAt = clock.now();
        const page = await this.#readPage(cursor);
        const restsUntil = clock.now() + this.#restMs(clock.now() - requestedAt);
        cursor.advance(page);
        await this.#storePage(page.kvs);
        await this.#storeRevisions(watch.hasNext ? Math.max(watch.newest, this.#stored + 1) : 0);
        const restMs = restsUntil - clock.now();
        if (restMs > 0) await pause(clock, restMs);
      }
    }
    await this.#storeRevisions(Math.max(this.#base, (await upstream.now()).revision));
    const base = this.#base > 1 ? this.#base : 0;
    backend.putStoreMark({
      currentRevision: this.#stored,
      compactRevision: base || -1,
      // Records below the base are removed by the compaction that this leaves pending.
      finishedCompactRevision: base > 0 ? revision : -1,
    });
    backend.commit({ index: this.#stored, term: 0 });
    return base;
  }

  #restMs(responseMs: number): number {
    this.#roundTripMs = Math.min(this.#roundTripMs, responseMs);
    return Math.min(REST_MS_MAX, REST_FACTOR * (responseMs - this.#roundTripMs));
  }

  /** The read is linearizable: a member that lags, or a proxy's cache, would not have the revision. */
  async #readPage(cursor: PageCursor): Promise<UpstreamRange> {
    const { upstream } = this.#options;
    for (;;) {
      const revision = this.#isCompacted ? 0 : this.#options.revision;
      try {
        const page = await upstream.range({ range: cursor.range, limit: cursor.limit, revision });
        if (this.#isCompacted) this.#base = Math.max(this.#base, page.header.revision);
        return page;
      } catch (error) {
        if (!(error instanceof CallError)) throw error;
        const isTooLarge = error instanceof NoResponseError || error.status.code === Status.resourceExhausted;
        if (error.message === ERRORS.compacted.text && !this.#isCompacted) this.#isCompacted = true;
        else if (isTooLarge && cursor.limit > 1) cursor.limit = 1;
        else throw error;
      }
    }
  }

  async #storePage(kvs: readonly KeyValue[]): Promise<void> {
    const { backend, revision } = this.#options;
    for (const kv of kvs) {
      if (kv.modRevision <= revision) putRecord(backend, kv.modRevision, freeSub(backend, kv.modRevision), kv);
      if (this.#slices.isOver) await this.#yield();
    }
  }

  async #storeRevisions(until: number): Promise<void> {
    const { backend, keys, watch } = this.#options;
    while (this.#stored < until) {
      const revision = await watch.next();
      checkSuccessor(this.#stored, revision.main);
      let sub = 0;
      for (const change of revision.changes()) {
        if (keys.has(change.key)) putRecord(backend, revision.main, sub++, change);
        if (this.#slices.isOver) await this.#yield();
      }
      this.#stored = revision.main;
    }
  }

  /** A copy is discarded unless it is complete, so a batch may end anywhere. */
  async #yield(): Promise<void> {
    const { backend } = this.#options;
    backend.commit({ index: 0, term: 0 });
    await backend.pressure();
    await this.#slices.next();
  }
}

/**
 * The first sub-revision of `main` without a record. The keys of one transaction may be on any pages. Searching the
 * backend needs no memory, where a counter for each revision would grow with the store.
 */
function freeSub(backend: DurableBackend, main: number): number {
  const isUsed = (sub: number): boolean => backend.getRecord(main, sub) !== undefined;
  let [used, free] = [-1, 0];
  while (isUsed(free)) [used, free] = [free, 2 * free + 1];
  while (free - used > 1) {
    const middle = (used + free) >> 1;
    if (isUsed(middle)) used = middle;
    else free = middle;
  }
  return free;
}

function putRecord(backend: DurableBackend, main: number, sub: number, kv: KeyValue): void {
  const isDelete = kv.version === 0;
  // The record of a delete holds only the key.
  backend.putRecord(main, sub, isDelete, encodeKeyValue(isDelete ? { ...kv, createRevision: 0, modRevision: 0 } : kv));
}
