/**
 * Failpoints are where a test may interfere: crash the process, delay it, or let a step fail. They have etcd's names,
 * so tools for etcd's failpoints work here.
 *
 *     const text = await this.#failpoints?.reach('walBeforeSync');   // can wait: a sleep delays this path only
 *     this.#failpoints?.hit('raftBeforeAdvance');                    // cannot: a sleep blocks the event loop
 *
 * A part gets Failpoints as an argument, like a Clock. In production there are none, and each site costs
 * one read of a field. ops/failpoints arms them; docs/failpoints.md lists them.
 */

/** In etcd's order, by where they are. */
export const FAILPOINTS = [
  'raftBeforeSave',
  'raftAfterSave',
  'raftBeforeLeaderSend',
  'raftBeforeFollowerSend',
  'raftBeforeAdvance',
  'raftBeforeSaveSnap',
  'raftAfterSaveSnap',
  'raftBeforeApplySnap',
  'raftAfterApplySnap',
  'raftAfterWALRelease',
  'raftBeforeWALSaveSnaphot',
  'raftDropHeartbeat',
  'walBeforeSync',
  'walAfterSync',
  'beforeApplyOneEntryNormal',
  'beforeApplyOneConfChange',
  'applyBeforeOpenSnapshot',
  'applyAfterOpenSnapshot',
  'beforeCommit',
  'afterCommit',
  'beforeStartDBTxn',
  'afterStartDBTxn',
  'beforeWritebackBuf',
  'afterWritebackBuf',
  'commitBeforePreCommitHook',
  'commitAfterPreCommitHook',
  'compactBeforeCommitBatch',
  'compactAfterCommitBatch',
  'compactAfterAcquiredBatchTxLock',
  'compactBeforeSetFinishedCompact',
  'compactAfterSetFinishedCompact',
  'compactBeforeCommitScheduledCompact',
  'compactAfterCommitScheduledCompact',
  'beforeSendWatchResponse',
  'beforeSyncWatchers',
  'beforeMoveVictims',
  'beforeProgressIfSync',
  'beforeRangeStreamChunk',
  'beforeServeHTTPLeaseRenew',
  'beforeCheckpointInLeaseRenew',
  'beforeLookupWhenLeaseTimeToLive',
  'beforeLookupWhenForwardLeaseTimeToLive',
  'beforePublishing',
  'afterIsMemberExist',
  'beforeMoveLeader',
] as const;

export type FailpointName = (typeof FAILPOINTS)[number];

/** The text of `return("text")`, if the step is to fail. Most failpoints cannot fail, and ignore it. */
export type InjectedFailure = string | undefined;

export interface Failpoints {
  /** Passes a failpoint at which the code cannot wait. */
  hit(name: FailpointName): InjectedFailure;
  /**
   * Passes a failpoint at which the code can wait: at once if it returns undefined, else when the promise resolves.
   * Never rejects.
   */
  reach(name: FailpointName): PromiseLike<InjectedFailure> | undefined;
}
