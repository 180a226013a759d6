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
