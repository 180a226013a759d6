/**
 * A member whose store is on a disk that runs full: it rejects writes, serves reads, and takes writes again when there
 * is space.
 */

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commandOf } from '../../cluster/process/index.ts';
import { type Client, connect } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram } from '../support/run-program.ts';
import { hasEtcd, watchraft } from '../support/servers.ts';
import { SmallFileSystem } from '../support/small-file-system.ts';
import { makeTemporaryDirectory } from '../support/temporary-directory.ts';
import { hasMounts } from '../support/tools.ts';

const PORT = takePorts();
const MiB = 1024 * 1024;
const VALUE = 'v'.repeat(50_000);
/** Many times what there is space for. */
const PUTS_MAX = 1000;

async function countOf(client: Client): Promise<number> {
  return (await client.get('key-', { prefix: true, countOnly: true })).count;
}

/** A text that can hardly be compressed. */
const noise = (): string => Array.from({ length: 4000 }, () => Math.random()).join('');

/** Puts one after the other until one is rejected. Returns how many were not. */
async function putUntilRejected(client: Client, from: number): Promise<number> {
  for (let count = from; count < from + PUTS_MAX; count++) {
    try {
      await client.put(`key-${count}`, noise());
    } catch (error) {
      expect((error as Error).message).toContain('the log cannot be written');
      return count;
    }
  }
  return expect.unreachable('the disk was never full');
}

test.skipIf(!hasMounts())('writes are rejected while the disk is full, and accepted again afterwards', async () => {
  const files = await SmallFileSystem.mount(64 * MiB);
  const wal = await makeTemporaryDirectory();
  const start = () => watchraft.start(PORT, join(files.path, 'data'), { flags: [`--wal-dir=${wal}`] });
  let server = await start();
  const client = connect({ endpoints: [server.endpoint] });
  try {
    await client.put('key-0', VALUE);
    await files.leaveFree(MiB);
    const count = await putUntilRejected(client, 1);
    expect(await countOf(client)).toBe(count);
    expect((await client.get('key-0')).kvs[0]?.value).toHaveLength(VALUE.length);

    await files.free();
    await expect.poll(() => client.put('after', 'it').then(() => 'taken', String)).toBe('taken');
    expect(server.output).toContain('there is space for the store again');
    await server.kill('SIGKILL');
    server = await start();
    expect(await countOf(client)).toBe(count);
    expect((await client.get('after')).count).toBe(1);
  } finally {
    client.close();
    await server.kill('SIGKILL');
    await files.unmount();
    rmSync(wal, { recursive: true, force: true });
  }
});

test.skipIf(!hasMounts() || !hasEtcd())(
  'a snapshot is saved although there is no space for what LevelDB has in memory',
  async () => {
    const files = await SmallFileSystem.mount(64 * MiB);
    const elsewhere = await makeTemporaryDirectory();
    const data = join(files.path, 'data');
    const server = await watchraft.start(PORT, data, { flags: [`--wal-dir=${elsewhere}/wal`] });
    const client = connect({ endpoints: [server.endpoint] });
    const saved = join(elsewhere, 'saved.db');
    const save = async (): Promise<string> => {
      const env = { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: server.endpoint };
      const { code, stderr } = await runProgram('etcdctl', ['snapshot', 'save', saved], { env });
      expect(code, stderr).toBe(0);
      const [program, ...entry] = commandOf(undefined);
      const { stdout } = await runProgram(program, [...entry, 'snapshot', 'status', saved, '-w', 'json']);
      return stdout;
    };
    try {
      for (let i = 0; i < 30; i++) await client.put(`key-${i}`, noise());
      await files.leaveFree(MiB / 4);
      expect(JSON.parse(await save())).toMatchObject({ totalKey: 30 });
      expect(JSON.parse(await save())).toMatchObject({ totalKey: 30 });
      expect(existsSync(join(data, 'member', 'db', 'reading'))).toBe(false);
      // LevelDB has not failed.
      await client.put('after', 'it');
      expect(JSON.parse(await save())).toMatchObject({ totalKey: 31 });
    } finally {
      client.close();
      await server.kill('SIGKILL');
      await files.unmount();
      rmSync(elsewhere, { recursive: true, force: true });
    }
  },
);
