import { assert, type Clock, type Timer } from '../../src/base/index.ts';

interface Pending {
  readonly at: number;
  readonly order: number;
  readonly fire: () => void;
  isCancelled: boolean;
}

const isBefore = (a: Pending, b: Pending): boolean => a.at < b.at || (a.at === b.at && a.order < b.order);

/** A clock that stands still until it is moved. Timers fire in order of time, then of being set. */
export class SimulatedClock implements Clock {
  #now = 0;
  #order = 0;
  /** A binary heap: the earliest is the first, and each is before the two at twice its index. */
  readonly #heap: Pending[] = [];
  /** How many timers have fired. */
  fired = 0;

  now(): number {
    return this.#now;
  }

  wall(): number {
    return this.#now;
  }

  after(delayMs: number, fire: () => void): Timer {
    assert(delayMs >= 0, `a timer cannot fire in the past: ${delayMs} ms`);
    const pending: Pending = { at: this.#now + delayMs, order: this.#order++, fire, isCancelled: false };
    this.#push(pending);
    return {
      cancel: () => {
        pending.isCancelled = true;
      },
    };
  }

  /** When the next timer is due, or undefined if none is set. */
  nextAt(): number | undefined {
    while (this.#heap[0]?.isCancelled === true) this.#pop();
    return this.#heap[0]?.at;
  }

  /** Moves time on to the next timer, and fires only that. */
  step(): void {
    const at = this.nextAt();
    assert(at !== undefined, 'no timer is set');
    this.#now = at;
    this.fired++;
    this.#pop()?.fire();
  }

  /** Moves time on by `ms`, firing what falls due on the way, at its own time. */
  advance(ms: number): void {
    const until = this.#now + ms;
    while ((this.nextAt() ?? Number.POSITIVE_INFINITY) <= until) this.step();
    this.#now = until;
  }

  #push(pending: Pending): void {
    const heap = this.#heap;
    let at = heap.push(pending) - 1;
    while (at > 0) {
      const above = (at - 1) >> 1;
      const other = heap[above] as Pending;
      if (!isBefore(pending, other)) break;
      heap[at] = other;
      at = above;
    }
    heap[at] = pending;
  }

  #pop(): Pending | undefined {
    const heap = this.#heap;
    const [first] = heap;
    const last = heap.pop();
    if (first === undefined || last === undefined || heap.length === 0) return first;
    let at = 0;
    for (;;) {
      const left = heap[2 * at + 1];
      const right = heap[2 * at + 2];
      if (left === undefined) break;
      const isRight = right !== undefined && isBefore(right, left);
      const least = isRight ? right : left;
      if (!isBefore(least, last)) break;
      heap[at] = least;
      at = 2 * at + (isRight ? 2 : 1);
    }
    heap[at] = last;
    return first;
  }
}
