/** deploy/health.mjs finds the member that runs here, however it is configured. */

import { type ChildProcess, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, afterEach, expect, test } from 'vitest';
import { takePorts } from '../support/ports.ts';
import { runProgram, type Said } from '../support/run-program.ts';
import { running, watchraft } from '../support/servers.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { authority, CertificateFiles, HOSTS } from '../support/tls-world.ts';
import { TOP } from './project.ts';

const PORT = takePorts();
const directory = await makeTemporaryDirectory();
let member: ChildProcess | undefined;

afterEach(end);
afterAll(() => removeDirectory(directory));

function start(argv: readonly string[], env: Readonly<Record<string, string>> = {}): void {
  member = spawn(process.execPath, [resolve(TOP, 'dist/cli/main.js'), ...argv], {
    cwd: directory,
    env: { ...process.env, ...env },
    stdio: 'ignore',
  });
}

/** The next member wants its port. */
async function end(): Promise<void> {
  if (member?.kill('SIGKILL') === true) await once(member, 'exit');
}

const health = (...words: string[]): Promise<Said> =>
  runProgram(process.execPath, [resolve(TOP, 'deploy/health.mjs'), '--pid', String(member?.pid), ...words]);

test('a member with TLS that requests certificates, on another port, by variables', async () => {
  const files = new CertificateFiles(join(directory, 'tls'));
  const { cert, key } = await files.issue({ commonName: 'n1', hosts: HOSTS });
  // The member takes DER, which Node's own options do not.
  writeFileSync(cert.path, new X509Certificate(readFileSync(cert.path)).raw);
  const url = `https://127.0.0.1:${PORT}`;
  start(['--data-dir=a', `--listen-peer-urls=http://127.0.0.1:${PORT + 1}`], {
    ETCD_LISTEN_CLIENT_URLS: url,
    ETCD_ADVERTISE_CLIENT_URLS: url,
    ETCD_CERT_FILE: cert.path,
    ETCD_KEY_FILE: key.path,
    ETCD_TRUSTED_CA_FILE: files.write('ca', (await authority()).cert).path,
    ETCD_CLIENT_CERT_AUTH: 'true',
  });
  expect(await health('--wait', '100')).toMatchObject({ code: 0, stdout: 'ready\n' });
});

test('a member with a configuration file, a list of hosts and a separate HTTP port, and one that has stopped', async () => {
  writeFileSync(
    join(directory, 'c.yml'),
    [
      'data-dir: b',
      'host-whitelist: etcd.example.org',
      `listen-client-urls: http://127.0.0.1:${PORT}`,
      `advertise-client-urls: http://127.0.0.1:${PORT}`,
      `listen-client-http-urls: http://0.0.0.0:${PORT + 2}`,
      `listen-peer-urls: http://127.0.0.1:${PORT + 1}`,
    ].join('\n'),
  );
  start(['--config-file', 'c.yml']);
  expect(await health('--wait', '100')).toMatchObject({ code: 0, stdout: 'ready\n' });
  await end();
  const gone = await health(`http://127.0.0.1:${PORT + 2}`);
  expect(gone).toMatchObject({ code: 1, stdout: expect.stringContaining('ECONNREFUSED') });
});

test('a replica', async () => {
  await using upstream = await running(watchraft, PORT + 4);
  const url = `http://127.0.0.1:${PORT}`;
  start(['replica', '--upstream', `http://${upstream.server.endpoint}`, '--data-dir=c', '--listen-client-urls', url]);
  expect(await health('--wait', '100')).toMatchObject({ code: 0, stdout: 'ready\n' });
});

test('a program that only names watchraft, as `journalctl -u watchraft -f` does, is not taken for the member', async () => {
  member = spawn('sh', ['-c', 'read line', 'watchraft', '-f']);
  const url = `http://127.0.0.1:${PORT}`;
  const variables = [`ETCD_LISTEN_CLIENT_URLS=${url}`, `ETCD_ADVERTISE_CLIENT_URLS=${url}`];
  const line = [process.execPath, resolve(TOP, 'deploy/health.mjs'), '--pid', String(member.pid)];
  expect((await runProgram('env', [...variables, ...line])).stdout).toContain(`ECONNREFUSED 127.0.0.1:${PORT}`);
});
