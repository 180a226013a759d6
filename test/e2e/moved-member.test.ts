/** A member that is started with other peer URLs, without a word to the cluster, is found by the others and serves. */

import { expect, test } from 'vitest';
import { commandOf } from '../../cluster/process/index.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram } from '../support/run-program.ts';
import { rolesIn, startCluster } from '../support/test-cluster.ts';

test('a member with a new address serves, and names the command that updates the membership', async () => {
  await using cluster = await startCluster();
  const [, { name, dataDir, joining }] = await rolesIn(cluster);
  await cluster.kill(name);
  const port = takePorts(2);
  const [peers, clients] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${port + 1}`];
  const flags = [
    `--name=${name}`,
    `--data-dir=${dataDir}`,
    `--listen-peer-urls=${peers}`,
    `--initial-advertise-peer-urls=${peers}`,
    `--listen-client-urls=${clients}`,
    `--advertise-client-urls=${clients}`,
    `--initial-cluster=${joining.initialCluster.replace(new RegExp(`${name}=[^,]*`), `${name}=${peers}`)}`,
    '--log-outputs=stdout',
  ];
  const [program, ...first] = commandOf(undefined);
  const serves = (log: string): boolean => log.includes('ready to serve client requests');
  const { stdout } = await runProgram(program, [...first, ...flags], { until: serves });
  expect(stdout).toMatch(new RegExp(`member update [0-9a-f]+ --peer-urls=${peers}`));
});
