/**
 * Reads that wait for a read index from Raft (thesis 6.4). All reads of one tick share one ReadIndex request. If it is
 * rejected, because there is no leader or leadership was lost, it is sent again until the deadline.
 */

import { type Clock, RequestError } from '../../base/index.ts';
import type { ReadOutcome, RequestId } from '../../raft/index.ts';

interface PendingRead {
  readonly deadline: number;
  readonly resolve: (index: number) => void;
  readonly reject: (error: Error) => void;
}

/** Reads that may wait at a time. More are rejected. */
const READS_WAITING_MAX = 65_536;

export class ReadQueue {
  readonly #clock: Clock;
  readonly #limitMs: number;
  readonly #request: () => RequestId | undefined;
  /** In the order of their deadlines. */
  #waiting: PendingRead[] = [];
  readonly #inFlight = new Map<RequestId, PendingRead[]>();
  #readsInFlight = 0;
  /** Reads that were given up since the start, for the metrics. */
  readonly failed = { noLeader: 0, timeout: 0 };
  #stopped = false;

  /** `request` sends a ReadIndex request; it returns undefined if there is no leader. */
  constructor(clock: Clock, limitMs: number, request: () => RequestId | undefined) {
    this.#clock = clock;
    this.#limitMs = limitMs;
    this.#request = request;
  }

  get isEmpty(): boolean {
    return this.#waiting.length + this.#readsInFlight === 0;
  }

  /** Resolves to the index to have applied. Rejects with RequestError noLeader, timeout, tooManyRequests, stopped. */
  readIndex(): Promise<number> {
    if (this.#stopped) return Promise.reject(new RequestError('stopped'));
    if (this.#waiting.length + this.#readsInFlight >= READS_WAITING_MAX) {
      return Promise.reject(new RequestError('tooManyRequests'));
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push({ deadline: this.#clock.now() + this.#limitMs, resolve, reject });
    });
  }

  /** Sends one request for all waiting reads. */
  sendRequest(): void {
    if (this.#waiting.length === 0) return;
    const requestId = this.#request();
    if (requestId === undefined) return;
    this.#inFlight.set(requestId, this.#waiting);
    this.#readsInFlight += this.#waiting.length;
    this.#waiting = [];
  }

  resolve({ requestId, index }: ReadOutcome): void {
    const reads = this.#take(requestId);
    if (index === undefined) this.#retry(reads);
    else for (const read of reads) read.resolve(index);
  }

  /** Gives up reads past their deadline. Must be called every tick. */
  expire(): void {
    const now = this.#clock.now();
    const over = this.#waiting.filter(({ deadline }) => deadline <= now);
    this.#waiting = this.#waiting.slice(over.length);
    this.#fail(over, 'noLeader');
    for (const [requestId, reads] of this.#inFlight) {
      // The last read of a request has the latest deadline.
      if ((reads.at(-1)?.deadline ?? 0) > now) break;
      this.#fail(this.#take(requestId), 'timeout');
    }
  }

  stop(): void {
    this.#stopped = true;
    const all = [...this.#waiting, ...[...this.#inFlight.values()].flat()];
    this.#waiting = [];
    this.#inFlight.clear();
    for (const read of all) read.reject(new RequestError('stopped'));
  }

  /** Fails the overdue reads. A request lasts as long as its newest read, so new reads could keep them waiting. */
  #retry(reads: readonly PendingRead[]): void {
    const now = this.#clock.now();
    const over = reads.filter(({ deadline }) => deadline <= now);
    this.#fail(over, 'timeout');
    this.#waiting = [...this.#waiting, ...reads.slice(over.length)].sort((a, b) => a.deadline - b.deadline);
  }

  #take(requestId: RequestId): PendingRead[] {
    const reads = this.#inFlight.get(requestId) ?? [];
    this.#inFlight.delete(requestId);
    this.#readsInFlight -= reads.length;
    return reads;
  }

  #fail(reads: readonly PendingRead[], code: keyof ReadQueue['failed']): void {
    this.failed[code] += reads.length;
    for (const { reject } of reads) reject(new RequestError(code));
  }
}
