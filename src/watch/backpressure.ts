/**
 * Backpressure from the watch send loops on the applier: it keeps the applier from queueing events faster than the
 * member can send them. Backpressure from a slow client is another matter, and ends at its channel (channel.ts).
 *
 * Notifying a watcher costs much less than sending to it. Under a flood of writes the channels of all streams would
 * fill, although their clients read. Each watcher would then read history by itself, which costs several times as much.
 *
 * Only streams in the send queue count, and a stream whose client is slow is not in it. So the applier waits for the
 * member's own work, never for a client.
 *
 * Waiting slows down clients that write through this member, but not a leader elsewhere. Reads need the entries, too.
 * So the applier stops waiting when its entries get old, and lets the watchers fall behind.
 */

import type { Clock } from '../base/index.ts';
import { BACKLOG_EVENTS_MIN, BACKLOG_EVENTS_PER_STREAM, BACKLOG_WAIT_MS_MAX, LAG_MS_MAX } from './limits.ts';

export interface SendBacklog {
  /** Events that were queued for synced watchers, and events that were sent. Both are counted since the start. */
  queued(): number;
  sent(): number;
  /** Streams in the send queue. */
  waiting(): number;
}

export class ApplyBackpressure {
  readonly #clock: Clock;
  readonly #backlog: SendBacklog;
  /** The part of `queued - sent` that is not waited for: events of slow clients, dropped ones, and history. */
  #excused = 0;
  /** The entries up to `index` have been held back since that time. Unset once they are applied. */
  #held: { readonly index: number; readonly since: number } | undefined = undefined;

  constructor(clock: Clock, backlog: SendBacklog) {
    this.#clock = clock;
    this.#backlog = backlog;
  }

  /** Whether the applier should wait before its next slice. The arguments are indexes of the log. */
  shouldWait(applied: number, committed: number): boolean {
    if (this.#held !== undefined && applied >= this.#held.index) this.#held = undefined;
    if (this.#excess() <= 0) return false;
    const now = this.#clock.now();
    this.#held ??= { index: committed, since: now };
    return now - this.#held.since < LAG_MS_MAX;
  }

  /** Calls `done` in a later event-loop iteration: when few enough events wait, or after a limit. */
  onceSent(done: () => void): void {
    const clock = this.#clock;
    const latest = clock.now() + BACKLOG_WAIT_MS_MAX;
    const check = (): void => {
      const excess = this.#excess();
      if (excess > 0 && clock.now() < latest) return void clock.after(0, check);
      // Later revisions wait only for the events that they add.
      this.#excused += Math.max(0, excess);
      return done();
    };
    clock.after(0, check);
  }

  #excess(): number {
    const unsent = this.#backlog.queued() - this.#backlog.sent();
    const waiting = this.#backlog.waiting();
    if (waiting === 0 || unsent < this.#excused) this.#excused = unsent;
    return unsent - this.#excused - Math.max(BACKLOG_EVENTS_MIN, waiting * BACKLOG_EVENTS_PER_STREAM);
  }
}
