/**
 * The queue between the store and one stream's send loop, bounded in responses and bytes. This is the backpressure on a
 * slow client: a full channel rejects events, and their watcher becomes a victim.
 *
 * The channel is the one place where events are coalesced. Watchers that get the same list share a response, and
 * consecutive responses for the same watchers become one:
 *
 *     pushed    w1 [5]  w2 [5]  w1 [6]  w2 [6]  w3 [7]
 *     queued    w1 w2 [5, 6]                    w3 [7]
 *
 * So a client does not become a victim by watching much, and one that is behind gets fewer messages.
 *
 * Notices (progress notifications and cancellations) are always accepted, and never overtake an event. There is at most
 * one of each for a watcher. They wait in a queue of their own (notices.ts).
 */

import { EventList } from './event-list.ts';
import { CHANNEL_BYTES_MAX, CHANNEL_RESPONSES_MAX, COALESCED_BYTES_MAX, RESPONSE_WATCHERS_MAX } from './limits.ts';
import { Notices } from './notices.ts';
import { type QueuedResponse, type WatchResponse } from './watch-response.ts';
import type { Watcher } from './watcher.ts';

/** bytesOf searches no more watchers in a response than this: it is called for many watchers at a time. */
const SEARCHED_WATCHERS_MAX = 16;

const NO_EVENTS = new EventList();

export class Channel {
  readonly #coalescedMax: number;
  // A linked list, because most channels are empty and there may be a million.
  #first: QueuedResponse | undefined = undefined;
  #last: QueuedResponse | undefined = undefined;
  /** The response before the last one, as long as the two may still be coalesced. */
  #beforeLast: QueuedResponse | undefined = undefined;
  /** Created on demand. */
  #notices: Notices | undefined = undefined;
  #noticesPushed = 0;
  /** How many responses with events wait, and their bytes. */
  responses = 0;
  bytes = 0;

  /** `coalescedMax`: the events in a coalesced response. */
  constructor(coalescedMax: number) {
    this.#coalescedMax = coalescedMax;
  }

