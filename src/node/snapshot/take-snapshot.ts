/** The state for another member: as files if it takes them and the store has any, or else as rows. */

import type { Logger } from '../../base/index.ts';
import { SnapshotRejectedError } from '../../storage/index.ts';
import type { AppliedState } from '../apply/applied-state.ts';
import type { SavedIndex } from '../apply/saved-index.ts';
import type { TakenSnapshot } from '../log/log.ts';

export interface SnapshotSource {
  readonly state: AppliedState;
  readonly savedIndex: Pick<SavedIndex, 'pack'>;
  readonly logger: Logger;
}

/** Rejects like DurableBackend.snapshot. */
export async function takeSnapshot(
  { state, savedIndex, logger }: SnapshotSource,
  asFiles: boolean,
): Promise<TakenSnapshot> {
  if (asFiles) {
    try {
      const packed = await savedIndex.pack(state);
      if (packed !== undefined) return { position: packed.applied, snapshot: packed };
    } catch (error) {
      if (error instanceof SnapshotRejectedError) throw error;
      logger.warn('a snapshot is sent row by row, which takes longer', { error });
    }
  }
  const snapshot = await state.backend.snapshot();
  return { position: snapshot.applied, snapshot };
}
