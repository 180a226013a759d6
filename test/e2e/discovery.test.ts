/** Members that find each other in another cluster. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram } from '../support/run-program.ts';
import { running, watchraft } from '../support/servers.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';

const REGISTRY_PORT = takePorts();
const FIRST_PORT = takePorts();
const ENTRY = resolve(import.meta.dirname, '../../dist/cli/main.js');

const ROOT = { name: 'root', password: 'the-password-of-root' };

const directory = await makeTemporaryDirectory();
afterAll(() => removeDirectory(directory));

function flagsOf(name: string, clientPort: number): string[] {
  const [client, peer] = [`http://127.0.0.1:${clientPort}`, `http://127.0.0.1:${clientPort + 1}`];
  return [
    ENTRY,
    `--name=${name}`,
    `--data-dir=${join(directory, name)}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    '--discovery-token=a-token',
    `--discovery-endpoints=http://127.0.0.1:${REGISTRY_PORT}`,
    `--discovery-user=${ROOT.name}:${ROOT.password}`,
  ];
}

test('members wait for each other, form one cluster, and reject more members than its size', async () => {
  await using registry = await running(watchraft, REGISTRY_PORT);
  await using client = connect({ endpoints: [`127.0.0.1:${REGISTRY_PORT}`], credentials: ROOT });
  await client.auth.userAdd(ROOT.name, ROOT.password);
  await client.auth.userGrantRole(ROOT.name, 'root');
  await client.auth.enable();
  const early = await runProgram(process.execPath, flagsOf('early', FIRST_PORT + 6));
  expect(early.code).toBe(1);
  expect(early.stderr).toContain('the registry has no key /_etcd/registry/a-token/_config/size');

  await client.put('/_etcd/registry/a-token/_config/size', '2');
  const members = ['a', 'b'].map((name, at) =>
    spawn(process.execPath, flagsOf(name, FIRST_PORT + 2 * at), { stdio: 'ignore' }),
  );
  try {
    await using found = connect({ endpoints: [`127.0.0.1:${FIRST_PORT}`] });
    const names = async (): Promise<readonly string[]> =>
      (await found.memberList()).members.map(({ name }) => name).sort();
    await expect.poll(names).toEqual(['a', 'b']);

    const late = await runProgram(process.execPath, flagsOf('late', FIRST_PORT + 4));
    expect(late.code).toBe(1);
    expect(late.stderr).toContain('has its 2 members already, and this one is none of them');
  } finally {
    for (const member of members) if (member.kill('SIGKILL')) await once(member, 'exit');
    await registry.server.kill('SIGKILL');
  }
});
