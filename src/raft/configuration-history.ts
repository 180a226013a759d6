/**
 * The configurations along a log. A member always uses the newest one in its log, committed or not (thesis 4.1), so
 * truncating the log may bring back an older one. There are as many as the log has configuration entries.
 */

import { assert, present } from '../base/index.ts';
import type { Configuration } from './configuration.ts';
import type { Entry, SnapshotMark } from './entry.ts';

interface Dated {
  readonly index: number;
  readonly configuration: Configuration;
}

/** The configurations of a log, oldest first. The first stands for everything up to the log's start. */
export class ConfigurationHistory {
  #dated: Dated[];

  constructor(base: SnapshotMark) {
    this.#dated = [{ index: base.index, configuration: base.configuration }];
  }

  get latest(): Configuration {
    return this.#last().configuration;
  }

  get latestIndex(): number {
    return this.#last().index;
  }

  /** The configuration after the entry at `index`, which must not be below the log's start. */
  at(index: number): Configuration {
    return present(
      this.#dated.findLast((dated) => dated.index <= index),
      `a configuration at index ${index}`,
    ).configuration;
  }

  /** Must be called with every appended entry. Returns whether the latest configuration has changed. */
  append(entries: readonly Entry[]): boolean {
    const before = this.#dated.length;
    for (const entry of entries) {
      if (entry.kind !== 'configuration') continue;
      assert(entry.index > this.latestIndex, `configuration at ${entry.index} is not after ${this.latestIndex}`);
      this.#dated.push({ index: entry.index, configuration: entry.configuration });
    }
    return this.#dated.length !== before;
  }

  /** Drops the entries from `from` on. */
  truncate(from: number): void {
    while (this.#dated.length > 1 && this.latestIndex >= from) this.#dated.pop();
  }

  /** The log begins after `index`. What was before is represented by one configuration. */
  compact(index: number): void {
    const base = { index, configuration: this.at(index) };
    this.#dated = [base, ...this.#dated.filter((dated) => dated.index > index)];
  }

  /** A snapshot replaced the whole log. */
  restore(mark: SnapshotMark): void {
    this.#dated = [{ index: mark.index, configuration: mark.configuration }];
  }

  #last(): Dated {
    return present(this.#dated.at(-1), 'the latest configuration');
  }
}
