/**
 * The cost of the console for a member with a million keys and 100,000 watchers. Each call that pages repeat is made
 * many times in a row. An open page makes two or three of them a second.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { eventLoopPause } from './event-loop-pause.ts';
import { runLoad } from './load-child.ts';
import { less, type Measured } from './sample.ts';
import type { BenchServer } from './server-process.ts';
import type { Work } from './work.ts';

const REQUESTS = [
  ['Cluster', 'cluster', {}],
  ['Watchers', 'watchers', {}],
  ['Keys, a level of 100', 'children', { prefix: 'fill/' }],
  ['Leases', 'leases', {}],
] as const;

const VALUE_BYTES = 100;
const IDLE_MS = 3000;

export const consolePages: Work = {
  name: 'console',
  title: 'Open pages of the console',
  roundsMax: 1,
  onlySide: 'ours',
  run(stage) {
    return stage.withServer(async (server) => {
      const { port } = server;
      const streams = stage.isQuick ? 5 : 500;
      await runLoad({ kind: 'fill', port, keys: stage.isQuick ? 1000 : 1_000_000, valueBytes: VALUE_BYTES });
      const watchers = { connections: 10, streams, watchersPerStream: 100, keys: ['fill/'], valueBytes: 300 };
      const measured: Measured[] = [];
      const doubled = async (): Promise<void> => {
        const times = stage.isQuick ? 10 : 500;
        // The code is compiled first.
        for (const [, name, fields] of REQUESTS) await cpuUsOf(server, name, fields, times);
        const idle = await server.metrics();
        await sleep(stage.isQuick ? 100 : IDLE_MS);
        measured.push(...(await eventLoopPause(server, 'a million keys and 100,000 watchers, no console open', idle)));
        for (const [view, name, fields] of REQUESTS) {
          const before = await server.metrics();
          const us = await cpuUsOf(server, name, fields, times);
          measured.push(less(`console: ${view}, server's CPU time for each request`, 'us', us));
          measured.push(...(await eventLoopPause(server, `console: ${view}`, before)));
        }
      };
      await runLoad({ kind: 'hold', port, watchers }, { doubled });
      return measured;
    });
  },
};

async function cpuUsOf(server: BenchServer, name: string, fields: object, times: number): Promise<number> {
  const before = server.cpuMs;
  for (let i = 0; i < times; i++) {
    const response = await fetch(`http://127.0.0.1:${server.port}/console/api/${name}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(fields),
    });
    if (!response.ok) throw new Error(`${name}: ${response.status} ${await response.text()}`);
    await response.arrayBuffer();
  }
  return (1000 * (server.cpuMs - before)) / times;
}
