/** /debug/vars: the variables of Go's `expvar` that etcd publishes. Some metric collectors read them. */

import type { StoreReader } from '../../node/index.ts';
import { descriptorLimit } from '../../ops/index.ts';

export function debugVars(member: StoreReader): object {
  const { heapTotal, heapUsed, rss } = process.memoryUsage();
  return {
    // Without the arguments: they may contain a password, and everybody who reaches the port can read this.
    cmdline: [process.title],
    file_descriptor_limit: descriptorLimit(),
    memstats: { Alloc: heapUsed, Sys: rss, HeapAlloc: heapUsed, HeapSys: heapTotal },
    'raft.status': raftStatus(member),
  };
}

function raftStatus(member: StoreReader): object {
  const { appliedIndex, committedIndex, leader, term } = member.status();
  return {
    id: member.memberId.toString(16),
    term,
    commit: committedIndex,
    lead: leader.toString(16),
    raftState: leader === member.memberId ? 'StateLeader' : 'StateFollower',
    applied: appliedIndex,
  };
}
