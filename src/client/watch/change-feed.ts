/**
 * The changes of a view for one reader. If the reader is slow, the changes of a key are joined into one, from the value
 * that the reader knows to the newest:
 *
 *     a: 1 -> 2, b: 5 -> 6, a: 2 -> 3         read:  a: 1 -> 3, b: 5 -> 6
 *
 * So there are never more changes in memory than keys.
 */

/** A change of one key in a view. */
export interface Change<T> {
  readonly type: 'put' | 'delete';
  /** The key as text. */
  readonly key: string;
  /** The new value; undefined after a delete. */
  readonly value: T | undefined;
  /** The value before; undefined for a new key. */
  readonly previous: T | undefined;
  /** The revision of the change. After a gap in the watch, a delete has the revision at which the range was read. */
  readonly revision: number;
}

export class ChangeFeed<T> implements AsyncIterableIterator<Change<T>> {
  readonly #waiting = new Map<string, Change<T>>();
  readonly #onEnd: (feed: ChangeFeed<T>) => void;
  #readers: ((result: IteratorResult<Change<T>, undefined>) => void)[] = [];
  #isEnded = false;

  constructor(onEnd: (feed: ChangeFeed<T>) => void) {
    this.#onEnd = onEnd;
  }

  /** `key` has the key's bytes. As text, different binary keys may look the same. */
  add(key: string, change: Change<T>): void {
    const reader = this.#readers.shift();
    if (reader !== undefined) {
      reader({ done: false, value: change });
      return;
    }
    const before = this.#waiting.get(key);
    this.#waiting.set(key, before === undefined ? change : { ...change, previous: before.previous });
  }

  next(): Promise<IteratorResult<Change<T>, undefined>> {
    for (const [key, change] of this.#waiting) {
      this.#waiting.delete(key);
      return Promise.resolve({ done: false, value: change });
    }
    if (this.#isEnded) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve) => this.#readers.push(resolve));
  }

  /** Leaving the loop ends the feed. */
  return(): Promise<IteratorResult<Change<T>, undefined>> {
    this.#waiting.clear();
    this.end();
    return Promise.resolve({ done: true, value: undefined });
  }

  /** Ends the feed. Changes that are not read yet can still be read. */
  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    for (const reader of this.#readers) reader({ done: true, value: undefined });
    this.#readers = [];
    this.#onEnd(this);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
