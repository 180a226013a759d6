/** npm run kubernetes: see docs/testing.md. Ends with 1 if something is wrong. */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { LocalCluster } from '../../cluster/local/index.ts';
import { commandOf, minutesOf, parsedOrUsage } from '../../cluster/process/index.ts';
import { hasEtcd } from '../support/servers.ts';
import { ApiServer } from './api-server.ts';
import { kubeApiserver } from './build.ts';
import { exchanges } from './exchanges.ts';
import { trouble } from './trouble.ts';

const FIRST_PORT = 24_950;
const API_PORT = 24_990;

const { minutes, command } = parsedOrUsage(() => {
  const options = { minutes: { type: 'string', default: '1' }, server: { type: 'string' } } as const;
  const { values } = parseArgs({ options });
  return { minutes: minutesOf(values.minutes), command: commandOf(values.server) };
}, 'npm run kubernetes -- [--minutes 1] [--server etcd]\n');

/** A kube-apiserver on three members that run this command, for as long as the work takes. */
async function on<T>(
  command: readonly [string, ...string[]],
  work: (server: ApiServer, cluster: LocalCluster) => Promise<T>,
): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), 'watchraft-kubernetes-'));
  const cluster = await LocalCluster.start({ command, directory, size: 3, firstPort: FIRST_PORT });
  try {
    await cluster.untilReady();
    const server = await ApiServer.start(program, join(directory, 'kubernetes'), API_PORT, cluster.endpoints);
    const result = await work(server, cluster);
    await server.stop();
    await rm(directory, { recursive: true, force: true });
    return result;
  } finally {
    await cluster.down();
  }
}

const program = kubeApiserver();
const problems: string[] = [];
const said = await on(command, async (server, cluster) => {
  const responses = await exchanges(server);
  const outcome = await trouble(server, cluster, minutes * 60_000);
  console.log(`${outcome.counted} counted, ${outcome.events} events heard, while members were killed`);
  problems.push(...outcome.problems);
  return responses;
});
if (hasEtcd()) {
  const expected = await on(['etcd'], exchanges);
  for (const [i, line] of expected.entries()) {
    if (line !== said[i]) problems.push(`on etcd: ${line}\n  here:   ${said[i]}`);
  }
  console.log(`${expected.length} responses compared with those on etcd`);
}
for (const problem of problems) console.error(problem);
console.log(problems.length === 0 ? 'nothing wrong' : `${problems.length} wrong`);
process.exit(problems.length === 0 ? 0 : 1);
