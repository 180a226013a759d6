/**
 * Controllers and writers at work on a kube-apiserver while the members below it are killed and started again, one at a
 * time. Each writer counts in an object of its own and in one that all share, as Kubernetes' clients do: read, change,
 * write if nobody else has.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { LocalCluster } from '../../cluster/local/index.ts';
import type { ApiServer } from './api-server.ts';
import { Reflector, revisionOf } from './reflector.ts';

const MAPS = '/api/v1/namespaces/trouble/configmaps';
const REFLECTORS = 5;
const WRITERS = 4;
const DOWN_MS = 3000;
const UP_MS = 3000;
const CAUGHT_UP_WITHIN_MS = 60_000;

export interface Outcome {
  readonly counted: number;
  readonly events: number;
  readonly problems: readonly string[];
}

export async function trouble(server: ApiServer, cluster: LocalCluster, milliseconds: number): Promise<Outcome> {
  await server.call('POST', '/api/v1/namespaces', { metadata: { name: 'trouble' } });
  await server.call('POST', MAPS, { metadata: { name: 'shared' }, data: { count: '0' } });
  const reflectors = Array.from({ length: REFLECTORS }, () => new Reflector(server, MAPS));
  const reflecting = reflectors.map((reflector) => reflector.run());
  const until = Date.now() + milliseconds;
  const writing = Array.from({ length: WRITERS }, (_, i) => write(server, `writer-${i}`, until));
  while (Date.now() < until) {
    for (const { name } of cluster.members) {
      await cluster.kill(name);
      await sleep(DOWN_MS);
      await cluster.start(name);
      await sleep(UP_MS);
    }
  }
  const tallies = await Promise.all(writing);
  await cluster.untilReady();
  const problems: string[] = [];
  const sure = tallies.reduce((sum, tally) => sum + tally.sure, 0);
  const perhaps = tallies.reduce((sum, tally) => sum + tally.perhaps, 0);
  const { body: shared } = await server.call('GET', `${MAPS}/shared`);
  const counted = Number(shared.data?.['count']);
  if (counted < sure || counted > sure + perhaps) {
    problems.push(`${counted} were counted, where ${sure} were acknowledged and ${perhaps} were of unknown fate`);
  }

  const { body: last } = await server.call('PUT', `${MAPS}/shared`, { ...shared, data: { count: 'done' } });
  const giveUpAt = Date.now() + CAUGHT_UP_WITHIN_MS;
  while (!reflectors.every((reflector) => reflector.hasReached(revisionOf(last)))) {
    if (Date.now() > giveUpAt) throw new Error('a controller has not received the last change');
    await sleep(50);
  }
  const truth = new Reflector(server, MAPS);
  const listing = truth.run();
  while (truth.lists === 0) await sleep(10);
  for (const [i, reflector] of reflectors.entries()) {
    problems.push(...reflector.problems.map((problem) => `controller ${i}: ${problem}`));
    if (!isDeepStrictEqual(reflector.objects, truth.objects)) {
      problems.push(`controller ${i} has kept something else than there is`);
    }
  }
  for (const reflector of [truth, ...reflectors]) reflector.stop();
  await Promise.all([listing, ...reflecting]);
  return { counted, events: reflectors.reduce((sum, { events }) => sum + events, 0), problems };
}

interface Tally {
  readonly sure: number;
  /** Whether these were counted is not known: no response came, or one that says so. */
  readonly perhaps: number;
}

async function write(server: ApiServer, name: string, until: number): Promise<Tally> {
  let [sure, perhaps] = [0, 0];
  for (let i = 0; Date.now() < until; i++) {
    const own = `${name}-${i % 3}`;
    await server.call('POST', MAPS, { metadata: { name: own }, data: { i: String(i) } }).catch(() => undefined);
    const read = await server.call('GET', `${MAPS}/shared`).catch(() => undefined);
    if (read?.status === 200) {
      const count = String(Number(read.body.data?.['count']) + 1);
      const put = await server.call('PUT', `${MAPS}/shared`, { ...read.body, data: { count } }).catch(() => undefined);
      if (put?.status === 200) sure++;
      else if (put?.status !== 409) perhaps++;
    }
    await server.call('DELETE', `${MAPS}/${own}`).catch(() => undefined);
  }
  return { sure, perhaps };
}
