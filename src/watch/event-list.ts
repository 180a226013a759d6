/**
 * The events that the watchers of one range get in one response. The watchers share the list, and so share its
 * filtering, coalescing and encoding: none of these is repeated for each of a thousand streams.
 */

import { type Bytes, STEP_BYTES } from '../base/index.ts';
import type { Event, History } from '../mvcc/index.ts';

/** What an event costs beside its KeyValues, in memory and on the wire. */
const OVERHEAD_BYTES = 16;

/** An event on its way to watchers: one object for all of them. */
export class SharedEvent {
  readonly event: Event;
  /** The encoded KeyValue that the event replaced or deleted, if it was fetched and there was one. */
  previous: Bytes | undefined = undefined;
  /** Undefined once the previous KeyValue was fetched. */
  #history: Pick<History, 'previousOf'> | undefined;

  constructor(event: Event, history: Pick<History, 'previousOf'>) {
    this.event = event;
    this.#history = event.isCreate ? undefined : history;
  }

  /** Must be called before the event is queued for a watcher with prev_kv: a compaction may remove the value later. */
  fetchPrevious(): void {
    if (this.#history === undefined) return;
    this.previous = this.#history.previousOf(this.event);
    this.#history = undefined;
  }

  /** About its size on the wire. */
  sizeBytes(prevKv: boolean): number {
    return this.event.kv.length + (prevKv ? (this.previous?.length ?? 0) : 0) + OVERHEAD_BYTES;
  }
}

/** A part of a list: at most STEP_BYTES, or a single event. It may be empty. */
export interface EventChunk {
  readonly events: readonly SharedEvent[];
  /** The position of the next chunk. Undefined after the last one. */
  readonly next: number | undefined;
}

/** A large revision (large-revision.ts), as the responses that refer to it see it. */
export interface PinnedEvents {
  /** False if it has lost its pin and was compacted since. Nothing may be read then. */
  readonly isReadable: boolean;
  /** Each response that is queued or being sent has a reference. The last release ends the pin. */
  retain(): void;
  release(): void;
}

let lists = 0;

export class EventList {
  /** Identifies the list in the keys of caches. */
  readonly id: number = lists++;
  /** Set in a LargeEventList: its events are in the store, and `events` is empty. */
  large: PinnedEvents | undefined = undefined;
  readonly events: SharedEvent[];
  /** The revisions of the first and of the last event. 0 while there is none. */
  firstRevision = 0;
  lastRevision = 0;
  /** The number of events, and how many of them are deletes. */
  count = 0;
  protected deletes = 0;
  #bytes = 0;
  /** How many events, from the first on, have their previous KeyValue, and the bytes of those. */
  #fetched = 0;
  #previousBytes = 0;
  #onlyPuts: EventList | undefined = undefined;
  #onlyDeletes: EventList | undefined = undefined;
  /** The last argument of concat, and its result. */
  #suffix: EventList | undefined = undefined;
  #concatenated: EventList | undefined = undefined;

  constructor(events: SharedEvent[] = []) {
    this.events = events;
    for (const event of events) this.#count(event);
  }

  /** Allowed only until the list is sent to a watcher. */
  add(event: SharedEvent): void {
    this.events.push(event);
    this.#count(event);
  }

  fetchPrevious(): void {
    for (; this.#fetched < this.events.length; this.#fetched++) {
      const event = this.events[this.#fetched] as SharedEvent;
      event.fetchPrevious();
      this.#previousBytes += event.previous?.length ?? 0;
    }
  }

  /** The memory that the list keeps alive. */
  sizeBytes(prevKv: boolean): number {
    return this.#bytes + (prevKv ? this.#previousBytes : 0);
  }

  /** The events of one type. If there are no others, the list itself, so that it stays shared. */
  only(type: Event['type']): EventList {
    if (type === 'put') return this.deletes === 0 ? this : (this.#onlyPuts ??= this.filtered(type));
    return this.deletes === this.count ? this : (this.#onlyDeletes ??= this.filtered(type));
  }

  /** This list followed by another. Streams that concatenate the same two lists get the same result. */
  concat(suffix: EventList): EventList {
    if (this.#suffix !== suffix || this.#concatenated === undefined) {
      this.#suffix = suffix;
      this.#concatenated = new EventList(this.events.concat(suffix.events));
    }
    return this.#concatenated;
  }

  /** The chunk at a position. The first one is at 0. */
  chunk(position: number, prevKv: boolean): EventChunk {
    let bytes = 0;
    for (let end = position; end < this.events.length; end++) {
      bytes += (this.events[end] as SharedEvent).sizeBytes(prevKv);
      if (bytes > STEP_BYTES && end > position) return { events: this.events.slice(position, end), next: end };
    }
    return { events: this.events.slice(position), next: undefined };
  }

  protected filtered(type: Event['type']): EventList {
    return new EventList(this.events.filter(({ event }) => event.type === type));
  }

  #count(shared: SharedEvent): void {
    this.lastRevision = shared.event.main;
    if (this.firstRevision === 0) this.firstRevision = this.lastRevision;
    this.count++;
    if (shared.event.type === 'delete') this.deletes++;
    this.#bytes += shared.sizeBytes(false);
  }
}