  /** How many responses of any kind wait. */
  get length(): number {
    return this.responses + (this.#notices?.size ?? 0);
  }

  /** How many more small responses it would accept. */
  get freeSlots(): number {
    return this.accepts(1) ? CHANNEL_RESPONSES_MAX - this.responses : 0;
  }

  /** Whether it would accept a response with this many bytes of events. */
  accepts(bytes: number): boolean {
    if (this.responses === 0) return true;
    return this.responses < CHANNEL_RESPONSES_MAX && this.bytes + bytes <= CHANNEL_BYTES_MAX;
  }

  /** Returns false if the channel is full. */
  pushEvents(watcher: Watcher, list: EventList, revision: number): boolean {
    if (this.#join(watcher, list, revision)) return true;
    const bytes = list.sizeBytes(watcher.prevKv);
    if (this.#extend(watcher, list, revision, bytes)) return true;
    this.#coalesce();
    if (!this.accepts(bytes)) return false;
    const response = this.#response('events', [watcher], list, revision, 0);
    response.bytes = bytes;
    response.list.large?.retain();
    this.#append(response);
    return true;
  }

  pushNotice(kind: 'progress' | 'compacted', watchers: Watcher[], revision: number, compactRevision = 0): void {
    (this.#notices ??= new Notices()).push(this.#response(kind, watchers, NO_EVENTS, revision, compactRevision));
    this.#noticesPushed++;
  }

  take(): WatchResponse | undefined {
    if (this.#first === this.#beforeLast) this.#coalesce();
    const first = this.#first;
    const notice = this.#notices?.first;
    if (notice !== undefined && (first === undefined || notice.noticesBefore < first.noticesBefore)) {
      this.#notices?.shift();
      if (this.#notices?.size === 0) this.#notices = undefined;
      return notice;
    }
    if (first === undefined) return undefined;
    this.#first = first.next;
    if (this.#first === undefined) this.#last = undefined;
    // A taken response must not keep its successors in memory.
    first.next = undefined;
    this.responses--;
    this.bytes -= first.bytes;
    return first;
  }

  /** Removes a watcher from all responses that wait. Returns how many events it will not get. */
  drop(watcher: Watcher): number {
    this.#notices?.drop(watcher);
    let events = 0;
    this.#keep(({ watchers, list }) => {
      const at = watchers.indexOf(watcher);
      if (at < 0) return true;
      events += list.count;
      watchers.splice(at, 1);
      return watchers.length > 0;
    });
    return events;
  }

  /** Removes the progress notification for the whole stream. */
  dropProgressForAll(): void {
    this.#notices?.dropForAll();
  }

  /** Removes everything. Returns how many events are dropped, counted for each watcher. */
  clear(): number {
    this.#notices = undefined;
    let events = 0;
    this.#keep(({ watchers, list }) => {
      events += list.count * watchers.length;
      return false;
    });
    return events;
  }

  /** Bytes of events that wait for one watcher. A response for many watchers counts for each one of the stream. */
  bytesOf(watcher: Watcher): number {
    let bytes = 0;
    for (let response = this.#first; response !== undefined; response = response.next) {
      const { watchers } = response;
      if (watchers.length > SEARCHED_WATCHERS_MAX || watchers.includes(watcher)) bytes += response.bytes;
    }
    return bytes;
  }

  /** Adds the watcher to the last response, if that has the same list in the same form. */
  #join(watcher: Watcher, list: EventList, revision: number): boolean {
    const last = this.#last;
    if (last?.list !== list || last.revision !== revision || last.noticesBefore !== this.#noticesPushed) return false;
    if (last.watchers.length === RESPONSE_WATCHERS_MAX || last.watchers[0]?.isLike(watcher) !== true) return false;
    last.watchers.push(watcher);
    return true;
  }

  /**
   * Appends the events to the last response, if that is for this watcher alone. Most streams have one watcher, and a
   * response for each of their revisions, to be merged later, would make an event a third more expensive.
   */
  #extend(watcher: Watcher, list: EventList, revision: number, bytes: number): boolean {
    const last = this.#last;
    if (last?.watchers.length !== 1 || last.watchers[0] !== watcher) return false;
    if (last.noticesBefore !== this.#noticesPushed || this.bytes + bytes > CHANNEL_BYTES_MAX) return false;
    if (!this.#merge(last, list, revision, bytes)) return false;
    this.bytes += bytes;
    return true;
  }

  /** Merges the last response into the one before. Called when no more watchers will join the last one. */
  #coalesce(): void {
    const before = this.#beforeLast;
    const last = this.#last;
    this.#beforeLast = undefined;
    if (before === undefined || last === undefined || before.noticesBefore !== last.noticesBefore) return;
    if (!haveSameWatchers(before, last) || !this.#merge(before, last.list, last.revision, last.bytes)) return;
    before.next = undefined;
    this.#last = before;
    this.responses--;
  }

  /** Returns false if the response would become too large. */
  #merge(response: QueuedResponse, list: EventList, revision: number, bytes: number): boolean {
    if (response.list.count + list.count > this.#coalescedMax || response.bytes + bytes > COALESCED_BYTES_MAX)
      return false;
    if ((response.list.large ?? list.large) !== undefined) return false;
    response.list = response.list.concat(list);
    response.revision = revision;
    response.bytes += bytes;
    return true;
  }

  #response(
    kind: WatchResponse['kind'],
    watchers: Watcher[],
    list: EventList,
    revision: number,
    compactRevision: number,
  ): QueuedResponse {
    const noticesBefore = this.#noticesPushed;
    return { kind, watchers, list, revision, compactRevision, bytes: 0, noticesBefore, next: undefined };
  }

  #append(response: QueuedResponse): void {
    if (this.#last === undefined) this.#first = response;
    else this.#last.next = response;
    this.#beforeLast = this.#last;
    this.#last = response;
    this.responses++;
    this.bytes += response.bytes;
  }

  #keep(isKept: (response: QueuedResponse) => boolean): void {
    let response = this.#first;
    this.#first = undefined;
    this.#last = undefined;
    this.#beforeLast = undefined;
    this.responses = 0;
    this.bytes = 0;
    while (response !== undefined) {
      const { next } = response;
      response.next = undefined;
      if (isKept(response)) this.#append(response);
      else response.list.large?.release();
      response = next;
    }
  }
}

function haveSameWatchers({ watchers: one }: WatchResponse, { watchers: other }: WatchResponse): boolean {
  if (one.length !== other.length) return false;
  for (let i = 0; i < one.length; i++) if (one[i] !== other[i]) return false;
  return true;
}
