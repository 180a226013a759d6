/**
 * One watcher whose client has stopped reading, among a hundred that read, while puts continue at a steady rate (open
 * loop): the others must not notice, and the server must not keep all that the one has not taken.
 *
 *     none stuck | one on its own connection | one on a shared connection | shared | own | none | none | …
 *
 * A p99 of some hundred puts is made by four of them: by whatever the disk or the collector of garbage did just then.
 * So the three kinds of run take turns, in changing order, and each kind's latencies are put together. In the first
 * turn, memory is measured right before and after each run; what has grown in the run without, the history of the
 * store, is subtracted.
 */

import { type LatencyCounts, LatencyHistogram } from './latency-histogram.ts';
import { runLoad } from './load-child.ts';
import type { WatchJob } from './load-job.ts';
import { aside, less, type Measured, plain } from './sample.ts';
import type { BenchServer } from './server-process.ts';
import type { Stage, Work } from './work.ts';

/** Far below what either server can do: a busy server is late for other reasons. */
const PUTS_PER_SECOND = 100;
/** Large, so that what is kept for the one that does not read would show. */
const VALUE_BYTES = 12_000;

const WARM_UP_MS = 1000;
const MEASURE_MS = 3000;
const TURNS = 2;

const KINDS = ['none', 'alone', 'shared'] as const;
type Kind = (typeof KINDS)[number];

export const slowWatcher: Work = {
  name: 'slow-watcher',
  title: 'A watcher that has stopped reading',
  run(stage) {
    return stage.withServer(async (server) => {
      // Warms the server up.
      await runLoad(jobOf(stage, server, 'none', WARM_UP_MS));
      const grown = new Map<Kind, number>();
      const latencies = new Map<Kind, LatencyCounts[]>();
      for (const kind of KINDS) {
        const first = await runAndWeigh(stage, server, kind);
        grown.set(kind, first.grownBytes);
        latencies.set(kind, [first.latencies]);
      }
      for (let turn = 1; turn < (stage.isQuick ? 1 : TURNS); turn++) {
        for (const kind of turn % 2 === 0 ? KINDS : KINDS.toReversed()) {
          const result = await runLoad(jobOf(stage, server, kind, MEASURE_MS));
          latencies.get(kind)?.push(result.latencies);
        }
      }
      const p99Ms = (kind: Kind): number => LatencyHistogram.of(...(latencies.get(kind) ?? [])).quantileMs(0.99);
      const rowsOf = (kind: Kind, name: string): Measured[] => [
        less(`latency p99 of the others, ${name}`, 'ms', p99Ms(kind), 1.5),
        aside(plain(`memory kept for it, ${name}`, 'MB', ((grown.get(kind) ?? 0) - (grown.get('none') ?? 0)) / 1e6)),
      ];
      return [
        less('latency p99 of 100 watchers, none stuck', 'ms', p99Ms('none'), 1.5),
        ...rowsOf('alone', 'one stuck, alone on its connection'),
        ...rowsOf('shared', 'one stuck, on a shared connection'),
      ];
    });
  },
};

function jobOf(stage: Stage, server: BenchServer, stuck: Kind, measureMs: number): WatchJob {
  return {
    kind: 'watch',
    port: server.port,
    pid: server.pid,
    watchers: { connections: 10, streams: 100, watchersPerStream: 1, keys: ['slow'], valueBytes: VALUE_BYTES },
    pace: { putsPerSecond: PUTS_PER_SECOND },
    warmMs: stage.isQuick ? 50 : 1000,
    measureMs: stage.isQuick ? 150 : measureMs,
    stuck,
  };
}

/** One run, and by how much the server's memory grew in it, the stuck watcher still there. */
async function runAndWeigh(
  stage: Stage,
  server: BenchServer,
  kind: Kind,
): Promise<{ readonly latencies: LatencyCounts; readonly grownBytes: number }> {
  const before = await server.settledMemoryBytes();
  let after = before;
  const { latencies } = await runLoad(jobOf(stage, server, kind, MEASURE_MS), {
    drained: async () => {
      after = await server.settledMemoryBytes();
    },
  });
  return { latencies, grownBytes: after - before };
}
