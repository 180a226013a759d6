/**
 * The queue between the store and one stream's send loop, bounded in responses and bytes.
 *
 * A full channel rejects responses with events, and their watcher becomes a victim. Bookmarks and cancellations are
 * always taken, in their place in the order. There is at most one of each for a watcher, so they are bounded, too. They
 * are never lost and never overtake an event. They wait in a queue of their own (notices.ts), and `place` gives the
 * order between the two queues.
 *
 * A watcher that is to be told exactly what the last response tells joins that response. So a put that a hundred
 * watchers of a stream hear of takes the room of one response.
 */

import type { Gathering } from './gathering.ts';
import {
  CHANNEL_BYTES_MAX,
  CHANNEL_RESPONSES_MAX,
  GATHERED_BYTES_MAX,
  GATHERED_EVENTS_MAX,
  RESPONSE_WATCHERS_MAX,
} from './limits.ts';
import { Notices } from './notices.ts';
import type { SharedEvent } from './shared-event.ts';
import type { QueuedResponse, WatchResponse } from './watch-response.ts';
import type { Watcher } from './watcher.ts';

/** To look for a watcher among those of a response must not take long: many watchers are described at a time. */
const SEARCHED_WATCHERS_MAX = 16;

export class Channel {
  // A linked list, because most channels are empty and there may be a million.
  #first: QueuedResponse | undefined = undefined;
  #last: QueuedResponse | undefined = undefined;
  /** Created on demand. */
  #notices: Notices | undefined = undefined;
  #place = 0;
  #responses = 0;
  #bytes = 0;

  /** How many responses of any kind wait. */
  get length(): number {
    return this.#responses + (this.#notices?.size ?? 0);
  }

  /** How many responses with events wait, and their bytes. */
  get responses(): number {
    return this.#responses;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** How many more small responses it would take. */
  get room(): number {
    if (this.#responses === 0) return CHANNEL_RESPONSES_MAX;
    return this.#bytes >= CHANNEL_BYTES_MAX ? 0 : CHANNEL_RESPONSES_MAX - this.#responses;
  }

  /** Whether it would take a response with this many bytes of events. */
  accepts(bytes: number): boolean {
    if (this.#responses === 0) return true;
    return this.#responses < CHANNEL_RESPONSES_MAX && this.#bytes + bytes <= CHANNEL_BYTES_MAX;
  }

  /** Adds a response at the end. A response with events may be added only if `accepts` says so. */
  push(response: QueuedResponse): void {
    response.place = this.#place;
    if (response.kind === 'events') {
      this.#append(response);
      return;
    }
    this.#place++;
    (this.#notices ??= new Notices()).push(response);
  }

  #append(response: QueuedResponse): void {
    if (this.#last === undefined) this.#first = response;
    else this.#last.next = response;
    this.#last = response;
    this.#responses++;
    this.#bytes += response.bytes;
  }

  /**
   * Adds a watcher to the last response. Returns false if that response tells something else, or if its watchers need
   * another form.
   */
  join(watcher: Watcher, events: readonly SharedEvent[], revision: number): boolean {
    const last = this.#last;
    if (last === undefined || last.events !== events || last.revision !== revision) return false;
    if (last.place !== this.#place) return false;
    const [first] = last.watchers;
    if (first === undefined || !first.isLike(watcher) || last.watchers.length === RESPONSE_WATCHERS_MAX) return false;
    last.watchers.push(watcher);
    return true;
  }

  /**
   * Takes the next response, joined with those right behind it for the same watchers: a client that is behind gets
   * fewer messages.
   */
  take(gathering: Gathering): WatchResponse | undefined {
    const first = this.#first;
    const notice = this.#notices?.first;
    if (notice !== undefined && (first === undefined || notice.place < first.place)) {
      this.#notices?.shift();
      if (this.#notices?.size === 0) this.#notices = undefined;
      return notice;
    }
    if (first === undefined) return undefined;
    let last = first;
    let count = 1;
    let events = first.events.length;
    let { bytes } = first;
    for (let { next } = first; next !== undefined; next = next.next) {
      if (notice !== undefined && notice.place < next.place) break;
      events += next.events.length;
      if (events > GATHERED_EVENTS_MAX || bytes + next.bytes > GATHERED_BYTES_MAX || !isToldTheSame(first, next)) break;
      bytes += next.bytes;
      last = next;
      count++;
    }
    const gathered = count === 1 ? first.events : gathering.of(first, count);
    for (let i = 0; i < count; i++) this.#takeOne();
    first.events = gathered;
    first.revision = last.revision;
    first.bytes = bytes;
    return first;
  }

  #takeOne(): void {
    const response = this.#first;
    if (response === undefined) return;
    this.#first = response.next;
    if (this.#first === undefined) this.#last = undefined;
    // A taken response must not keep its successors in memory.
    response.next = undefined;
    this.#responses--;
    this.#bytes -= response.bytes;
  }

  /** Removes a watcher from all responses that wait. Returns how many events it will not be told of. */
  drop(watcher: Watcher): number {
    this.#notices?.drop(watcher);
    let events = 0;
    this.#keep((response) => {
      const { watchers } = response;
      const at = watchers.indexOf(watcher);
      if (at < 0) return true;
      events += response.events.length;
      watchers.splice(at, 1);
      return watchers.length > 0;
    });
    return events;
  }

  /** Removes the bookmark of the whole stream. */
  dropBookmark(): void {
    this.#notices?.dropForAll();
  }

  /** Removes everything. Returns how many events are dropped, counted for each watcher. */
  clear(): number {
    this.#notices = undefined;
    let events = 0;
    this.#keep((response) => {
      events += response.events.length * response.watchers.length;
      return false;
    });
    return events;
  }

  /** Bytes of events that wait for one watcher. What waits for many counts for each watcher of the stream. */
  bytesOf(watcher: Watcher): number {
    let bytes = 0;
    for (let response = this.#first; response !== undefined; response = response.next) {
      const { watchers } = response;
      if (watchers.length > SEARCHED_WATCHERS_MAX || watchers.includes(watcher)) bytes += response.bytes;
    }
    return bytes;
  }

  #keep(isKept: (response: QueuedResponse) => boolean): void {
    let response = this.#first;
    this.#first = undefined;
    this.#last = undefined;
    this.#responses = 0;
    this.#bytes = 0;
    while (response !== undefined) {
      const { next } = response;
      response.next = undefined;
      if (isKept(response)) this.#append(response);
      response = next;
    }
  }
}

function isToldTheSame(one: QueuedResponse, next: QueuedResponse): boolean {
  if (one.watchers.length !== next.watchers.length) return false;
  for (let i = 0; i < one.watchers.length; i++) if (one.watchers[i] !== next.watchers[i]) return false;
  return true;
}
