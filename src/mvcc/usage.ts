/**
 * What fills the store: keys, revisions and bytes by prefix, from the index alone. The size of a revision is that of
 * its key and value; a delete has only a key.
 *
 * Keys are visited in order, so the keys of a prefix are contiguous. Only the prefixes of the current key are open, and
 * a closed one is kept only while it is among the largest. So the memory does not depend on the store.
 *
 * The store may be written between two steps. Each key is counted as it is when it is visited.
 */

import { type Key, prefixEnd, STEP_BYTES, STEP_ITEMS, type Steps } from '../base/index.ts';
import { REVISION_FIELDS } from './key-index.ts';
import { ALL_REVISIONS } from './pins.ts';
import type { StoreState } from './state.ts';

/** Longer prefixes are not listed, and longer keys are cut. */
const USAGE_KEY_BYTES_MAX = 1024;

export interface UsageQuery {
  readonly prefix: Key;
  /** Levels below the prefix. A level ends with a slash, other than one that begins the key. */
  readonly depth: number;
  /** Entries in each list. */
  readonly limit: number;
  /** Later revisions count as recent. Undefined: none does. */
  readonly since?: number | undefined;
}

export interface Usage {
  /** A prefix, or a key. */
  readonly name: Key;
  /** Keys that exist, and the bytes of their newest revisions. */
  keys: number;
  liveBytes: number;
  /** All revisions that are kept: the newest, older ones, and deletes. */
  revisions: number;
  /** The bytes of all revisions but the live ones. A compaction frees them. */
  historyBytes: number;
  recentBytes: number;
}

export interface UsageReport {
  /** The store's revision when the walk began. */
  readonly revision: number;
  readonly total: Usage;
  /** How many prefixes there are at these levels. */
  readonly prefixCount: number;
  /** By live and history bytes together. */
  readonly prefixes: readonly Usage[];
  /** By recent bytes. */
  readonly growing: readonly Usage[];
  readonly largestKeys: readonly Usage[];
  /** By revisions; keys with only one are left out. */
  readonly mostChangedKeys: readonly Usage[];
}

/** Offsets in the numbers of a revision (KeyEntry.readRevisions). */
const MAIN = 0;
const VERSION = 3;
const VALUE_BYTES = 4;

export function* usageSteps({ index, pins, currentRevision }: StoreState, query: UsageQuery): Steps<UsageReport> {
  const tally = new Tally(query, currentRevision);
  const revisions = new Float64Array(REVISION_FIELDS * STEP_ITEMS);
  const end = prefixEnd(query.prefix);
  // The empty key is not a user's: it marks the revision to which a store was raised.
  for (let from: Key | undefined = query.prefix || '\0'; from !== undefined; ) {
    let next: Key | undefined;
    let long: Key | undefined;
    let work = 0;
    index.visit(from, end, (entry) => {
      const { key } = entry;
      if (work >= STEP_ITEMS) {
        next = key;
        return false;
      }
      const length = entry.readRevisions(revisions);
      if (length === 0) {
        long = key;
        next = `${key}\0`;
        return false;
      }
      work += length / REVISION_FIELDS + (key.length * STEP_ITEMS) / STEP_BYTES;
      const usage = emptyUsage(key);
      tally.addRevisions(usage, revisions, length);
      tally.addKey(usage);
      return true;
    });
    if (long !== undefined) {
      const usage = emptyUsage(long);
      const unpin = pins.acquire(ALL_REVISIONS);
      try {
        for (const part of index.history(long, STEP_ITEMS)) {
          tally.addRevisions(usage, part, part.length);
          yield;
        }
      } finally {
        unpin();
      }
      tally.addKey(usage);
    }
    from = next;
    yield;
  }
  return tally.report();
}

const emptyUsage = (name: Key): Usage => ({
  name,
  keys: 0,
  liveBytes: 0,
  revisions: 0,
  historyBytes: 0,
  recentBytes: 0,
});

const bytesOfUsage = ({ liveBytes, historyBytes }: Usage): number => liveBytes + historyBytes;

class Tally {
  readonly #query: UsageQuery;
  readonly #revision: number;
  readonly #since: number;
  /** The total, and then the prefixes of the last key, the shortest first. */
  readonly #open: Usage[];
  readonly #prefixes: Ranking;
  readonly #growing: Ranking;
  readonly #largestKeys: Ranking;
  readonly #mostChangedKeys: Ranking;
  #prefixCount = 0;

