/** What the metrics of members and of replicas read alike. */

import type { Store } from '../../mvcc/index.ts';
import type { MemberStatus, ResponseBudget } from '../../node/index.ts';
import type { Counts, Live } from '../../ops/index.ts';
import type { WatchableStore } from '../../watch/index.ts';

export function storeGauges(
  { counters, currentRevision, compactRevision, keys }: Store,
  { gauges }: WatchableStore,
  { leader, committedIndex, appliedIndex, sizeBytes, sizeInUseBytes, quotaBytes }: MemberStatus,
  budget: ResponseBudget,
): Partial<Live & Counts> {
  return {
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
