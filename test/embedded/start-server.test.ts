/** Servers inside of a program: what they are given, what they leave alone, and what is left of them. */

import { existsSync, readdirSync, readlinkSync } from 'node:fs';
import { mkdir, symlink } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Client, connect, type TransportOptions, textOf } from '../../src/client/index.ts';
import { type RunningServer, type ServerOptions, startServer } from '../../src/embedded/index.ts';
import { HeldPorts, plansOf } from '../../src/embedded/plan.ts';
import { MembershipChanges } from '../../src/node/membership/membership-changes.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram } from '../support/run-program.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';

function clientOf(options: TransportOptions): Client {
  const client = connect(options);
  onTestFinished(() => client.close());
  return client;
}

async function valueOf(server: RunningServer, key: string): Promise<string | undefined> {
  const { kvs } = await clientOf(server).get(key);
  return kvs[0] && textOf(kvs[0].value);
}

test('several servers at a time are independent, and leave nothing behind', async () => {
  const servers = await Promise.all([startServer(), startServer(), startServer()]);
  await Promise.all(servers.map((server, at) => clientOf(server).put('name', String(at))));
  expect(await Promise.all(servers.map((server) => valueOf(server, 'name')))).toEqual(['0', '1', '2']);
  await Promise.all(servers.map((server) => server.close()));
  expect(servers.map(({ dataDir }) => existsSync(dataDir))).toEqual([false, false, false]);
});

const hasProc = (): boolean => existsSync('/proc/self/fd');

test.skipIf(!hasProc())('closed servers do not accumulate descriptors of /proc', async () => {
  for (let i = 0; i < 2; i++) await (await startServer()).close();
  const open = readdirSync('/proc/self/fd').map((name) => `/proc/self/fd/${name}`);
  const schedstats = open.filter((path) => existsSync(path) && readlinkSync(path).endsWith('/schedstat'));
  expect(schedstats.length).toBeLessThanOrEqual(1);
});

test('the process is not changed', async () => {
  vi.stubEnv('ETCD_NAME', 'of-the-environment');
  onTestFinished(() => void vi.unstubAllEnvs());
  const state = (): unknown => [
    process.eventNames().map((name) => [name, process.listenerCount(name)]),
    process.exitCode,
    process.cwd(),
    { ...process.env },
    Object.getOwnPropertyNames(globalThis),
  ];
  const before = state();
  {
    await using server = await startServer();
    expect(state()).toEqual(before);
    expect((await clientOf(server).memberList()).members).toMatchObject([{ name: 'default' }]);
  }
  expect(state()).toEqual(before);
});

test('members that stop together do not transfer leadership', async () => {
  const handOver = vi.spyOn(MembershipChanges.prototype, 'handOver');
  onTestFinished(() => handOver.mockRestore());
  await (await startServer({ members: 3 })).close();
  expect(handOver).not.toHaveBeenCalled();
  // A single one may belong to a cluster that keeps running.
  await (await startServer()).close();
  expect(handOver).toHaveBeenCalled();
});

test('closing several times is harmless', async () => {
  const server = await startServer();
  await Promise.all([server.close(), server.close()]);
  await server.close();
  expect(server.signal.aborted).toBe(false);
});

describe('a given directory', () => {
  test.each([1, 3])('keeps its data, with %i members', async (members) => {
    await withTemporaryDirectory(async (dataDir) => {
      {
        await using server = await startServer({ dataDir, members });
        expect(server.dataDir).toBe(dataDir);
        await clientOf(server).put('a', 'kept');
      }
      // At other ports than before.
      await using server = await startServer({ dataDir, members });
      expect(await valueOf(server, 'a')).toBe('kept');
      expect(server.endpoints).toHaveLength(members);
    });
  });

  test('is rejected under another name, and stays locked against other processes after a rejection', async () => {
    await withTemporaryDirectory(async (top) => {
      await symlink(top, join(top, 'link'));
      await using server = await startServer({ dataDir: join(top, 'link/data') });
      await expect(startServer({ dataDir: server.dataDir })).rejects.toThrow('in use');
      const opening = "new (require('classic-level').ClassicLevel)(process.argv[1]).open()";
      const other = await runProgram(process.execPath, ['-e', opening, join(top, 'data/member/db')]);
      expect(other.stderr).toContain('LEVEL_LOCKED');
      await expect(startServer({ dataDir: join(top, 'data') })).rejects.toThrow('in use');
    });
  });

  test('is rejected for another number of members, and for a second server', async () => {
    await withTemporaryDirectory(async (dataDir) => {
      await using server = await startServer({ dataDir });
      await expect(startServer({ dataDir, members: 3 })).rejects.toThrow('holds the data of 1 member, not of 3');
      await expect(startServer({ dataDir })).rejects.toThrow(/another process|in use|lock/i);
      await clientOf(server).put('a', 'still there');
      await mkdir(join(dataDir, 'cluster/n1'), { recursive: true });
      await mkdir(join(dataDir, 'cluster/n2'));
      await expect(startServer({ dataDir: join(dataDir, 'cluster') })).rejects.toThrow('of 2 members, not of 1');
    });
  });
});

