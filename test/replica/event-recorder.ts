/** A client that watches all keys through one server and keeps the events, until the key `last` is written. */

import { type Client, CompactedError, textOf, type WatchEvent } from '../../src/client/index.ts';
import { eventText } from './replicas.ts';

export const LAST_KEY = 'last';

export class EventRecorder {
  readonly #client: Client;
  readonly #received: WatchEvent[] = [];
  /** The revision from which the next watch starts. */
  #next: number;
  /**
   * Revisions that were compacted before they arrived, as pairs of first and last. The last one still exists, but
   * without its deletes.
   */
  readonly gaps: [number, number][] = [];
  readonly done: Promise<void>;

  /** Begins to watch at the revision `from`. */
  constructor(client: Client, from: number) {
    this.#client = client;
    this.#next = from;
    this.done = this.#record();
  }

  /** The events that it received, without those in the gaps. */
  receivedWithout(gaps: EventRecorder['gaps']): string[] {
    const isMissing = (revision: number): boolean => gaps.some(([from, to]) => revision >= from && revision <= to);
    return this.#received.filter(({ kv }) => !isMissing(kv.modRevision)).map(eventText);
  }

  async #record(): Promise<void> {
    for (;;) {
      try {
        return await this.#watch();
      } catch (error) {
        if (!(error instanceof CompactedError)) throw error;
        this.gaps.push([this.#next, error.compactRevision]);
        this.#next = error.compactRevision;
      }
    }
  }

  async #watch(): Promise<void> {
    const stream = this.#client.watchStream();
    try {
      for await (const { events } of stream.watch('', { prefix: true, startRevision: this.#next }).batches()) {
        this.#received.push(...events);
        const newest = events.at(-1)?.kv;
        if (newest === undefined) continue;
        this.#next = newest.modRevision + 1;
        if (textOf(newest.key) === LAST_KEY) return;
      }
    } finally {
      stream.close();
    }
  }
}
