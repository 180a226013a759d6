/**
 * The records of the keys that exist at a point. Finding them takes two passes:
 *
 *     1   every record of the base and the changes: for each key, remember the position of its last put
 *     2   only the files that have such a position: yield these records, in revision order
 *
 * Memory depends on the number of keys in the store, and is outside of V8's heap. It does not depend on the number of
 * changes or on the size of values.
 */

import { setImmediate as nextTick } from 'node:timers/promises';
import { KEY_INFINITY, present } from '../../base/index.ts';
import { IndexedFields, isRevisionMark } from '../../mvcc/index.ts';
import { BoltReader, decodeLeaseRow, decodeRevisionKey } from '../../snapshot/index.ts';
import { PageTree } from '../../tree/index.ts';
import { partsOf } from '../catalog.ts';
import type { ArchivedChange } from '../format/changes.ts';
import { ScratchFile } from '../scratch-file.ts';
import { type Archive, readAhead, readChanges, readContent } from './archive.ts';
import type { Plan } from './point.ts';

/** Reports that `done` of `total` units of a step are finished. */
export type OnProgress = (step: string, done: number, total: number) => void;

export interface StoredRecord extends ArchivedChange {
  readonly main: number;
  readonly sub: number;
}

/** Records of the base are yielded in batches that end at either limit. */
const BATCH_RECORDS_MAX = 4096;
const BATCH_BYTES_MAX: number = 4 * 1024 * 1024;
const TWO_32 = 2 ** 32;

/** Downloads the base, and lends the state to `use`. Rejects with ArchiveFileError if a file is missing or corrupt. */
export async function withState<T>(
  archive: Archive,
  plan: Plan,
  progress: OnProgress,
  use: (state: State) => Promise<T>,
): Promise<T> {
  const file = await ScratchFile.unnamed();
  try {
    for await (const [{ part, parts }, content] of readAhead(partsOf(plan.base), (one) => readContent(archive, one))) {
      file.write(content);
      progress('reading the base', part, parts);
    }
    return await use(new State(archive, plan, new BoltReader(file.source()), progress));
  } finally {
    await file.close();
  }
}

export class State {
  readonly plan: Plan;
  readonly #archive: Archive;
  readonly #base: BoltReader;
  readonly #progress: OnProgress;

  constructor(archive: Archive, plan: Plan, base: BoltReader, progress: OnProgress) {
    this.plan = plan;
    this.#archive = archive;
    this.#base = base;
    this.#progress = progress;
  }

  /** The rows of a bucket of the base snapshot. */
  baseRows(bucket: string): ReturnType<BoltReader['rows']> {
    return this.#base.again().rows(bucket);
  }

  /** The TTLs of the base's leases. */
  baseTtls(): ReadonlyMap<bigint, number> {
    const leases = Array.from(this.baseRows('lease'), ([, value]) => decodeLeaseRow(value));
    return new Map(leases.map(({ id, ttl }) => [id, ttl]));
  }

  /**
   * Yields, in batches, the last put of each key that exists at the point. It also yields the deletes of the point's
   * own revision, as etcd keeps them after a compaction. Records of the base have a `ttl` of 0.
   */
  async *records(): AsyncIterable<readonly StoredRecord[]> {
    const { live, starts } = await this.#index();
    const files = this.plan.changes.map((_, index) => index);
    let next = 0;
    const needed = files.filter((index) => {
      while ((live[next] ?? Infinity) < present(starts[index], 'a start')) next++;
      return (live[next] ?? Infinity) < (starts[index + 1] ?? Infinity) || index === files.length - 1;
    });
    next = 0;
    let position = 0;
    const isKept = ({ main, isDelete }: StoredRecord): boolean => {
      const isLive = live[next] === position++;
      if (isLive) next++;
      return isLive || (isDelete && main === this.plan.revision);
    };
    for await (const batch of this.#baseBatches()) {
      yield batch.filter(isKept);
      this.#progress('collecting keys', next, live.length);
    }
    for await (const [index, records] of this.#changes(needed)) {
      position = present(starts[index], 'a start');
      yield records.filter(isKept);
      this.#progress('collecting keys', next, live.length);
    }
  }

  /** The first pass. Resolves to the positions of the live records, and to that of each file's first record. */
  async #index(): Promise<{ readonly live: Float64Array; readonly starts: readonly number[] }> {
    const keys = new PageTree(2, () => 0);
    const fields = new IndexedFields();
    let position = 0;
    const add = ({ isDelete, keyValue }: StoredRecord): void => {
      fields.read(keyValue, 0, keyValue.length);
      if (!isDelete) {
        keys.add(fields.key);
        keys.words[keys.at] = Math.floor(position / TWO_32);
        keys.words[keys.at + 1] = position % TWO_32;
      } else if (keys.find(fields.key)) keys.removeFound();
      position++;
    };
    for await (const batch of this.#baseBatches()) batch.forEach(add);
    const starts: number[] = [];
    for await (const [index, records] of this.#changes(this.plan.changes.map((_, at) => at))) {
      starts.push(position);
      records.forEach(add);
      this.#progress('reading changes', index + 1, this.plan.changes.length);
    }
    const live = new Float64Array(keys.size);
    let count = 0;
    keys.visit('', KEY_INFINITY, ({ words, at }) => {
      live[count++] = (words[at] as number) * TWO_32 + (words[at + 1] as number);
      return true;
    });
    return { live: live.sort(), starts };
  }

  async *#baseBatches(): AsyncIterable<StoredRecord[]> {
    let batch: StoredRecord[] = [];
    let bytes = 0;
    for (const [key, keyValue] of this.baseRows('key')) {
      const { main, sub, tombstone } = present(decodeRevisionKey(key), 'a record has a revision');
      if (!isRevisionMark(keyValue)) batch.push({ main, sub, isDelete: tombstone, keyValue, ttl: 0 });
      bytes += keyValue.length;
      if (batch.length < BATCH_RECORDS_MAX && bytes < BATCH_BYTES_MAX) continue;
      yield batch;
      [batch, bytes] = [[], 0];
      await nextTick();
    }
    yield batch;
  }

  /**
   * The records of these changes files, without those that the base or the previous file has, or that come too late.
   */
  async *#changes(indexes: readonly number[]): AsyncIterable<readonly [number, StoredRecord[]]> {
    const { base, changes, revision: newest } = this.plan;
    const read = (index: number): ReturnType<typeof readChanges> =>
      readChanges(this.#archive, present(changes[index], 'a file'));
    for await (const [index, revisions] of readAhead(indexes, read)) {
      const after = changes[index - 1]?.last ?? base.revision;
      const records: StoredRecord[] = [];
      for (const { revision: main, changes: own } of revisions) {
        if (main <= after || main > newest) continue;
        for (const [sub, { isDelete, keyValue, ttl }] of own.entries()) {
          records.push({ main, sub, isDelete, keyValue, ttl });
        }
      }
      yield [index, records];
    }
  }
}
