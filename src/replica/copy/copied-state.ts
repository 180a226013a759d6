/**
 * The copy as a store: its records and their index. A new copy replaces the old one as a whole.
 *
 * A copy begins at its base revision. It has the keys at the base, and every event after it. Until the upstream
 * compacts past the base, the upstream has history that the copy lacks:
 *
 *     upstream    compacted | 40 ............ 100 | 101 ... 145
 *     copy                             keys at 100 | 101 ... 145
 */

import { type Clock, decodeJson, encodeJson, type Logger, SILENT_LOGGER } from '../../base/index.ts';
import { type LeaseBook, Store } from '../../mvcc/index.ts';
import { ReplaceableStore, restoreAll } from '../../node/index.ts';
import type { DurableBackend } from '../../storage/index.ts';

/** The upstream keeps the leases. A copied key only names its lease. */
const NO_LEASES: LeaseBook = { exists: () => true, attach: () => undefined, detach: () => undefined };

const BASE_STATE = 'base';

export interface CopyBase {
  /** 0 if the copy has all of the upstream's history. */
  readonly revision: number;
  /** Whether it was made with --copy-history. */
  readonly copiesHistory: boolean;
}

export function saveBase(backend: DurableBackend, base: CopyBase): void {
  backend.putState(BASE_STATE, encodeJson(base));
}

/** Releases before 0.3.0 saved none: they always copied the whole history. */
export function savedBase(backend: DurableBackend): CopyBase {
  const state = backend.getState(BASE_STATE);
  return state === undefined ? { revision: 0, copiesHistory: true } : (decodeJson(state) as CopyBase);
}

interface CopyParts {
  readonly backend: DurableBackend;
  readonly store: Store;
  readonly base: number;
}

export class CopiedState extends ReplaceableStore<CopyParts> {
  /** Reads every record, in slices. Rejects with StoreCorruptError or BackendCorruptError. */
  static async load(backend: DurableBackend, clock: Clock, logger: Logger = SILENT_LOGGER): Promise<CopiedState> {
    const create = () => ({ backend, store: new Store(backend, NO_LEASES, { isSparse: true }) });
    const { store } = await restoreAll(create, { clock, logger });
    return new CopiedState({ backend, store, base: savedBase(backend).revision });
  }

  /** The base revision while the upstream may have older history; else 0. */
  get base(): number {
    const { base, store } = this.parts;
    return store.compactRevision <= base ? base : 0;
  }

  /** For watchers. The events of the base revision itself are not all there. */
  override get compactRevision(): number {
    return this.base > 0 ? this.base + 1 : this.store.compactRevision;
  }

  /** Whether only the upstream can serve a read at this revision. */
  lacksKeysAt(revision: number): boolean {
    return revision > 0 && revision < this.base;
  }

  /** Whether only the upstream can serve a watcher that starts at this revision. */
  lacksEventsFrom(revision: number): boolean {
    return revision > 0 && revision <= this.base;
  }
}
