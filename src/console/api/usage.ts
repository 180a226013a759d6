/** What fills the store, and which clients load this member. */

import { useMemo } from 'preact/hooks';
import type { Key } from '../text/bytes.ts';
import { call } from './call.ts';
import { type Polled, usePoll } from './poll.ts';

export interface Usage {
  /** A prefix, or a key. */
  readonly name: Key;
  readonly keys: number;
  readonly liveBytes: number;
  readonly historyBytes: number;
  readonly revisions: number;
  /** Written since the report before. */
  readonly recentBytes: number;
}

export interface UsageReport {
  readonly revision: number;
  readonly total: Usage;
  readonly prefixCount: number;
  readonly prefixes: readonly Usage[];
  readonly growing: readonly Usage[];
  readonly largestKeys: readonly Usage[];
  readonly mostChangedKeys: readonly Usage[];
  /** The prefixes of a replica that lacks others. */
  readonly copied?: readonly Key[];
  /** The time since the report before. */
  readonly seconds: number;
}

export interface ClientName {
  readonly user: string;
  readonly address: string;
  readonly agent: string;
}

export interface ClientUsage extends ClientName {
  readonly requestsByMethod: Readonly<Record<string, number>>;
  readonly requestsPerSecond: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly errors: number;
  readonly latencyMeanMs: number;
  readonly latencyMaxMs: number;
  readonly watches: number;
  readonly leases: number;
  readonly prefix: Key;
}

export interface ExpensiveRequest extends ClientName {
  readonly method: string;
  readonly key: Key;
  readonly rangeEnd: Key;
  readonly latencyMs: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly time: number;
}

export interface ClientsReport {
  readonly total: number;
  readonly clients: readonly ClientUsage[];
  readonly expensive: readonly ExpensiveRequest[];
}

export const totalBytes = ({ liveBytes, historyBytes }: Usage): number => liveBytes + historyBytes;

/** A report walks all keys of its prefix. So the next one waits this many times as long as it took. */
const REST_FACTOR = 4;

/** The usage of a prefix and of the level below it. */
export function useUsage(prefix: Key, limit: number, periodMs: number): Polled<UsageReport> {
  const load = useMemo(() => {
    let last: { readonly revision: number; readonly begunAt: number; readonly restsUntil: number } | undefined;
    return async (signal: AbortSignal): Promise<UsageReport> => {
      const restMs = (last?.restsUntil ?? 0) - performance.now();
      if (restMs > 0) await new Promise((resolve) => setTimeout(resolve, restMs));
      const begunAt = performance.now();
      const report = await call<Omit<UsageReport, 'seconds'>>(
        'usage',
        { prefix, limit, since: last?.revision },
        signal,
      );
      const seconds = (begunAt - (last?.begunAt ?? 0)) / 1000;
      const now = performance.now();
      last = { revision: report.revision, begunAt, restsUntil: now + REST_FACTOR * (now - begunAt) };
      return { ...report, seconds };
    };
  }, [prefix, limit]);
  const { data, error } = usePoll(periodMs, load, [load]).value;
  return { data: data?.total.name === prefix ? data : undefined, error };
}
