/**
 * Three members with little to do, as most are most of the time: one client's first thousand puts to a new cluster, the
 * next four thousand, as many again, then no call at all, then some puts a second. Nothing else runs before, so the
 * servers' code is as cold as after any start.
 *
 * Single puts depend most on what else the host does. So both clusters run at once, and take short turns.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchCluster } from './bench-cluster.ts';
import { runLoad } from './load-child.ts';
import { putOnce } from './put-run.ts';
import { aside, less, type Measured, more } from './sample.ts';
import { type Stage, variants, type Work } from './work.ts';

const FIRST = [
  { name: 'the first 1,000 puts after the start', requests: 1000, goal: 1 },
  { name: 'the next 4,000 puts', requests: 4000, goal: undefined },
  { name: 'warm: the 4,000 after these', requests: 4000, goal: 1.3 },
] as const;
const ONE_CLIENT = { connections: 1, inFlightPerConnection: 1, isTimed: false };
const PUTS_PER_TURN = 250;

const SETTLE_MS = 2000;
/** The table has their median. One of them may have the collection with which V8 gives memory back after the puts. */
const IDLE_TIMES = 5;
const IDLE_MS = 4000;

/** The last one is the issue of most watchers: how soon does a follower notify them? */
const PUTS_PER_SECOND = [10, 50, 100] as const;
const PACED_MS = 3000;
const WATCHERS = 100;
const VALUE_BYTES = 256;

export const lightLoad: Work = {
  name: 'light-load',
  title: 'Three members with little to do',
  run(stage) {
    return stage.withCluster(async (members) => {
      const measured: Measured[] = [];
      for (const step of FIRST) measured.push(...(await singlePuts(stage, members, step)));
      await sleep(stage.isQuick ? 0 : SETTLE_MS);
      for (let time = 0; time < (stage.isQuick ? 1 : IDLE_TIMES); time++) measured.push(await idle(stage, members));
      for (const putsPerSecond of variants(stage, PUTS_PER_SECOND))
        measured.push(...(await paced(stage, members, putsPerSecond)));
      return measured;
    });
  },
};

async function singlePuts(stage: Stage, members: BenchCluster, step: (typeof FIRST)[number]): Promise<Measured[]> {
  const name = `three members, 1 client, ${step.name}`;
  const target = { port: (await members.leader()).port, server: members };
  const [turns, requests] = stage.isQuick ? [2, 50] : [step.requests / PUTS_PER_TURN, PUTS_PER_TURN];
  let secondsPerPut = 0;
  let usPerPut = 0;
  for (let turn = 0; turn < turns; turn++) {
    await stage.pass();
    const made = await putOnce(stage, target, { ...ONE_CLIENT, name }, { requests });
    secondsPerPut += 1 / made.perSecond / turns;
    usPerPut += made.usPerPut / turns;
  }
  return [
    more(name, '1/s', 1 / secondsPerPut, step.goal),
    aside(less(`${name}, servers' CPU time for each`, 'us', usPerPut)),
  ];
}

async function idle(stage: Stage, members: BenchCluster): Promise<Measured> {
  await stage.pass();
  const before = members.cpuMs;
  const ms = stage.isQuick ? 200 : IDLE_MS;
  await sleep(ms);
  const share = (members.cpuMs - before) / members.members.length / ms;
  return less('three members, idle, CPU time of each', '%', share * 100, 1);
}

/** Events are awaited on a follower while the puts go through the leader. */
async function paced(stage: Stage, members: BenchCluster, putsPerSecond: number): Promise<Measured[]> {
  await stage.pass();
  const leader = await members.leader();
  const [follower = leader] = members.others(leader);
  const { latencyP50Ms, latencyP99Ms } = await runLoad({
    kind: 'watch',
    port: follower.port,
    putPort: leader.port,
    pid: follower.pid,
    watchers: {
      connections: 10,
      streams: WATCHERS,
      watchersPerStream: 1,
      keys: Array.from({ length: WATCHERS }, (_, i) => `calm/${i}`),
      valueBytes: VALUE_BYTES,
    },
    pace: { putsPerSecond },
    warmMs: stage.isQuick ? 100 : 1000,
    measureMs: stage.isQuick ? 300 : PACED_MS,
    stuck: 'none',
  });
  const name = `from a put through the leader to a watcher on a follower, ${putsPerSecond} puts/s`;
  return [less(`latency p50 ${name}`, 'ms', latencyP50Ms, 1.2), less(`latency p99 ${name}`, 'ms', latencyP99Ms, 1.2)];
}
