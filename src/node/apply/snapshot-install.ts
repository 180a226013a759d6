/**
 * Snapshot installation. Replaces this member's state by another member's, when the entries that it lacks are gone from
 * the log (thesis section 5):
 *
 *     chunks arrive     written beside the store, checked, opened, indexed; the old state is served meanwhile
 *     Raft is notified  it may reject if the log has caught up meanwhile; then the new state is discarded
 *     install           the new state is marked durably as the one to start with; then, in one step, everybody sees it,
 *                       and the watchers are sent what they have missed
 *     the log           restarts after the snapshot (raft-log.ts); after a crash the next start does this (boot.ts)
 *
 * One at a time: a leader sends another snapshot when this one has ended.
 */

import { assert, type Bytes, type Clock, type Failpoints, type Logger } from '../../base/index.ts';
import type { MessageOf, SnapshotMark } from '../../raft/index.ts';
import { fromPeerSnapshot } from '../../snapshot/index.ts';
import type { DataDirectory, DurableBackend, StagedSnapshot } from '../../storage/index.ts';
import type { AppliedState } from './applied-state.ts';
import type { SavedIndex } from './saved-index.ts';

export interface SnapshotInstallOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly directory: Pick<DataDirectory, 'stage' | 'removeReplaced'>;
  readonly state: AppliedState;
  readonly savedIndex: Pick<SavedIndex, 'beside' | 'replaced'>;
  /** Hands the message to Raft. Resolves when Raft has decided, and its decision is carried out. */
  readonly step: (message: MessageOf<'installSnapshot'>) => Promise<void>;
  /** The state has been replaced by that after this entry: everything that refers to the old one must start over. */
  readonly replaced: (mark: SnapshotMark) => void;
  /** Resolves when the reads that are in flight now have ended. */
  readonly readsEnded: () => Promise<void>;
  /** The new state is complete. Called with the seconds it took. */
  readonly saved: (seconds: number) => void;
  readonly failpoints?: Failpoints | undefined;
}

interface Staged {
  readonly index: number;
  readonly snapshot: StagedSnapshot;
  readonly state: AppliedState;
  readonly savedIndex: SavedIndex;
}

export class SnapshotInstall {
  readonly #options: SnapshotInstallOptions;
  #busy = false;
  #isApplying = false;
  #staged: Staged | undefined;
  /** The snapshot in flight has become the store. */
  #isInstalled = false;

  constructor(options: SnapshotInstallOptions) {
    this.#options = options;
  }

  /** True from when the new state is complete until it is installed or discarded. */
  get isApplying(): boolean {
    return this.#isApplying;
  }

  /**
   * Resolves when the snapshot is installed, or not needed. Rejects if another one is in flight, or if this one is
   * corrupt.
   */
  async receive(message: MessageOf<'installSnapshot'>, chunks: AsyncIterable<Bytes>): Promise<void> {
    if (this.#busy) throw new Error('another snapshot is being received');
    this.#busy = true;
    this.#isInstalled = false;
    try {
      const { clock, directory, failpoints, saved, savedIndex, step } = this.#options;
      const begun = clock.now();
      const snapshot = await directory.stage(fromPeerSnapshot(chunks));
      saved((clock.now() - begun) / 1000);
      this.#isApplying = true;
      const { index } = message.snapshot;
      try {
        const applied = snapshot.backend.applied.index;
        if (applied !== index) throw new Error(`a snapshot of entry ${index} holds the state after entry ${applied}`);
        await failpoints?.reach('applyBeforeOpenSnapshot');
        const loaded = savedIndex.beside(snapshot);
        const state = await loaded.load();
        await failpoints?.reach('applyAfterOpenSnapshot');
        this.#staged = { index, snapshot, state, savedIndex: loaded };
        await step(message);
      } finally {
        this.#staged = undefined;
        if (!this.#isInstalled) await snapshot.discard();
      }
    } finally {
      this.#busy = false;
      this.#isApplying = false;
    }
  }

  /**
   * Raft has accepted the snapshot. Rejects if the disk fails: then it is unknown which state the next start finds, and
   * the member must stop.
   */
  async install(mark: SnapshotMark): Promise<void> {
    const staged = this.#staged;
    assert(
      staged?.index === mark.index,
      `snapshot ${mark.index} is to be installed, but ${staged?.index ?? 'none'} is there`,
    );
    const { logger, state, savedIndex, replaced, failpoints } = this.#options;
    await failpoints?.reach('raftBeforeSaveSnap');
    await staged.snapshot.activate();
    await failpoints?.reach('raftAfterSaveSnap');
    this.#staged = undefined;
    this.#isInstalled = true;
    await failpoints?.reach('raftBeforeApplySnap');
    const old = state.replace(staged.state);
    savedIndex.replaced(staged.savedIndex);
    replaced(mark);
    await failpoints?.reach('raftAfterApplySnap');
    logger.info('applied snapshot', { 'snapshot-index': mark.index, 'current-revision': state.currentRevision });
    void this.#forget(old);
  }

  /** Closes the old state when nothing reads from it. Never rejects: the next start would clean up. */
  async #forget(old: DurableBackend): Promise<void> {
    const { directory, logger, readsEnded } = this.#options;
    try {
      // Later reads are of the new state.
      await readsEnded();
      await old.close();
      await directory.removeReplaced();
    } catch (error) {
      logger.warn('could not remove the store that a snapshot has replaced; the next start will', { error });
    }
  }
}
