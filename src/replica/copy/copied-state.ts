/**
 * The copy of the upstream's history: the records and their index. If the upstream compacts revisions that the replica
 * still needs, a new copy replaces the old one as a whole.
 */

import { type Clock, type Key, type Logger, SILENT_LOGGER } from '../../base/index.ts';
import { type LeaseBook, Store } from '../../mvcc/index.ts';
import { ReplaceableStore, restoreAll } from '../../node/index.ts';
import type { DurableBackend } from '../../storage/index.ts';

/** The upstream keeps the leases. A copied pair only names its lease. */
const NO_BOOK: LeaseBook = { exists: () => true, attach: () => undefined, detach: (_key: Key) => undefined };

export class CopiedState extends ReplaceableStore {
  /** Reads every record, in slices. Rejects with StoreCorruptError or BackendCorruptError. */
  static async load(backend: DurableBackend, clock: Clock, logger: Logger = SILENT_LOGGER): Promise<CopiedState> {
    const create = () => ({ backend, store: new Store(backend, NO_BOOK, { isSparse: true }) });
    return new CopiedState(await restoreAll(create, { clock, logger }));
  }
}
