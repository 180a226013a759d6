/** A replica's metrics: those of a member as far as they apply, and how far the replica is behind. */

import type { Replica } from '../../replica/index.ts';
import { type MemberMetricsOptions, type MetricsSource, storeGauges } from './member-metrics.ts';

const SECOND_MS = 1000;

/** All but the discarded copies, which count from the start of the process, are 0 until the replica runs. */
export function replicaMetrics(
  replica: () => Replica | undefined,
  discardedCopies: () => number,
): MemberMetricsOptions['more'] {
  const read = (number: (replica: Replica) => number) => (): number => {
    const running = replica();
    return running === undefined ? 0 : number(running);
  };
  return [
    {
      type: 'gauge',
      name: 'watchraft_replica_following',
      help: '1 if the replica has a watch upstream, else 0.',
      read: read(({ isFollowing }) => Number(isFollowing)),
    },
    {
      type: 'gauge',
      name: 'watchraft_replica_behind_revisions',
      help: 'Revisions that the upstream is known to have and the replica has not.',
      read: read(({ lag, state }) => Math.max(0, lag.upstreamRevision - state.currentRevision)),
    },
    {
      type: 'gauge',
      name: 'watchraft_replica_behind_seconds',
      help: 'Replication lag in seconds; 0 while the copy is current.',
      read: read(({ lag }) => lag.milliseconds / SECOND_MS),
    },
    {
      type: 'counter',
      name: 'watchraft_replica_questions_total',
      help: 'Requests for the revision of the upstream. Concurrent linearizable reads share one.',
      read: read(({ lag }) => lag.requests),
    },
    {
      type: 'counter',
      name: 'watchraft_replica_discarded_copies_total',
      help: 'Copies that were discarded because the history or the events of the upstream did not fit them.',
      read: discardedCopies,
    },
  ];
}

export function metricsSource({ member, state, watchable }: Replica): MetricsSource {
  return {
    alarms: () => [],
    disks: () => member.status().disks,
    live: () => ({
      ...storeGauges(state.store, watchable, member.status(), member.reads.budget),
      memoryBytes: state.store.memory.bytes,
      dataHeapBytes: state.store.memory.heapBytes,
      openReads: member.openReads,
    }),
  };
}
