/** One change of one key, as watchers get it. All watchers share the object, and it never changes. */

import type { Bytes, Key } from '../base/index.ts';

export interface Event {
  readonly type: 'put' | 'delete';
  readonly key: Key;
  /** The revision of the change, and the operation's number in it. */
  readonly main: number;
  readonly sub: number;
  /** mvccpb.KeyValue: after a put the whole key-value, after a delete only key and mod_revision. */
  readonly kv: Bytes;
  /** Whether the put created the key. Such an event has no previous value. */
  readonly isCreate: boolean;
}

/**
 * The events of a revision that was just written, in order. Undefined for a large revision: its events are not kept in
 * memory, and are read from the History instead.
 */
export type RevisionEvents = readonly Event[] | undefined;

/** A revision with more events, or more bytes in them, is large. */
export const REVISION_EVENTS_MAX = 1024;
const REVISION_EVENT_BYTES_MAX = 4 * 1024 * 1024;

const NO_EVENTS: Event[] = [];

/** Collects the events of a revision while it is written, and drops them when it turns out to be large. */
export class EventCollector {
  /** The number of events so far, kept or not. */
  count = 0;
  #events: Event[] | undefined = NO_EVENTS;
  #bytes = 0;

  get events(): RevisionEvents {
    return this.#events;
  }

  add(event: Event): void {
    this.count++;
    this.#bytes += event.kv.length;
    // Nearly every revision has one event, and an empty array would grow to seventeen slots.
    if (this.count === 1) this.#events = [event];
    else if (this.count > REVISION_EVENTS_MAX || this.#bytes > REVISION_EVENT_BYTES_MAX) this.#events = undefined;
    else this.#events?.push(event);
  }
}

/** One revision, which reads the same until it is released, whatever is compacted meanwhile. */
export interface PinnedRevision {
  /** As in History. */
  eventsOf(from: number, to: number): readonly Event[];
  previousOf(event: Event): Bytes | undefined;
  /** Lets compactions continue. Further calls do nothing. */
  release(): void;
}

/** What the watchable store reads of the store below it. */
export interface History {
  /** The newest revision; 1 for an empty store. */
  readonly currentRevision: number;
  /** Events of revisions below it may be gone; -1 before the first compaction. */
  readonly compactRevision: number;
  /**
   * The events of revision `main`, in order of sub: those of its operations [from, to), or all. Complete for
   * compactRevision <= main <= currentRevision, except for what the compaction at compactRevision itself removed.
   */
  eventsOf(main: number, from?: number, to?: number): readonly Event[];
  /** The number of operations of a revision. It has no more events than that. */
  operationsOf(main: number): number;
  /**
   * The encoded KeyValue that `event` replaced or deleted; undefined if it created the key, or if that was compacted.
   */
  previousOf(event: Event): Bytes | undefined;
  /** `main` must not be below the compact revision. */
  pin(main: number): PinnedRevision;
}
