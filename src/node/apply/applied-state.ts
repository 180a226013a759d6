/** A member's state after the applied entries: the records (backend), their index (store), and the machine on top. */

import { type Clock, type Logger, SILENT_LOGGER } from '../../base/index.ts';
import { Leases } from '../../lease/index.ts';
import { decodeLease, LEASE_ITEMS, Machine } from '../../machine/index.ts';
import { Store } from '../../mvcc/index.ts';
import type { DurableBackend } from '../../storage/index.ts';
import { ReplaceableStore, restoreAll, type StoreParts } from './replaceable-store.ts';

interface Parts extends StoreParts {
  readonly machine: Machine;
}

interface LeasedStore extends StoreParts {
  readonly leases: Leases;
}

export class AppliedState extends ReplaceableStore<Parts> {
  /** Reads and checks every lease and every record. Rejects with StoreCorruptError, BackendCorruptError. */
  static async load(backend: DurableBackend, clock: Clock, logger: Logger = SILENT_LOGGER): Promise<AppliedState> {
    return AppliedState.#of(await restoreAll(() => withLeases(backend), { clock, logger }));
  }

  /** Reads every lease, and lets `restore` build the index. Rejects with BackendCorruptError, or as `restore` does. */
  static async loadWith(backend: DurableBackend, restore: (store: Store) => Promise<void>): Promise<AppliedState> {
    const parts = await withLeases(backend);
    await restore(parts.store);
    return AppliedState.#of(parts);
  }

  static #of({ backend, store, leases }: LeasedStore): AppliedState {
    return new AppliedState({ backend, store, machine: new Machine(store, backend, leases) });
  }

  get machine(): Machine {
    return this.parts.machine;
  }
}

/** A store without an index yet. Leases come first, because records name them. */
async function withLeases(backend: DurableBackend): Promise<LeasedStore> {
  const leases = new Leases();
  for await (const items of backend.items(LEASE_ITEMS)) {
    for (const { name, value } of items) leases.restore(decodeLease(name, value));
  }
  return { backend, leases, store: new Store(backend, leases) };
}
