/**
 * An etcd whose watchers are served by a replica, against the same etcd without one, and against the same behind etcd's
 * own grpc-proxy. Each put goes to the etcd and is heard by every watcher.
 *
 *     ours   puts -> etcd -> replica -> 1000 streams
 *     etcd   puts -> etcd -> 1000 streams               (and: puts -> etcd -> grpc-proxy -> 1000 streams)
 */

import { runLoad } from './load-child.ts';
import type { WatchResult } from './load-job.ts';
import type { Pace } from './put-load.ts';
import { less, type Measured, more } from './sample.ts';
import type { BenchServer } from './server-process.ts';
import type { Front, Stage, Work } from './work.ts';

const MANY = 1000;
/** With fewer, the allocator's noise is larger than their memory. */
const HELD_STREAMS = 10_000;
const CONNECTIONS = 10;
const PUTS_PER_SECOND = 200;
/** An etcd alone can notify a thousand streams of so many puts. */
const CALM_PUTS_PER_SECOND = 40;
const VALUE_BYTES = 300;
const KEY = 'replica';
/** How many times better than an etcd alone. */
const EVENTS_GOAL = 5;
const MEMORY_GOAL = 10;

export const replica: Work = {
  name: 'replica',
  title: 'Replicas',
  roundsMax: 2,
  async run(stage) {
    const isOurs = stage.side === 'ours';
    const first = await measure(stage, isOurs ? 'replica' : 'none');
    // Our numbers stand beside those of the proxy as well.
    const second = isOurs ? first : await measure(stage, 'grpc-proxy');
    return [
      ...first,
      ...second.map((one) => ({ ...one, measure: `${one.measure}; etcd's grpc-proxy`, goal: undefined })),
    ];
  },
};

function measure(stage: Stage, front: Front): Promise<Measured[]> {
  return stage.withFront(front, async (server, upstream) => {
    // First of all: new streams would use the memory that a load has left behind.
    const memory = await memoryOfStream(stage, server);
    // A replica runs for days. Its first few thousand events are handled by code that is not compiled yet.
    await watch(stage, server, upstream, 1, { putsInFlight: 8 });
    const one = await watch(stage, server, upstream, 1, { putsPerSecond: PUTS_PER_SECOND });
    const few = await watch(stage, server, upstream, 1, { putsPerSecond: CALM_PUTS_PER_SECOND });
    const lightLoad = await watch(stage, server, upstream, MANY, { putsPerSecond: CALM_PUTS_PER_SECOND });
    const many = await watch(stage, server, upstream, MANY, { putsInFlight: 8 });
    const perPut = ({ serverUsPerEvent }: WatchResult, watchers: number): number => serverUsPerEvent * watchers;
    const calmly = `${CALM_PUTS_PER_SECOND} puts/s`;
    return [
      more(`events, ${MANY} streams`, '1/s', many.eventsPerSecond, EVENTS_GOAL),
      less('memory for each watch stream', 'bytes', memory, MEMORY_GOAL),
      less(`latency p50, one watcher, ${PUTS_PER_SECOND} puts/s`, 'ms', one.latencyP50Ms),
      less(`latency p99, one watcher, ${PUTS_PER_SECOND} puts/s`, 'ms', one.latencyP99Ms),
      less(`latency p50 to the last of ${MANY} streams, ${calmly}`, 'ms', lightLoad.lastP50Ms),
      less(`latency p99 to the last of ${MANY} streams, ${calmly}`, 'ms', lightLoad.lastP99Ms),
      less(`etcd's CPU time for each put, one watcher, ${calmly}`, 'us', perPut(few, 1)),
      less(`etcd's CPU time for each put, ${MANY} streams, ${calmly}`, 'us', perPut(lightLoad, MANY)),
    ];
  });
}

function watch(
  stage: Stage,
  server: BenchServer,
  upstream: BenchServer,
  streams: number,
  pace: Pace,
): Promise<WatchResult> {
  return runLoad({
    kind: 'watch',
    port: server.port,
    putPort: upstream.port,
    pid: upstream.pid,
    watchers: {
      connections: Math.min(streams, CONNECTIONS),
      streams,
      watchersPerStream: 1,
      keys: [KEY],
      valueBytes: VALUE_BYTES,
    },
    pace,
    warmMs: stage.isQuick ? 50 : 1000,
    measureMs: stage.isQuick ? 150 : 3000,
    stuck: 'none',
  });
}

/** By how much it grows when as many again come as are there. */
async function memoryOfStream(stage: Stage, server: BenchServer): Promise<number> {
  const streams = stage.isQuick ? 100 : HELD_STREAMS;
  const watchers = { connections: CONNECTIONS, streams, watchersPerStream: 1, keys: [KEY], valueBytes: VALUE_BYTES };
  let before = 0;
  let after = 0;
  await runLoad(
    { kind: 'hold', port: server.port, watchers },
    {
      open: async () => {
        before = await server.settledMemoryBytes();
      },
      doubled: async () => {
        after = await server.settledMemoryBytes();
      },
    },
  );
  return (after - before) / streams;
}
