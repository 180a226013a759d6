/**
 * Events to many: a thousand watchers of one key, as a thousand streams, as ten on each of a hundred streams, as a
 * hundred on each of ten; values of 300 bytes; the next put when the last is acknowledged, then eight puts in flight. A
 * put of these is a thousand events. With 64 in flight, puts come faster than a server can send their events. After
 * each run all watchers must have received all events.
 *
 * The last two works are no race but an everyday load (open loop): what latency has an event when the server is not
 * busy?
 */

import { eventLoopPause } from './event-loop-pause.ts';
import { runLoad } from './load-child.ts';
import type { WatchResult } from './load-job.ts';
import type { Pace } from './put-load.ts';
import { aside, less, type Measured, more, plain } from './sample.ts';
import type { BenchServer } from './server-process.ts';
import { type Stage, variants, type Work } from './work.ts';

const WATCHERS = 1000;
const CONNECTIONS = 10;
const VALUE_BYTES = 300;

/** Streams, and puts in flight. */
const LOADS = [
  [1000, 1],
  [1000, 8],
  [1000, 64],
  [100, 1],
  [100, 8],
  [10, 1],
  [10, 8],
] as const;
/** The wanted rates as multiples of etcd's, by streams and puts in flight. */
const GOALS: Readonly<Record<string, number>> = { '1000/1': 10, '1000/8': 15, '10/1': 8, '10/8': 8 };

export const fanout: Work = {
  name: 'fanout',
  title: 'Events to a thousand watchers',
  run(stage) {
    return stage.withServer(async (server) => {
      const measured: Measured[] = [];
      for (const [streams, putsInFlight] of variants(stage, LOADS)) {
        const name = `1000 watchers on ${streams} streams, ${putsInFlight} ${putsInFlight === 1 ? 'put' : 'puts'} in flight`;
        const result = await watch(stage, server, streams, ['fanout'], { putsInFlight });
        measured.push(
          more(`events, ${name}`, '1/s', result.eventsPerSecond, GOALS[`${streams}/${putsInFlight}`]),
          aside(less(`latency p50, ${name}`, 'ms', result.latencyP50Ms)),
          less(`latency p99, ${name}`, 'ms', result.latencyP99Ms),
          aside(less(`server's CPU time for each event, ${name}`, 'us', result.serverUsPerEvent)),
          aside(plain(`client busy, ${name}`, 'of a core', result.clientBusy)),
        );
      }
      return [...measured, ...(await eventLoopPause(server, 'fanout'))];
    });
  },
};

interface Everyday {
  readonly name: string;
  readonly keys: number;
  readonly putsPerSecond: number;
  /** The wanted p99, as a fraction of etcd's. */
  readonly goal?: number;
}

const EVERYDAY: readonly Everyday[] = [
  { name: '1000 puts/s, a watcher each', keys: WATCHERS, putsPerSecond: 1000, goal: 2 },
  { name: '20 puts/s, 1000 watchers each', keys: 1, putsPerSecond: 20 },
];

export const latency: Work = {
  name: 'latency',
  title: 'Latency of events, everyday load',
  run(stage) {
    return stage.withServer(async (server) => {
      const measured: Measured[] = [];
      for (const { name, keys, putsPerSecond, goal } of EVERYDAY) {
        const watched = Array.from({ length: keys }, (_, i) => `latency/${i}`);
        const result = await watch(stage, server, WATCHERS, watched, { putsPerSecond });
        measured.push(
          less(`latency p50, ${name}`, 'ms', result.latencyP50Ms),
          less(`latency p99, ${name}`, 'ms', result.latencyP99Ms, goal),
        );
      }
      return [...measured, ...(await eventLoopPause(server, 'everyday latency'))];
    });
  },
};

function watch(
  stage: Stage,
  server: BenchServer,
  streams: number,
  keys: readonly string[],
  pace: Pace,
): Promise<WatchResult> {
  return runLoad({
    kind: 'watch',
    port: server.port,
    pid: server.pid,
    watchers: {
      connections: CONNECTIONS,
      streams,
      watchersPerStream: WATCHERS / streams,
      keys,
      valueBytes: VALUE_BYTES,
    },
    pace,
    warmMs: stage.isQuick ? 50 : 1000,
    measureMs: stage.isQuick ? 150 : 2500,
    stuck: 'none',
  });
}
