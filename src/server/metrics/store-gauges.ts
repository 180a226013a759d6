/** What the metrics of members and of replicas read alike. */

import type { Store } from '../../mvcc/index.ts';
import type { MemberStatus, ResponseBudget } from '../../node/index.ts';
import type { Counts, Live } from '../../ops/index.ts';
import type { WatchableStore } from '../../watch/index.ts';

/** Zeros for a member that is starting. */
export const NOTHING_YET: Live = {
  hasLeader: false,
  isLeader: false,
  isLearner: false,
  leaderChanges: 0,
  proposalsCommitted: 0,
  proposalsApplied: 0,
  proposalsPending: 0,
  applyingSnapshot: false,
  defragmenting: false,
  quotaBytes: 0,
  memoryBytes: 0,
  memoryQuotaBytes: 0,
  dataHeapBytes: 0,
  dataHeapQuotaBytes: 0,
  responseBytes: 0,
  responseQuotaBytes: 0,
  responsesWaiting: 0,
  responsesTooLarge: 0,
  responsesTimedOut: 0,
  responsesStalled: 0,
  currentRevision: 0,
  compactRevision: 0,
  authRevision: 1,
  keys: 0,
  sizeBytes: 0,
  sizeInUseBytes: 0,
  openReads: 0,
  watchStreams: 0,
  watchers: 0,
  slowWatchers: 0,
  pendingEvents: 0,
};

/** Other fields have their initial values. */
export function storeGauges(
  { counters, currentRevision, compactRevision, keys }: Store,
  { gauges }: WatchableStore,
  { leader, committedIndex, appliedIndex, sizeBytes, sizeInUseBytes, quotaBytes }: MemberStatus,
  budget: ResponseBudget,
): Live & Partial<Counts> {
  return {
    ...NOTHING_YET,
    hasLeader: leader !== 0n,
    proposalsCommitted: committedIndex,
    proposalsApplied: appliedIndex,
    quotaBytes,
    responseBytes: budget.usedBytes,
    responseQuotaBytes: budget.bytesMax,
    responsesWaiting: budget.waiting,
    responsesTooLarge: budget.rejections.tooLarge,
    responsesTimedOut: budget.rejections.timedOut,
    responsesStalled: budget.rejections.stalled,
    currentRevision,
    compactRevision,
    keys,
    sizeBytes,
    sizeInUseBytes,
    watchStreams: gauges.watchStreams,
    watchers: gauges.watchers,
    slowWatchers: gauges.slowWatchers,
    pendingEvents: gauges.pendingEvents,
    events: gauges.eventsTotal,
    puts: counters.puts,
    deletes: counters.deletes,
    ranges: counters.ranges,
    txns: counters.txns,
    putBytes: counters.putBytes,
    compactedKeys: counters.removedRecords,
  };
}
