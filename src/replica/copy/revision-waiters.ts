/**
 * Keeps the calls that wait until a revision has arrived from the upstream. Linearizable reads wait, and answers to
 * writes: a read that follows must see the write.
 */

import { type Clock, RequestError, type Timer } from '../../base/index.ts';

interface Waiter {
  readonly revision: number;
  readonly until: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** How often waiters are checked for having waited too long. */
const LOOK_MS = 500;

export class RevisionWaiters {
  readonly #clock: Clock;
  readonly #limitMs: number;
  #revision: number;
  /** The waiters, sorted by revision. */
  #waiters: Waiter[] = [];
  #timer: Timer | undefined;

  /** A waiter gives up after about `limitMs`. */
  constructor(clock: Clock, limitMs: number, revision: number) {
    this.#clock = clock;
    this.#limitMs = limitMs;
    this.#revision = revision;
  }

  /**
   * Resolves when the copy has everything up to `revision`. Rejects with RequestError timeout if that takes too long; a
   * write has happened then all the same.
   */
  reached(revision: number): Promise<void> {
    if (revision <= this.#revision) return Promise.resolve();
    return new Promise((resolve, reject) => {
      // The newest revision is nearly always the last.
      const place = this.#waiters.findLastIndex((waiter) => waiter.revision <= revision) + 1;
      this.#waiters.splice(place, 0, { revision, until: this.#clock.now() + this.#limitMs, resolve, reject });
      this.#timer ??= this.#clock.after(LOOK_MS, () => this.#look());
    });
  }

  /** The copy has everything up to `revision`. */
  arrived(revision: number): void {
    this.#revision = revision;
    const first = this.#waiters[0];
    if (first === undefined || first.revision > revision) return;
    const waiting = this.#waiters.findIndex((waiter) => waiter.revision > revision);
    const here = this.#waiters.splice(0, waiting === -1 ? this.#waiters.length : waiting);
    for (const { resolve } of here) resolve();
  }

  stop(): void {
    this.#timer?.cancel();
    for (const { reject } of this.#waiters.splice(0)) reject(new RequestError('stopped'));
  }

  #look(): void {
    const now = this.#clock.now();
    const late = this.#waiters.filter(({ until }) => until <= now);
    if (late.length > 0) this.#waiters = this.#waiters.filter(({ until }) => until > now);
    for (const { reject } of late) reject(new RequestError('timeout'));
    this.#timer = this.#waiters.length === 0 ? undefined : this.#clock.after(LOOK_MS, () => this.#look());
  }
}
