/** `watchraft replica` responds to flags that do not fit with one line that names the cause. */

import { expect, test, vi } from 'vitest';
import { replicaCommand } from '../../src/cli/replica-command.ts';
import { readReplicaFlags } from '../../src/config/replica-config.ts';

const RUNTIME = { node: 'v20.20.2', platform: 'linux', architecture: 'x64', version: '0.1.0', commit: undefined };
const UPSTREAM = '--upstream=http://etcd-1:2379';

async function rejection(...argv: string[]): Promise<string> {
  let said = '';
  const code = await replicaCommand(argv, RUNTIME, {
    environment: {},
    readFile: (path) => {
      throw new Error(`ENOENT: no such file or directory, open '${path}'`);
    },
    out: () => undefined,
    err: (text) => {
      said += text;
    },
  });
  expect(code).toBe(2);
  expect(said).toMatch(/^Error: .*\. See 'watchraft replica --help'\.\n$/);
  return said.slice('Error: '.length, said.lastIndexOf('. See '));
}

test.each([
  [[], '--upstream is wanted: the URLs of the cluster to be in front of'],
  [['--upstream', ' , '], '--upstream is wanted: the URLs of the cluster to be in front of'],
  [['--upstream=127.0.0.1'], '--upstream: URL address does not have the form "host:port": http://127.0.0.1'],
  [[UPSTREAM, '--prefix'], 'flag needs an argument: --prefix'],
  [[UPSTREAM, '--upstream-usr=bob'], 'flag provided but not defined: -upstream-usr'],
  [[UPSTREAM, '--upstream-user=bob'], '--upstream-user: a password is wanted, behind a colon or in'],
  [[UPSTREAM, '--upstream-user=bob', '--upstream-password-file=/none'], '--upstream-password-file: ENOENT'],
  [
    [UPSTREAM, '--upstream-cert-file=cert.pem'],
    '--upstream-cert-file is of no use: no URL in --upstream begins with https://',
  ],
  [
    ['--upstream=http://127.0.0.1:2379', '--listen-client-urls=http://127.0.0.1:2379'],
    '--upstream: http://127.0.0.1:2379 is where the replica itself listens',
  ],
])('%j is rejected', async (argv, reason) => {
  expect(await rejection(...argv)).toContain(reason);
});

test('flags with one dash may stand in any order', () => {
  const argv = ['-data-dir', 'd', '-upstream', 'etcd-1:2379', '-log-level=warn', '-prefix', '-prefixed'];
  const { endpoints, prefixes, rest } = readReplicaFlags(argv, {}, () => '');
  expect([endpoints, prefixes]).toEqual([['http://etcd-1:2379'], ['-prefixed']]);
  expect(rest.slice(-3)).toEqual(['-data-dir', 'd', '-log-level=warn']);
});

test('variables may have quotes and Windows line ends, as those of a member may', () => {
  const environment = {
    WATCHRAFT_UPSTREAM: '"https://etcd-1:2379"\r',
    WATCHRAFT_UPSTREAM_TRUSTED_CA_FILE: "'ca.pem'\r",
    WATCHRAFT_UPSTREAM_USER: 'bob\r',
    WATCHRAFT_UPSTREAM_PASSWORD_FILE: 'password\r',
    WATCHRAFT_COPY_HISTORY: 'true\r',
  };
  const read = vi.fn(() => 'secret');
  expect(readReplicaFlags([], environment, read)).toMatchObject({
    endpoints: ['https://etcd-1:2379'],
    files: { trustedCas: { path: 'ca.pem' } },
    credentials: { name: 'bob' },
    copiesHistory: true,
  });
  expect(read).toHaveBeenCalledWith('password');
  // A prefix and a password are taken as they are.
  expect(readReplicaFlags([UPSTREAM, '--prefix="a" ', '--upstream-user=bob:x '], {}, read)).toMatchObject({
    prefixes: ['"a" '],
    credentials: { password: 'x ' },
  });
});

test('--copy-history is a switch, and takes no value from the next word', () => {
  const read = (flags: readonly string[], environment = {}): boolean =>
    readReplicaFlags([...flags, '--upstream', 'a:1'], environment, () => '').copiesHistory;
  expect([read([]), read(['--copy-history']), read(['--copy-history=false'])]).toEqual([false, true, false]);
  expect(read([], { WATCHRAFT_COPY_HISTORY: 'Yes' })).toBe(true);
  expect(() => read(['--copy-history=all'])).toThrow(/--copy-history: .*true or false/);
});
