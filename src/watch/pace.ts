/**
 * Keeps the applier from queueing events faster than the member can send them.
 *
 * Telling a watcher costs much less than sending to it. Under a flood of writes the channels of all streams would fill,
 * though their clients read. Each watcher would then read history by itself, which costs several times as much.
 *
 * Only streams that wait for their turn count, not those whose client is slow. So the applier waits for the member's
 * own work, never for a client.
 */

import type { Clock } from '../base/index.ts';
import { BACKLOG_EVENTS_MIN, BACKLOG_EVENTS_PER_STREAM, BACKLOG_WAIT_MS_MAX } from './limits.ts';

export interface Paced {
  /** Events that synced watchers were told, and events that were sent. Both are counted since the start. */
  told(): number;
  sent(): number;
  /** Streams that wait for their turn to send. */
  waiting(): number;
}

export class Pace {
  readonly #clock: Clock;
  readonly #paced: Paced;
  /** The part of `told - sent` that is not waited for: events of slow clients, dropped ones, and history. */
  #excused = 0;

  constructor(clock: Clock, paced: Paced) {
    this.#clock = clock;
    this.#paced = paced;
  }

  /** Whether too many events wait to be sent. */
  hasBacklog(): boolean {
    return this.#excess() > 0;
  }

  /** Calls `done` in a later turn: when few enough events wait, or after a limit. */
  onceSent(done: () => void): void {
    const clock = this.#clock;
    const latest = clock.now() + BACKLOG_WAIT_MS_MAX;
    const look = (): void => {
      const excess = this.#excess();
      if (excess > 0 && clock.now() < latest) return void clock.after(0, look);
      // Later revisions wait only for the events that they add.
      this.#excused += Math.max(0, excess);
      return done();
    };
    clock.after(0, look);
  }

  #excess(): number {
    const unsent = this.#paced.told() - this.#paced.sent();
    const waiting = this.#paced.waiting();
    if (waiting === 0 || unsent < this.#excused) this.#excused = unsent;
    return unsent - this.#excused - Math.max(BACKLOG_EVENTS_MIN, waiting * BACKLOG_EVENTS_PER_STREAM);
  }
}