  constructor(query: UsageQuery, revision: number) {
    this.#query = query;
    this.#revision = revision;
    this.#since = query.since ?? revision;
    this.#open = [emptyUsage(query.prefix)];
    this.#prefixes = new Ranking(query.limit);
    this.#growing = new Ranking(query.limit);
    this.#largestKeys = new Ranking(query.limit);
    this.#mostChangedKeys = new Ranking(query.limit);
  }

  /** Adds revisions of a key, newest first, which are newer than those that it has. */
  addRevisions(usage: Usage, revisions: Float64Array, length: number): void {
    if (length === 0) return;
    const keyBytes = usage.name.length;
    let bytes = bytesOfUsage(usage);
    for (let at = 0; at < length; at += REVISION_FIELDS) {
      const main = revisions[at + MAIN] as number;
      const size = keyBytes + (revisions[at + VALUE_BYTES] as number);
      bytes += size;
      if (main > this.#since && main <= this.#revision) usage.recentBytes += size;
    }
    usage.revisions += length / REVISION_FIELDS;
    usage.keys = revisions[VERSION] === 0 ? 0 : 1;
    usage.liveBytes = usage.keys * (keyBytes + (revisions[VALUE_BYTES] as number));
    usage.historyBytes = bytes - usage.liveBytes;
  }

  addKey(usage: Usage): void {
    const key = usage.name;
    const open = this.#open;
    while (!key.startsWith(this.#innermost.name)) this.#close();
    while (open.length <= this.#query.depth) {
      const length = key.indexOf('/', Math.max(1, this.#innermost.name.length)) + 1;
      if (length === 0 || length > USAGE_KEY_BYTES_MAX) break;
      open.push(emptyUsage(key.slice(0, length)));
    }
    addTo(this.#innermost, usage);
    this.#largestKeys.offer(usage, bytesOfUsage(usage));
    this.#mostChangedKeys.offer(usage, usage.revisions - 1);
  }

  report(): UsageReport {
    while (this.#open.length > 1) this.#close();
    return {
      revision: this.#revision,
      total: this.#innermost,
      prefixCount: this.#prefixCount,
      prefixes: this.#prefixes.list(),
      growing: this.#growing.list(),
      largestKeys: this.#largestKeys.list(),
      mostChangedKeys: this.#mostChangedKeys.list(),
    };
  }

  get #innermost(): Usage {
    return this.#open[this.#open.length - 1] as Usage;
  }

  #close(): void {
    const closed = this.#open.pop() as Usage;
    addTo(this.#innermost, closed);
    this.#prefixCount++;
    this.#prefixes.offer(closed, bytesOfUsage(closed));
    this.#growing.offer(closed, closed.recentBytes);
  }
}

function addTo(sum: Usage, part: Usage): void {
  sum.keys += part.keys;
  sum.liveBytes += part.liveBytes;
  sum.revisions += part.revisions;
  sum.historyBytes += part.historyBytes;
  sum.recentBytes += part.recentBytes;
}

/** The entries with the highest scores above 0; of equal ones, those with the first names. */
class Ranking {
  readonly #limit: number;
  #entries: { readonly usage: Usage; readonly score: number }[] = [];
  /** An entry must come before this one. */
  #lastScore = 0;
  #lastName: Key = '';

  constructor(limit: number) {
    this.#limit = limit;
  }

  offer(usage: Usage, score: number): void {
    if (score < this.#lastScore || (score === this.#lastScore && usage.name >= this.#lastName)) return;
    if (this.#entries.push({ usage, score }) === 2 * this.#limit) this.#trim();
  }

  list(): Usage[] {
    this.#trim();
    return this.#entries.map(({ usage }) => ({ ...usage, name: usage.name.slice(0, USAGE_KEY_BYTES_MAX) }));
  }

  #trim(): void {
    this.#entries.sort((a, b) => b.score - a.score || (a.usage.name < b.usage.name ? -1 : 1));
    this.#entries = this.#entries.slice(0, this.#limit);
    const last = this.#entries[this.#limit - 1];
    if (last === undefined) return;
    this.#lastScore = last.score;
    this.#lastName = last.usage.name;
  }
}
