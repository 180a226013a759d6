/**
 * How every member of the cluster is doing, as seen from one of them (for the console).
 *
 *     collect --> this member's own numbers
 *             --> 'report' to each other member, at the same time  --> its numbers, or no response in time: unreachable
 *
 * Members are polled only while a console is open. Concurrent callers share the responses.
 */

import { type Clock, SERVER_VERSION, WATCHRAFT_VERSION } from '../../base/index.ts';
import { decodePeerResponse, encodePeerRequest, type MemberReport, raftId } from '../../codec/index.ts';
import type { PeerTransport } from '../../peer/index.ts';
import type { MemoryStatus } from '../member.ts';
import type { Node } from '../node.ts';

/** How long a member may take to respond. */
const REPORT_MS_MAX = 600;

/** Replicas that a member reports. */
const REPLICAS_MAX = 50;

/** A collection younger than this is reused. */
const FRESH_MS = 400;

/** 'older': the member runs a version that does not report. 'silent': it has not responded. */
export type Reported = MemberReport | 'older' | 'silent';

export interface MemberReportsOptions {
  readonly clock: Clock;
  readonly transport: PeerTransport;
  readonly node: Node;
}

export class MemberReports {
  readonly #options: MemberReportsOptions;
  /** The request that is in flight to each member. There is one at most, so a member that hangs is not flooded. */
  readonly #inFlight = new Map<bigint, Promise<Reported>>();
  #last: { readonly at: number; readonly reports: Promise<ReadonlyMap<bigint, Reported>> } | undefined;

  constructor(options: MemberReportsOptions) {
    this.#options = options;
  }

  /** By member id. Resolves within REPORT_MS_MAX. */
  collect(): Promise<ReadonlyMap<bigint, Reported>> {
    const now = this.#options.clock.now();
    if (this.#last === undefined || now - this.#last.at > FRESH_MS)
      this.#last = { at: now, reports: this.collectFresh() };
    return this.#last.reports;
  }

  /** Like collect, but does not reuse a recent result. */
  async collectFresh(): Promise<ReadonlyMap<bigint, Reported>> {
    const { clock, node } = this.#options;
    const reports = node
      .members()
      .map(async ({ id }) => [id, id === node.memberId ? reportOf(node, clock) : await this.#inTime(id)] as const);
    return new Map(await Promise.all(reports));
  }

  async #inTime(id: bigint): Promise<Reported> {
    const { clock } = this.#options;
    const inFlight = this.#inFlight.get(id) ?? this.#request(id);
    return await new Promise<Reported>((resolve) => {
      const timer = clock.after(REPORT_MS_MAX, () => resolve('silent'));
      void inFlight.then((reported) => {
        timer.cancel();
        resolve(reported);
      });
    });
  }

  /** Never rejects. */
  #request(id: bigint): Promise<Reported> {
    const report = this.#options.transport
      .request(raftId(id), encodePeerRequest({ kind: 'report' }))
      .then(decodePeerResponse)
      .then((response): Reported => (response.kind === 'report' ? response.report : 'older'))
      .catch((): Reported => 'silent')
      .finally(() => this.#inFlight.delete(id));
    this.#inFlight.set(id, report);
    return report;
  }
}

/** A member or a replica that reports about itself. */
export interface Reporting extends Pick<Node, 'revision' | 'status' | 'watchable'> {
  readonly store: Pick<Node['store'], 'keys' | 'counters'>;
}

export function reportOf(node: Reporting, clock: Clock): MemberReport {
  const { store, watchable } = node;
  const { gauges } = watchable;
  const { appliedIndex, memory, quotaBytes, repairs, sizeBytes, sizeInUseBytes } = node.status();
  return {
    version: SERVER_VERSION,
    release: WATCHRAFT_VERSION,
    atMs: Math.round(clock.now()),
    revision: node.revision,
    appliedIndex,
    sizeBytes,
    sizeInUseBytes,
    quotaBytes,
    memoryUsage: memoryUsageOf(memory),
    keys: store.keys,
    puts: store.counters.puts,
    deletes: store.counters.deletes,
    ranges: store.counters.ranges,
    events: gauges.eventsTotal,
    watchers: gauges.watchers,
    slowWatchers: gauges.slowWatchers,
    delays: watchable.latencies.counts,
    replicas: watchable.replicas(REPLICAS_MAX),
    repairs: repairs?.events ?? [],
    blockedRepairs: repairs?.blocked ?? [],
  };
}

/** The share of the memory quota that is used, or of the heap's quota if that is higher. 0 without a quota. */
export function memoryUsageOf(memory: MemoryStatus | undefined): number {
  if (memory === undefined || memory.quotaBytes <= 0) return 0;
  const heapUsage = memory.heapQuotaBytes > 0 ? memory.heapBytes / memory.heapQuotaBytes : 0;
  return Math.max(memory.bytes / memory.quotaBytes, heapUsage);
}
