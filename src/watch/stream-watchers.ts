/** A stream's indexes of its watchers. */

import { SplitMap } from '../base/index.ts';
import type { Watcher } from './watcher.ts';

/** The watchers of a stream by their ids. Most streams have one watcher, so the map is made for the second. */
export class WatchersById implements Iterable<Watcher> {
  /** The only watcher, as long as there has never been another. */
  #only: Watcher | undefined = undefined;
  #all: SplitMap<number, Watcher> | undefined = undefined;

  get size(): number {
    if (this.#all !== undefined) return this.#all.size;
    return this.#only === undefined ? 0 : 1;
  }

  get(id: number): Watcher | undefined {
    if (this.#all !== undefined) return this.#all.get(id);
    return this.#only?.id === id ? this.#only : undefined;
  }

  /** Adds a watcher whose id is not in use. */
  add(watcher: Watcher): void {
    if (this.#all === undefined && this.#only === undefined) {
      this.#only = watcher;
      return;
    }
    const all = (this.#all ??= new SplitMap((id) => id));
    if (this.#only !== undefined) all.set(this.#only.id, this.#only);
    this.#only = undefined;
    all.set(watcher.id, watcher);
  }

  delete(watcher: Watcher): void {
    if (this.#only === watcher) this.#only = undefined;
    this.#all?.delete(watcher.id);
  }

  /** Watchers may come and go during the loop. */
  *[Symbol.iterator](): Iterator<Watcher> {
    if (this.#all !== undefined) yield* this.#all.values();
    else if (this.#only !== undefined) yield this.#only;
  }
}

/** Counts the watchers of a stream that start in the future, by the revision of their start. */
export class FutureStarts {
  readonly #counts = new Map<number, number>();
  /** Starts up to this revision are forgotten. */
  #reached = 0;

  get isEmpty(): boolean {
    return this.#counts.size === 0;
  }

  add(start: number): void {
    this.#counts.set(start, (this.#counts.get(start) ?? 0) + 1);
  }

  delete(start: number): void {
    const count = this.#counts.get(start) ?? 0;
    if (count > 1) this.#counts.set(start, count - 1);
    else this.#counts.delete(start);
  }

  /** Forgets the starts up to `revision`, which never goes back. Walks the new revisions, or the starts if fewer. */
  reach(revision: number): void {
    if (revision - this.#reached < this.#counts.size) {
      for (let start = this.#reached + 1; start <= revision; start++) this.#counts.delete(start);
    } else {
      for (const start of this.#counts.keys()) if (start <= revision) this.#counts.delete(start);
    }
    this.#reached = revision;
  }
}
