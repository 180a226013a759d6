/**
 * Runs the send loops of all watch streams, round-robin, after the current work. A stream sends until it has nothing
 * more, the wire is full, or it has sent its share. Then it goes to the end of the queue.
 */

import type { Clock } from '../../base/index.ts';
import { Scheduler } from '../../scheduler/index.ts';

/** Messages that share one observation of the metrics, which costs as much as a small message. */
const OBSERVED_TOGETHER = 16;

export type SentKind = 'control' | 'progress' | 'events';

/** What the streams have sent since the last observation. */
export interface SentCounts {
  /** Messages of each kind. */
  control: number;
  progress: number;
  responses: number;
  /** Events in all responses. */
  events: number;
}

/**
 * Called with the number of messages of a kind that were sent, the time for each, and the events in all of them.
 * `latencyMs`: the time since their stream had something to send. Unless the client is behind, that is the time since
 * an event was applied.
 */
export type SentObserver = (
  kind: SentKind,
  seconds: number,
  messages: number,
  events: number,
  latencyMs: number,
) => void;

export interface Sending {
  /** Sends the stream's share and adds it to `sent`. Returns whether there is more. Must not throw. */
  sendLoop(sent: SentCounts): boolean;
}

export class SendLoops {
  readonly scheduler: Scheduler;
  readonly #clock: Clock;
  readonly #observe: SentObserver;
  #sent: SentCounts = { control: 0, progress: 0, responses: 0, events: 0 };
  #sentMs = 0;
  /** Streams that are added by the same work share one reading of the clock. */
  #addedAt: number | undefined;
  /** The streams that wait. */
  size = 0;

  constructor(clock: Clock, observe: SentObserver) {
    this.scheduler = new Scheduler(clock);
    this.#clock = clock;
    this.#observe = observe;
  }

  /** Queues the stream's send loop. Must not be called again for a stream that is still waiting. */
  add(stream: Sending): void {
    const since = (this.#addedAt ??= this.#clock.now());
    this.size++;
    this.scheduler.soon(() => this.#run(stream, since), queueMicrotask);
  }

  #run(stream: Sending, since: number): void {
    this.size--;
    const begun = this.#clock.now();
    const hasMore = stream.sendLoop(this.#sent);
    const now = this.#clock.now();
    this.#sentMs += now - begun;
    this.#addedAt = undefined;
    if (hasMore) this.add(stream);
    const { control, progress, responses, events } = this.#sent;
    const messages = control + progress + responses;
    if (messages < OBSERVED_TOGETHER && this.size > 0) return;
    const seconds = this.#sentMs / 1000 / messages;
    if (control > 0) this.#observe('control', seconds, control, 0, now - since);
    if (progress > 0) this.#observe('progress', seconds, progress, 0, now - since);
    if (responses > 0) this.#observe('events', seconds, responses, events, now - since);
    this.#sent = { control: 0, progress: 0, responses: 0, events: 0 };
    this.#sentMs = 0;
  }
}
