/**
 * The events of a revision, of a run of revisions, or of a batch of history, for one range. All watchers of the range
 * share the list. It may have half a million events and a thousand streams that get it, so everything that needs a look
 * at each event is done once for the list:
 *
 *     delete of [a, z)      [del a, del b, ... del y]  1000 bytes      s1 s2 s3 ... s1000 are told this list
 */

import type { Event } from '../mvcc/index.ts';
import type { SharedEvent } from './shared-event.ts';

export class EventList {
  readonly events: SharedEvent[];
  /** The revisions of the first and of the last event. 0 while there is none. */
  firstRevision = 0;
  lastRevision = 0;
  #bytes = 0;
  #deletes = 0;
  /** How many events, from the first on, have their previous pair, and the bytes of these pairs. */
  #fetched = 0;
  #previousBytes = 0;
  #puts: EventList | undefined = undefined;
  #withoutPuts: EventList | undefined = undefined;
  #singles: readonly EventList[] | undefined = undefined;

  constructor(events: SharedEvent[] = []) {
    this.events = events;
    for (const event of events) this.#count(event);
  }

  /** Allowed only until the list is told. */
  add(event: SharedEvent): void {
    this.events.push(event);
    this.#count(event);
  }

  #count(event: SharedEvent): void {
    this.lastRevision = event.event.main;
    if (this.firstRevision === 0) this.firstRevision = this.lastRevision;
    this.#bytes += event.sizeBytes(false);
    if (event.event.type === 'delete') this.#deletes++;
  }

  /** Fetches the previous pairs of up to `max` more events, while history has them. Returns of how many. */
  fetchPrevious(max: number = Number.POSITIVE_INFINITY): number {
    const from = this.#fetched;
    for (; this.#fetched < this.events.length && this.#fetched < from + max; this.#fetched++) {
      const event = this.events[this.#fetched] as SharedEvent;
      event.fetchPrevious();
      this.#previousBytes += event.sizeBytes(true) - event.sizeBytes(false);
    }
    return this.#fetched - from;
  }

  get hasPrevious(): boolean {
    return this.#fetched === this.events.length;
  }

  /** The bytes that the list counts against budgets. */
  sizeBytes(prevKv: boolean): number {
    return this.#bytes + (prevKv ? this.#previousBytes : 0);
  }

  /** The events of one type. If there are no others, the list itself, so that it stays shared. */
  only(type: Event['type']): EventList {
    const others = type === 'delete' ? this.events.length - this.#deletes : this.#deletes;
    if (others === 0) return this;
    if (type === 'delete') return (this.#withoutPuts ??= this.#filtered(type));
    return (this.#puts ??= this.#filtered(type));
  }

  /** A list for each event. */
  singles(): readonly EventList[] {
    return (this.#singles ??= this.events.map((event) => new EventList([event])));
  }

  #filtered(type: Event['type']): EventList {
    return new EventList(this.events.filter(({ event }) => event.type === type));
  }
}
