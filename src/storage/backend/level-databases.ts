/** LevelDB's tables in the file system: each in a directory of its own. */

import { readdir, rm } from 'node:fs/promises';
import { LevelDatabase } from './level-database.ts';
import type { LevelLogRest } from './level-log.ts';
import type { OrderedTable, Tables } from './ordered-table.ts';

export class LevelDatabases implements Tables {
  readonly #cut: ((rest: LevelLogRest) => void) | undefined;

  /** `cut` is called with what was truncated from LevelDB's logs (level-log.ts). */
  constructor(cut?: (rest: LevelLogRest) => void) {
    this.#cut = cut;
  }

  async list(directory: string): Promise<readonly string[]> {
    const entries = await readdir(directory, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  }

  open(path: string): Promise<OrderedTable> {
    return LevelDatabase.open(path, this.#cut);
  }

  remove(path: string): Promise<void> {
    return rm(path, { recursive: true, force: true });
  }
}
