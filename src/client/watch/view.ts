/**
 * A range of keys in memory, kept current by a watch.
 *
 *     const config = await client.view('config/', { parse: JSON.parse });
 *     config.get('config/site')                        at once, without a call to a server
 *     config.on('change', ({ key, value }) => …)
 *
 * The view reads the range at one revision and watches it from the next one on. After a lost connection it reads the
 * range at its own revision again, because the store may have been emptied or restored meanwhile. If that revision is
 * compacted or not reached, it reads the current one. It reports the differences as changes, and resumes the watch.
 *
 * Each second it sends a progress request:
 *
 *     sent at 12:00:07 ... response: the view was current at 12:00:07
 *     (no response for 3 s)           staleSince is 12:00:07
 */

import { type Bytes, crc32c, type Key, keyOf } from '../../base/index.ts';
import { REAL_CLOCK } from '../../clock/index.ts';
import { isTransient } from '../../failover/index.ts';
import type { ClientCalls } from '../calls.ts';
import { asError, ClientError, CompactedError } from '../error.ts';
import { type BytesInput, bytesOfInput, textOf } from '../kv/key-input.ts';
import { scan } from '../kv/scan.ts';
import type { KeyValue } from '../message.ts';
import { printAs } from '../printing.ts';
import { backoffMs, sleep } from '../transport/deadline.ts';
import { type Change, ChangeFeed } from './change-feed.ts';
import type { WatchBatch } from './watch.ts';
import type { WatchStream } from './watch-stream.ts';

/** Options of `client.view`. */
export interface ViewOptions<T> {
  /** Returns the value for a value's text: `JSON.parse`, or the `parse` of a schema library. It may throw. */
  readonly parse: (text: string) => T;
}

/** A value for which `parse` has thrown. Readers keep the last valid value, if there was one. */
export interface Invalid {
  /** The key as text. */
  readonly key: string;
  readonly value: Bytes;
  /** The revision at which the value was written. */
  readonly revision: number;
  /** The error that `parse` has thrown. */
  readonly error: unknown;
}

/** The events of a view, by their names. */
export interface ViewEvents<T> {
  readonly change: Change<T>;
  readonly invalid: Invalid;
}

interface ViewEntry<T> {
  readonly name: string;
  readonly revision: number;
  /** The CRC of the value. In another history a key may have another value at the same revision. */
  readonly checksum: number;
  /** The last valid value, if there was one. */
  readonly value: { readonly parsed: T } | undefined;
}

const PROGRESS_INTERVAL_MS = 1000;
const FRESH_MS = 3 * PROGRESS_INTERVAL_MS;
const READS_MAX = 5;

type Listeners<T> = { readonly [Name in keyof ViewEvents<T>]: Set<(event: ViewEvents<T>[Name]) => void> };

/** A range of keys in memory. Made by `client.view(prefix)`. Reading it calls no server. */
export class View<T = Bytes> implements Iterable<[string, T]>, AsyncDisposable {
  readonly #client: ClientCalls;
  readonly #prefix: BytesInput;
  readonly #parse: (bytes: Bytes) => T;
  readonly #stream: WatchStream;
  readonly #entries = new Map<Key, ViewEntry<T>>();
  readonly #invalid = new Map<string, Invalid>();
  readonly #listeners: Listeners<T> = { change: new Set(), invalid: new Set() };
  readonly #feeds = new Set<ChangeFeed<T>>();
  #waiting: { readonly revision: number; readonly reached: () => void }[] = [];
  #revision = 0;
  /** The server's last revision, not confirmed yet. */
  #progressRevision = 0;
  #failure: Error | undefined;
  /** The last time at which the view was current, by REAL_CLOCK. */
  #currentAt = 0;
  /** The time of the progress request that has no response yet. */
  #requestedAt: number | undefined;
  readonly #timer: NodeJS.Timeout;
  readonly #closing = new AbortController();

  private constructor(client: ClientCalls, prefix: BytesInput, parse: (bytes: Bytes) => T) {
    this.#client = client;
    this.#prefix = prefix;
    this.#parse = parse;
    this.#stream = client.viewStream();
    this.#timer = setInterval(() => this.#requestProgress(), PROGRESS_INTERVAL_MS).unref();
  }

