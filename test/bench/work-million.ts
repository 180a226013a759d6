/**
 * A million watchers on one member: ten thousand streams with a hundred each. Every second a key is put that all, one
 * in a hundred or none of them watch. Only this project's node runs. No watcher may lose an event, get one twice, or
 * get them out of order. This work is not part of the usual table; select it with --only.
 */

import { eventLoopPause } from './event-loop-pause.ts';
import { runLoad } from './load-child.ts';
import { KINDS, type MillionPlan, type MillionResult } from './million-load.ts';
import { type Measured, plain } from './sample.ts';
import type { Work } from './work.ts';

const FULL: MillionPlan = {
  connections: 100,
  streamsPerConnection: 100,
  watchersPerStream: 100,
  oneInSome: 100,
  valueBytes: 300,
  puts: 60,
  everyMs: 1000,
  openWithinMs: 120_000,
};

const QUICK: MillionPlan = { ...FULL, connections: 5, streamsPerConnection: 4, puts: 6, everyMs: 20 };

export const million: Work = {
  name: 'million',
  title: 'A million watchers',
  roundsMax: 1,
  onlySide: 'ours',
  run(stage) {
    return stage.withServer(async (server) => {
      const plan = stage.isQuick ? QUICK : FULL;
      const watchers = plan.connections * plan.streamsPerConnection * plan.watchersPerStream;
      const startedAt = performance.now();
      const cpuBefore = server.cpuMs;
      const measured: Measured[] = [];
      const row = (measure: string, unit: string, value: number): void => {
        measured.push(plain(`a million watchers: ${measure}`, unit, value));
      };
      let metrics = '';
      const result = await runLoad(
        { kind: 'million', port: server.port, pid: server.pid, plan },
        {
          open: async () => {
            row('until all are there', 's', (performance.now() - startedAt) / 1000);
            row("server's CPU time for each to be there", 'us', (1000 * (server.cpuMs - cpuBefore)) / watchers);
            measured.push(...(await eventLoopPause(server, 'a million watchers come')));
            metrics = await server.metrics();
          },
          drained: async () => {
            measured.push(...(await eventLoopPause(server, 'a million watchers, a put a second', metrics)));
            const memory = await server.settledMemoryBytes();
            row('memory at the end, after a garbage collection', 'MB', memory / 1e6);
          },
        },
      );
      return [...measured, ...rowsOf(result)];
    });
  },
};

function rowsOf(result: MillionResult): Measured[] {
  const { kinds, events, serverMs, clientMs, elapsedMs, serverBytesMost, clientBytes } = result;
  const row = (measure: string, unit: string, value: number): Measured =>
    plain(`a million watchers: ${measure}`, unit, value);
  return [
    row('peak memory', 'MB', serverBytesMost / 1e6),
    row('events received, none lost, doubled or out of order', '', events),
    ...KINDS.flatMap((kind, i) => {
      const { acknowledgedP50Ms = 0, latencyP50Ms = 0, latencyP99Ms = 0, latencyMostMs = 0 } = kinds[i] ?? {};
      const put = `a put that ${kind} watch`;
      const acknowledged = row(`${put}: acknowledged, p50`, 'ms', acknowledgedP50Ms);
      if (kind === 'none') return [acknowledged];
      return [
        acknowledged,
        row(`${put}: latency p50`, 'ms', latencyP50Ms),
        row(`${put}: latency p99`, 'ms', latencyP99Ms),
        row(`${put}: longest latency`, 'ms', latencyMostMs),
      ];
    }),
    row("server's CPU time for each event", 'us', (1000 * serverMs) / events),
    row("load process's CPU time for each event", 'us', (1000 * clientMs) / events),
    row('server busy, with a put a second', 'of a core', serverMs / elapsedMs),
    row('memory of the load process', 'MB', clientBytes / 1e6),
  ];
}
