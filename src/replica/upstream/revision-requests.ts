/**
 * Asks the upstream for its revision, one question at a time. An answer serves all callers who were there before the
 * question was sent.
 *
 *     reads  a b      c d e      f
 *     asks   |--1--|  |--2--|    |--3--|        a b: answer 1    c d e: answer 2    f: answer 3
 */

import type { UpstreamHeader } from './messages.ts';

export class RevisionRequests {
  readonly #put: () => Promise<UpstreamHeader>;
  #running: Promise<UpstreamHeader> | undefined;
  #next: Promise<UpstreamHeader> | undefined;
  /** How many questions were sent since the start. */
  count = 0;

  constructor(put: () => Promise<UpstreamHeader>) {
    this.#put = put;
  }

  /** Resolves to the answer to a question sent after this call. Rejects if the question fails. */
  ask(): Promise<UpstreamHeader> {
    if (this.#running === undefined) return this.#begin();
    this.#next ??= this.#running.then(
      () => this.#begin(),
      () => this.#begin(),
    );
    return this.#next;
  }

  #begin(): Promise<UpstreamHeader> {
    this.#next = undefined;
    this.count++;
    const running = this.#put().finally(() => {
      if (this.#running === running) this.#running = undefined;
    });
    this.#running = running;
    return running;
  }
}