test('a member that stops by itself is reported', async () => {
  await using server = await startServer({ members: 3 });
  const client = clientOf(server);
  const { members } = await client.memberList();
  const [removed] = members;
  expect(removed).toBeDefined();
  await client.memberRemove(removed?.id ?? 0n);
  await expect.poll(() => server.signal.aborted).toBe(true);
  expect(server.signal.reason).toMatchObject({ name: 'MemberRemovedError' });
});

describe('options', () => {
  test('are the flags', async () => {
    await using server = await startServer({ name: 'own', maxTxnOps: 1, listenMetricsUrls: ['http://127.0.0.1:0'] });
    const client = clientOf(server);
    expect((await client.memberList()).members).toMatchObject([{ name: 'own', clientUrls: server.endpoints }]);
    const two = [1, 2].map((n) => ({ kind: 'put', key: `k${n}`, value: '', options: {} }) as const);
    await expect(client.txn({ success: two })).rejects.toMatchObject({ code: 'tooManyOps' });
  });

  test('the log stays where it is if the program changes its working directory', async () => {
    const ports = new HeldPorts();
    onTestFinished(() => ports.close());
    expect(await plansOf({ walDir: 'log' }, '/nowhere', ports)).toMatchObject([{ walDir: join(process.cwd(), 'log') }]);
  });

  test('lists are text or arrays', async () => {
    const urls = ['http://a.example:1', 'http://b.example:2'];
    for (const advertiseClientUrls of [urls, urls.join()]) {
      await using server = await startServer({ advertiseClientUrls });
      expect(server.endpoints).toEqual(urls);
    }
  });

  test('with a certificate it speaks TLS', async () => {
    await using server = await startServer({ autoTls: true });
    expect(server.endpoints[0]).toMatch(/^https:/);
    await clientOf({ ...server, endpoints: server.endpoints, tls: { verifies: false } }).put('a', 'b');
  });

  test('a given address is used, and rejected if it is taken', async () => {
    const other = createServer();
    const port = takePorts(1);
    await new Promise<void>((resolve) => other.listen(port, '127.0.0.1', resolve));
    const url = `http://127.0.0.1:${port}`;
    await expect(startServer({ listenClientUrls: url })).rejects.toThrow(`cannot listen on ${url}`);
    await new Promise((resolve) => other.close(resolve));
    await using server = await startServer({ listenClientUrls: url });
    expect(server.endpoints).toEqual([url]);
  });

  const given = (options: Record<string, unknown>): ServerOptions => options;
  test.each<[ServerOptions, string]>([
    [given({ maxTxnOp: 5 }), 'there is no option maxTxnOp: did you mean maxTxnOps?'],
    [given({ maxTxnOps: 5n }), 'the option maxTxnOps cannot be 5n'],
    [given({ maxTxnOps: 'many' }), 'the option maxTxnOps cannot be "many": parse error'],
    [given({ maxTxnOps: null }), 'the option maxTxnOps cannot be null'],
    [given({ wire: 'tcp' }), 'the option wire cannot be "tcp"'],
    [{ maxTxnOps: 0 }, '--max-txn-ops must be at least 1'],
    [given({ dataDir: 5 }), 'the option dataDir cannot be 5: it must be the path of a directory'],
    [{ dataDir: '' }, 'the option dataDir cannot be ""'],
    [{ listenClientUrls: '' }, 'the option listenClientUrls cannot be "": no client could reach it'],
    [{ listenPeerUrls: 'localhost' }, 'the option listenPeerUrls cannot be "localhost": URL scheme'],
    [{ members: 0 }, 'members is a whole number from 1 to 7, not 0'],
    [{ members: 3, name: 'a' }, 'the option name is for one member, not for 3'],
  ])('%o is rejected', async (options, message) => {
    const rejection = await startServer(options).catch((error: unknown) => error);
    expect(rejection).toBeInstanceOf(TypeError);
    expect(String(rejection)).toContain(message);
  });
});