  /** @internal */
  static async open<T>(client: ClientCalls, prefix: BytesInput, parse: (bytes: Bytes) => T): Promise<View<T>> {
    const view = new View(client, prefix, parse);
    try {
      await view.#readCurrent();
    } catch (error) {
      view.close();
      throw error;
    }
    // The server reports later writes at once, and need not look them up in its history.
    await new Promise<void>((watched) => void view.#follow(watched));
    return view;
  }

  /** The number of keys with a valid value. */
  get size(): number {
    let size = 0;
    for (const { value } of this.#entries.values()) if (value !== undefined) size++;
    return size;
  }

  /** The value of a key; undefined if there is no valid one. */
  get(key: BytesInput): T | undefined {
    return this.#entries.get(keyOf(bytesOfInput(key, 'the key')))?.value?.parsed;
  }

  /** Whether a key has a valid value. */
  has(key: BytesInput): boolean {
    return this.#entries.get(keyOf(bytesOfInput(key, 'the key')))?.value !== undefined;
  }

  /** Yields keys as text and their values, in the order of the keys. */
  *[Symbol.iterator](): Generator<[string, T], void, undefined> {
    for (const [, { name, value }] of [...this.#entries].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
      if (value !== undefined) yield [name, value.parsed];
    }
  }

  /** The revision up to which the view has everything. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * The time since which the view may be out of date, because no server has confirmed it for 3 seconds. undefined while
   * the view is current.
   */
  get staleSince(): Date | undefined {
    const age = REAL_CLOCK.now() - this.#currentAt;
    return age > FRESH_MS ? new Date(Date.now() - age) : undefined;
  }

  /**
   * The error that keeps the view from being current, if a server rejects the range. An example is a permission that
   * was revoked.
   */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /** The keys whose present value is invalid. */
  get invalid(): ReadonlyMap<string, Invalid> {
    return this.#invalid;
  }

  /**
   * Calls `listener` after each change ('change'), or for each invalid value ('invalid'). Returns a function that
   * removes the listener.
   */
  on<Name extends keyof ViewEvents<T>>(event: Name, listener: (event: ViewEvents<T>[Name]) => void): () => void {
    this.#listeners[event].add(listener);
    return () => void this.#listeners[event].delete(listener);
  }

  /** Iterates over the changes from now on. A slow reader gets the newest value of each key. Ends with the view. */
  changes(): AsyncIterableIterator<Change<T>> {
    const feed = new ChangeFeed<T>((ended) => this.#feeds.delete(ended));
    if (this.#closing.signal.aborted) feed.end();
    else this.#feeds.add(feed);
    return feed;
  }

  /**
   * Resolves when the view contains everything up to `revision`. With the revision of a write, it contains the write.
   */
  async reached(revision: number): Promise<void> {
    if (this.#revision >= revision || this.#closing.signal.aborted) return;
    await new Promise<void>((reached) => {
      this.#waiting.push({ revision, reached });
      this.#requestProgress();
    });
  }

  /** Stops following the range. The view can still be read. May be called again. */
  close(): void {
    this.#closing.abort();
    clearInterval(this.#timer);
    this.#stream.close();
    for (const feed of this.#feeds) feed.end();
    for (const { reached } of this.#waiting) reached();
    this.#waiting = [];
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  /** Reads the current revision. It may be compacted while a large range is read: then a newer one is read. */
  async #readCurrent(): Promise<void> {
    const { signal } = this.#closing;
    for (let attempt = 1; ; attempt++) {
      try {
        const startedAt = REAL_CLOCK.now();
        const { revision } = await this.#client.get(this.#prefix, { prefix: true, countOnly: true, signal });
        await this.#readAt(revision);
        this.#currentAt = startedAt;
        return;
      } catch (error) {
        const isCompacted = error instanceof ClientError && error.code === 'compacted';
        if (!isCompacted || attempt === READS_MAX) throw error;
      }
    }
  }

  /** Reads the range at a revision and reports the differences. */
  async #readAt(revision: number): Promise<void> {
    const gone = new Set(this.#entries.keys());
    for await (const kv of scan(this.#client, this.#prefix, { prefix: true, revision, signal: this.#closing.signal })) {
      const key = keyOf(kv.key);
      gone.delete(key);
      const entry = this.#entries.get(key);
      if (entry?.revision !== kv.modRevision || entry.checksum !== crc32c(kv.value)) this.#put(key, kv);
    }
    for (const key of gone) this.#delete(key, revision);
    // In another history the revision may be lower.
    this.#revision = revision;
    this.#progressRevision = 0;
    this.#advance(revision);
  }

  /** Makes the view agree with the store again after its watch has ended. */
  async #resync(): Promise<void> {
    try {
      await this.#readAt(this.#revision);
    } catch (error) {
      const isGone = error instanceof ClientError && (error.code === 'compacted' || error.code === 'futureRevision');
      if (!isGone) throw error;
      await this.#readCurrent();
    }
  }

  /** Watches until the view or the client is closed. Calls `onWatch` when the server has the watch, or rejects it. */
  async #follow(onWatch: () => void): Promise<void> {
    for (let attempt = 0; !this.#stream.isClosed; attempt++) {
      try {
        if (attempt > 0) await this.#resync();
        const watch = this.#stream.watch(this.#prefix, { prefix: true, startRevision: this.#revision + 1 });
        void watch.created.then(onWatch, onWatch);
        for await (const batch of watch.batches()) {
          attempt = 0;
          this.#failure = undefined;
          this.#apply(batch);
        }
      } catch (error) {
        if (this.#stream.isClosed) break;
        // The next read repairs a compaction, and staleSince shows that no server responds.
        const isExpected = error instanceof CompactedError || (error instanceof ClientError && isTransient(error));
        if (!isExpected) this.#failure = asError(error);
        await sleep(backoffMs(attempt), this.#closing.signal);
      }
    }
    this.close();
    onWatch();
  }

  #requestProgress(): void {
    // The next response may belong to an earlier request, so the time of the oldest one counts.
    this.#requestedAt ??= REAL_CLOCK.now();
    this.#stream.requestProgress();
  }

  #apply({ revision, events }: WatchBatch): void {
    for (const { type, kv } of events) {
      if (type === 'put') this.#put(keyOf(kv.key), kv);
      else this.#delete(keyOf(kv.key), kv.modRevision);
    }
    const last = events.at(-1);
    if (last === undefined) this.#onProgress(revision);
    else this.#advance(last.kv.modRevision);
  }

  /**
   * Handles a progress notification. etcd before 3.4.25 and 3.5.8 may send it before the events up to its
   * revision, but has sent them by the next request. So each notification confirms the one before.
   */
  #onProgress(revision: number): void {
    if (this.#requestedAt !== undefined) this.#currentAt = this.#requestedAt;
    this.#requestedAt = undefined;
    this.#advance(this.#progressRevision);
    this.#progressRevision = revision;
    if (this.#waiting.some((waiting) => waiting.revision <= revision)) this.#requestProgress();
  }

  #advance(revision: number): void {
    this.#revision = Math.max(this.#revision, revision);
    for (const waiting of this.#waiting) if (waiting.revision <= this.#revision) waiting.reached();
    this.#waiting = this.#waiting.filter((waiting) => waiting.revision > this.#revision);
  }

  #put(key: Key, kv: KeyValue): void {
    const { modRevision: revision } = kv;
    const before = this.#entries.get(key);
    const name = before?.name ?? textOf(kv.key);
    const checksum = crc32c(kv.value);
    let parsed: T;
    try {
      parsed = this.#parse(kv.value);
    } catch (error) {
      this.#entries.set(key, { name, revision, checksum, value: before?.value });
      const invalid = { key: name, value: Buffer.from(kv.value), revision, error };
      this.#invalid.set(name, invalid);
      for (const listener of this.#listeners.invalid) callListener(listener, invalid);
      return;
    }
    this.#entries.set(key, { name, revision, checksum, value: { parsed } });
    this.#invalid.delete(name);
    this.#emit(key, { type: 'put', key: name, value: parsed, previous: before?.value?.parsed, revision });
  }

  #delete(key: Key, revision: number): void {
    const before = this.#entries.get(key);
    if (before === undefined) return;
    this.#entries.delete(key);
    this.#invalid.delete(before.name);
    if (before.value === undefined) return;
    this.#emit(key, { type: 'delete', key: before.name, value: undefined, previous: before.value.parsed, revision });
  }

  #emit(key: Key, change: Change<T>): void {
    for (const feed of this.#feeds) feed.add(key, change);
    for (const listener of this.#listeners.change) callListener(listener, change);
  }

  static {
    printAs('View', View.prototype, (view) => ({
      size: view.size,
      revision: view.revision,
      staleSince: view.staleSince,
    }));
  }
}

/** An error of a listener becomes an uncaught error of the process. The view continues. */
function callListener<Event>(listener: (event: Event) => void, event: Event): void {
  try {
    listener(event);
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
