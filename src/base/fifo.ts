/**
 * A queue of any length. An array's own shift() moves all remaining items once there are some 16,000, so twenty
 * thousand small messages took 0.2 s to take out. Here a taken item leaves a gap, and the gap is removed when it is
 * half of the array.
 *
 *     push a b c    [a b c]      shift -> a    [. b c]      unshift z    [z b c]
 */

/** The gap is not removed before it has this length. */
const TAKEN_MIN = 64;

export class Fifo<T> {
  #items: (T | undefined)[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  push(item: T): void {
    this.#items.push(item);
  }

  /** Puts the item that was taken last, or the rest of it, back in front. */
  unshift(item: T): void {
    if (this.#head > 0) this.#items[--this.#head] = item;
    else this.#items.unshift(item);
  }

  shift(): T | undefined {
    if (this.#head === this.#items.length) return undefined;
    const item = this.#items[this.#head];
    this.#items[this.#head++] = undefined;
    if (this.#head >= TAKEN_MIN && this.#head * 2 >= this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }
}
