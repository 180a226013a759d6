/**
 * Reads that wait for a read index from Raft (thesis 6.4). All reads of one turn share one question. If it is rejected,
 * because there is no leader or leadership was lost, it is asked again until the deadline.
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
  readonly #question: () => RequestId | undefined;
  /** In the order of their deadlines. */
  #waiting: PendingRead[] = [];
  readonly #asked = new Map<RequestId, PendingRead[]>();
  #askedReads = 0;
  /** Reads that were given up since the start, for the metrics. */
  readonly failed = { noLeader: 0, timeout: 0 };
  #stopped = false;

  /** `question` asks Raft for a read index; undefined if there is no leader to ask. */
  constructor(clock: Clock, limitMs: number, question: () => RequestId | undefined) {
    this.#clock = clock;
    this.#limitMs = limitMs;
    this.#question = question;
  }

  get isEmpty(): boolean {
    return this.#waiting.length + this.#askedReads === 0;
  }

  /** Resolves to the index to have applied. Rejects with RequestError noLeader, timeout, tooManyRequests, stopped. */
  ask(): Promise<number> {
    if (this.#stopped) return Promise.reject(new RequestError('stopped'));
    if (this.#waiting.length + this.#askedReads >= READS_WAITING_MAX) {
      return Promise.reject(new RequestError('tooManyRequests'));
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push({ deadline: this.#clock.now() + this.#limitMs, resolve, reject });
    });
  }

  /** Asks one question for all waiting reads. */
  putQuestion(): void {
    if (this.#waiting.length === 0) return;
    const requestId = this.#question();
    if (requestId === undefined) return;
    this.#asked.set(requestId, this.#waiting);
    this.#askedReads += this.#waiting.length;
    this.#waiting = [];
  }

  answered({ requestId, index }: ReadOutcome): void {
    const reads = this.#take(requestId);
    if (index === undefined) this.#askAgain(reads);
    else for (const read of reads) read.resolve(index);
  }

  /** Gives up reads past their deadline. Must be called every tick. */
  expire(): void {
    const now = this.#clock.now();
    const over = this.#waiting.filter(({ deadline }) => deadline <= now);
    this.#waiting = this.#waiting.slice(over.length);
    this.#fail(over, 'noLeader');
    for (const [requestId, reads] of this.#asked) {
      // The last read of a question has the latest deadline.
      if ((reads.at(-1)?.deadline ?? 0) > now) break;
      this.#fail(this.#take(requestId), 'timeout');
    }
  }

  stop(): void {
    this.#stopped = true;
    const all = [...this.#waiting, ...[...this.#asked.values()].flat()];
    this.#waiting = [];
    this.#asked.clear();
    for (const read of all) read.reject(new RequestError('stopped'));
  }

  /** Late reads end here. A question lasts as long as its youngest read, so new reads would keep them for ever. */
  #askAgain(reads: readonly PendingRead[]): void {
    const now = this.#clock.now();
    const over = reads.filter(({ deadline }) => deadline <= now);
    this.#fail(over, 'timeout');
    this.#waiting = [...this.#waiting, ...reads.slice(over.length)].sort((a, b) => a.deadline - b.deadline);
  }

  #take(requestId: RequestId): PendingRead[] {
    const reads = this.#asked.get(requestId) ?? [];
    this.#asked.delete(requestId);
    this.#askedReads -= reads.length;
    return reads;
  }

  #fail(reads: readonly PendingRead[], code: keyof ReadQueue['failed']): void {
    this.failed[code] += reads.length;
    for (const { reject } of reads) reject(new RequestError(code));
  }
}
