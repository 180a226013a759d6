/**
 * Lets concurrent callers share requests to the upstream. One request is in flight at a time. Its response serves the
 * callers who were waiting before it was sent, so it is never older than their calls.
 *
 *     callers    a       b c d      e
 *     requests   |--1------|--2------|--3--|        a: response 1    b c: response 2    d e: response 3
 */

export class Coalescer<T> {
  readonly #send: () => Promise<T>;
  #inFlight: Promise<T> | undefined;
  #queued: Promise<T> | undefined;
  /** Requests sent since the start. */
  count = 0;

  constructor(send: () => Promise<T>) {
    this.#send = send;
  }

  /** Settles like a request that is sent after this call. */
  next(): Promise<T> {
    if (this.#queued !== undefined) return this.#queued;
    if (this.#inFlight === undefined) return this.#start();
    const start = (): Promise<T> => this.#start();
    this.#queued = this.#inFlight.then(start, start);
    return this.#queued;
  }

  #start(): Promise<T> {
    this.#queued = undefined;
    this.count++;
    this.#inFlight = this.#send().finally(() => {
      this.#inFlight = undefined;
    });
    return this.#inFlight;
  }
}
