/**
 * A store and its records, which can be replaced as a whole: by a snapshot from the leader, or by a new copy of a
 * replica's upstream. This object stays, so the watchers that hold it see the new state from then on.
 */

import type { Bytes } from '../../base/index.ts';
import type { Event, History, PinnedRevision, Store } from '../../mvcc/index.ts';
import { Slices } from '../../scheduler/index.ts';
import { type DurableBackend, RecordTotals, type TakeRecord } from '../../storage/index.ts';
import { readRecords } from '../maintenance/long-read.ts';
import { type RepairOptions, repairRecords } from '../maintenance/record-repair.ts';

export interface StoreParts {
  readonly backend: DurableBackend;
  readonly store: Store;
}

export class ReplaceableStore<P extends StoreParts = StoreParts> implements History {
  #parts: P;

  protected constructor(parts: P) {
    this.#parts = parts;
  }

  protected get parts(): P {
    return this.#parts;
  }

  get backend(): DurableBackend {
    return this.#parts.backend;
  }

  get store(): Store {
    return this.#parts.store;
  }

  /** Takes over the state of `other`. Returns the old backend, which the caller closes. */
  replace(other: ReplaceableStore<P>): DurableBackend {
    const { backend } = this.#parts;
    this.#parts = other.#parts;
    return backend;
  }

  get currentRevision(): number {
    return this.#parts.store.currentRevision;
  }

  get compactRevision(): number {
    return this.#parts.store.compactRevision;
  }

  eventsOf(main: number, from?: number, to?: number): readonly Event[] {
    return this.#parts.store.eventsOf(main, from, to);
  }

  operationsOf(main: number): number {
    return this.#parts.store.operationsOf(main);
  }

  pin(main: number): PinnedRevision {
    return this.#parts.store.pin(main);
  }

  previousOf(event: Event): Bytes | undefined {
    return this.#parts.store.previousOf(event);
  }
}

/**
 * Builds the index from all records, and checks each. `create` makes an empty store. It is called again if records had
 * to be repaired. Rejects with StoreCorruptError or BackendCorruptError.
 */
export async function restoreAll<P extends StoreParts>(
  create: () => P | Promise<P>,
  options: RepairOptions,
): Promise<P> {
  const parts = await create();
  const { backend, store } = parts;
  const slices = new Slices(options.clock);
  const totals = new RecordTotals();
  const take: TakeRecord = (main, sub, tombstone, bytes, from, to) => {
    store.restore(main, sub, tombstone, bytes, from, to);
    totals.add(main, sub);
  };
  const snapshot = await backend.records();
  try {
    for await (const _ of readRecords(snapshot, {}, take)) await slices.next();
    if (await repairRecords(parts, snapshot, totals, options)) return await restoreAll(create, options);
  } finally {
    snapshot.close();
  }
  store.restoreDone(backend.mark);
  return parts;
}
