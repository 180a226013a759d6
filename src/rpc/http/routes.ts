/** The plain HTTP routes of the client port. */

import { CLUSTER_VERSION, SERVER_VERSION, STORAGE_VERSION } from '../../base/index.ts';
import type { StoreReader } from '../../node/index.ts';
import { descriptorLimit } from '../../ops/index.ts';
import { getOnly, type HttpHandler, type HttpResponse, type HttpRoutes } from '../../wire/index.ts';
import { type ProbeOptions, probeRoutes } from './probes.ts';

export interface HttpRoutesOptions extends ProbeOptions {
  /** The exposition for Prometheus, and its content type. */
  readonly metrics: () => Promise<{ readonly contentType: string; readonly text: string }>;
  /** The content of /debug/watchers. */
  readonly watchers: () => readonly object[];
  readonly isAuthEnabled: () => boolean;
}

const json = (value: unknown): HttpResponse => ({
  status: 200,
  headers: { 'Content-Type': 'application/json' },
  body: JSON.stringify(value),
});

/** Order of the keys as etcd has it; Patroni and others read the first two. */
const version: HttpHandler = () =>
  json({ etcdserver: SERVER_VERSION, etcdcluster: CLUSTER_VERSION, storage: STORAGE_VERSION });

/** Nobody authenticates for this page, so with auth on it names neither keys nor users. */
function shownWatchers({ isAuthEnabled, watchers }: HttpRoutesOptions): readonly object[] {
  if (!isAuthEnabled()) return watchers();
  return watchers().map((watcher) => ({ ...watcher, range: undefined, user: undefined }));
}

export function httpRoutes(options: HttpRoutesOptions): HttpRoutes {
  const metrics: HttpHandler = async () => {
    const { contentType, text } = await options.metrics();
    return { status: 200, headers: { 'Content-Type': contentType }, body: text };
  };
  return new Map<string, HttpHandler>([
    ...probeRoutes(options),
    ['/metrics', metrics],
    ['/version', getOnly(version)],
    ['/debug/vars', getOnly(() => json(debugVars(options.member)))],
    ['/debug/watchers', getOnly(() => json(shownWatchers(options)))],
  ]);
}

/** /debug/vars: the variables of Go's `expvar` that etcd publishes. Some metric collectors read them. */
function debugVars(member: StoreReader): object {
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
