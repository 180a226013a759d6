/** A member's state after the applied entries: the records (backend), their index (store), and the machine on top. */

import type { Clock } from '../../base/index.ts';
import { Leases } from '../../lease/index.ts';
import { decodeLease, LEASE_ITEMS, Machine } from '../../machine/index.ts';
import { Store } from '../../mvcc/index.ts';
import type { DurableBackend } from '../../storage/index.ts';
import { ReplaceableStore, restoreAll, type StoreParts } from './replaceable-store.ts';

interface Parts extends StoreParts {
  readonly machine: Machine;
}

export class AppliedState extends ReplaceableStore<Parts> {
  /**
   * Reads every lease, and has the store restored: by default from every record, each of which is checked. Rejects with
   * StoreCorruptError, BackendCorruptError, or as `restore` does.
   */
  static async load(
    backend: DurableBackend,
    clock: Clock,
    restore: (store: Store) => Promise<void> = (store) => restoreAll({ store, backend }, clock),
  ): Promise<AppliedState> {
    const leases = new Leases();
    for await (const items of backend.items(LEASE_ITEMS)) {
      for (const { name, value } of items) leases.restore(decodeLease(name, value));
    }
    const store = new Store(backend, leases);
    await restore(store);
    return new AppliedState({ backend, store, machine: new Machine(store, backend, leases) });
  }

  get machine(): Machine {
    return this.parts.machine;
  }
}
