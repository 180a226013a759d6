/**
 * A member's own figures, which it sends to the others: MemberReport of proto/peer.proto. Counts begin at its start.
 */

import type { watchraftpb as pb } from '../gen/etcd.js';
import { numberOf } from './generated.ts';

export interface MemberReport {
  /** The version of etcd's API. */
  readonly version: string;
  /** The version of watchraft. Empty before 0.3.0. */
  readonly release: string;
  /** The member's monotonic clock. A rate is a difference of counts divided by a difference of this. */
  readonly atMs: number;
  readonly revision: number;
  readonly appliedIndex: number;
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  /** 0 for none. */
  readonly quotaBytes: number;
  /** The share of the memory quota that is used. Undefined before 0.3.0. */
  readonly memoryUsage: number | undefined;
  readonly keys: number;
  readonly puts: number;
  readonly deletes: number;
  readonly ranges: number;
  /** Events sent to watchers. */
  readonly events: number;
  readonly watchers: number;
  readonly slowWatchers: number;
  /**
   * Watch responses by the time from apply to socket (WATCH_LATENCY_BOUNDS_MS). The last number counts those beyond all
   * bounds.
   */
  readonly delays: readonly number[];
  readonly replicas: readonly ReplicaReport[];
  readonly repairs: readonly RepairEvent[];
  readonly blockedRepairs: readonly BlockedRepair[];
}

/** An automatic repair that the member has made. */
export interface RepairEvent {
  /** Milliseconds since 1970. */
  readonly atMs: number;
  readonly action: string;
  readonly what: string;
  readonly reason: string;
}

/** An automatic repair that is needed and cannot proceed. */
export interface BlockedRepair {
  readonly repair: string;
  readonly reason: string;
}

/** A replica that follows the member. */
export interface ReplicaReport {
  /** What the replica reports about itself, as JSON. */
  readonly description: string;
  /** It has been notified of everything up to here. */
  readonly revision: number;
}

/** The fields of the generated class. */
export function reportFields(report: MemberReport): object {
  return {
    ...report,
    at_ms: report.atMs,
    applied_index: report.appliedIndex,
    size_bytes: report.sizeBytes,
    size_in_use_bytes: report.sizeInUseBytes,
    quota_bytes: report.quotaBytes,
    memory_usage: report.memoryUsage,
    slow_watchers: report.slowWatchers,
    delays_plus_one: report.delays.map((count) => count + 1),
    repairs: report.repairs.map((event) => ({ ...event, at_ms: event.atMs })),
    blocked_repairs: report.blockedRepairs,
  };
}

export function reportOf(report: pb.MemberReport.$Properties): MemberReport {
  return {
    version: report.version ?? '',
    release: report.release ?? '',
    atMs: numberOf(report.at_ms),
    revision: numberOf(report.revision),
    appliedIndex: numberOf(report.applied_index),
    sizeBytes: numberOf(report.size_bytes),
    sizeInUseBytes: numberOf(report.size_in_use_bytes),
    quotaBytes: numberOf(report.quota_bytes),
    memoryUsage: report.memory_usage ?? undefined,
    keys: numberOf(report.keys),
    puts: numberOf(report.puts),
    deletes: numberOf(report.deletes),
    ranges: numberOf(report.ranges),
    events: numberOf(report.events),
    watchers: numberOf(report.watchers),
    slowWatchers: numberOf(report.slow_watchers),
    delays: (report.delays_plus_one ?? []).map((count) => numberOf(count) - 1),
    replicas: (report.replicas ?? []).map(({ description, revision }) => ({
      description: description ?? '',
      revision: numberOf(revision),
    })),
    repairs: (report.repairs ?? []).map(({ at_ms: atMs, action, what, reason }) => ({
      atMs: numberOf(atMs),
      action: action ?? '',
      what: what ?? '',
      reason: reason ?? '',
    })),
    blockedRepairs: (report.blocked_repairs ?? []).map(({ repair, reason }) => ({
      repair: repair ?? '',
      reason: reason ?? '',
    })),
  };
}
