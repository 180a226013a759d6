/** Backup, HashKV, the record check and the index build of a store that is large enough for a worker thread. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type ClientHttp2Stream, connect as connectHttp2 } from 'node:http2';
import { ClassicLevel } from 'classic-level';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { ServerProcess } from '../../cluster/process/index.ts';
import { type Client, connect, put } from '../../src/client/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { recordKey } from '../../src/storage/index.ts';
import { takePorts } from '../support/ports.ts';
import { hashesAt, restored } from '../support/restored-state.ts';
import { watchraft } from '../support/servers.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';

const PORT = takePorts();
/** More than the thread and the connection buffer. */
const KEYS = 12_000;
const VALUE_BYTES = 1200;
const TXN_KEYS = 100;
/** The revision that put the first keys, which are overwritten and compacted. */
const COMPACTED = 2;

let root: string;
let hash: number;
let revision: number;
let compactedRow: Uint8Array;

async function putKeys(client: Client, from: number, to: number): Promise<void> {
  for (let first = from; first < to; first += TXN_KEYS) {
    const success = Array.from({ length: TXN_KEYS }, (_, i) => put(`key-${first + i}`, randomBytes(VALUE_BYTES)));
    ({ revision } = await client.txn({ success }));
  }
}

async function withLevel<T>(directory: string, use: (level: ClassicLevel<string, Uint8Array>) => Promise<T>) {
  const level = new ClassicLevel<string, Uint8Array>(`${directory}/member/db`, { valueEncoding: 'view' });
  await level.open();
  try {
    return await use(level);
  } finally {
    await level.close();
  }
}

async function withServer(directory: string, use: (client: Client, server: ServerProcess) => Promise<void>) {
  const server = await watchraft.start(PORT, directory);
  const client = connect({ endpoints: [server.endpoint], deadlineMs: 120_000 });
  try {
    await use(client, server);
  } finally {
    client.close();
    await server.kill('SIGTERM');
  }
}

beforeAll(async () => {
  root = await makeTemporaryDirectory();
  const directory = `${root}/original`;
  await withServer(directory, (client) => putKeys(client, 0, KEYS));
  compactedRow = (await withLevel(directory, (level) => level.get(recordKey(COMPACTED, 0)))) ?? expect.unreachable();
  await withServer(directory, async (client) => {
    await putKeys(client, 0, 5 * TXN_KEYS);
    await client.compact(revision - 1, { physical: true });
    ({ hash } = await client.hashKv());
  });
});
afterAll(() => removeDirectory(root));

let copies = 0;

function copy(hasIndex: boolean): string {
  const directory = `${root}/copy-${++copies}`;
  cpSync(`${root}/original`, directory, { recursive: true });
  if (!hasIndex) rmSync(`${directory}/member/INDEX`);
  return directory;
}

/** Resolves when the first bytes have arrived. Nothing is read yet. */
async function beginBackup(): Promise<ClientHttp2Stream> {
  const session = connectHttp2(`http://127.0.0.1:${PORT}`).on('error', () => undefined);
  onTestFinished(() => session.destroy());
  const path = '/etcdserverpb.Maintenance/Snapshot';
  const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
  stream.on('error', () => undefined).end(Buffer.alloc(5));
  await once(stream, 'readable');
  return stream;
}

/** Restores the backup, and resolves with its HashKV. */
async function hashOfBackup(stream: ClientHttp2Stream): Promise<number | undefined> {
  const body = Buffer.concat(await stream.toArray());
  const blobs: Uint8Array[] = [];
  for (let at = 0; at < body.length; ) {
    const end = at + 5 + body.readUInt32BE(at + 1);
    blobs.push(pb.SnapshotResponse.decode(body.subarray(at + 5, end)).blob);
    at = end;
  }
  const path = `${root}/backup-${++copies}`;
  writeFileSync(`${path}.db`, Buffer.concat(blobs));
  return (await restored(`${path}.db`, path, (state) => hashesAt(state, 0)))[0];
}

test('a slow backup has the state of its beginning, and a compaction finishes after it', async () => {
  await withServer(copy(true), async (client, server) => {
    const backup = await beginBackup();
    await client.del('key-', { prefix: true });
    const compacted = client.compact((await client.put('last', 'one')).revision, { physical: true });
    await expect.poll(async () => (await client.hashKv()).compactRevision).toBeGreaterThan(revision);
    expect(await hashOfBackup(backup)).toBe(hash);
    await compacted;
    expect(server.output).not.toContain('main thread');
  });
});

test('a member stops gracefully during a backup, and one that is abandoned holds nothing up', async () => {
  await withServer(copy(true), async (client, server) => {
    (await beginBackup()).destroy();
    await client.compact(revision, { physical: true });
    await beginBackup();
    expect((await server.kill('SIGTERM')).code).toBe(0);
  });
});

test('deletion markers that a defragmentation has left among the records are no corruption', async () => {
  const directory = copy(false);
  await withLevel(directory, async (level) => {
    // A snapshot keeps them in the files.
    level.snapshot();
    await level.del(`${recordKey(50, 0)}!`);
    await level.del(`${recordKey(100, 0)}!`);
    await level.compactRange('r', 's');
  });
  await withServer(directory, async (client) => {
    expect((await client.hashKv()).hash).toBe(hash);
    expect(await hashOfBackup(await beginBackup())).toBe(hash);
  });
});

test.each([true, false])('a compacted record that has come back is deleted (saved index: %s)', async (hasIndex) => {
  const directory = copy(hasIndex);
  await withLevel(directory, (level) => level.put(recordKey(COMPACTED, 0), compactedRow));
  await withServer(directory, async (client, server) => {
    await expect.poll(() => server.output).toContain('repaired the store');
    expect((await client.hashKv()).hash).toBe(hash);
  });
  expect(await withLevel(directory, (level) => level.get(recordKey(COMPACTED, 0)))).toBeUndefined();
});

test('a corrupt record that the thread finds stops the member', async () => {
  const directory = copy(true);
  await withLevel(directory, (level) => level.put(recordKey(60, 1), readFileSync(`${directory}/member/FORMAT`)));
  await withServer(directory, async (_, server) => {
    expect((await server.exited).code).toBe(1);
    expect(server.output).toContain(`${recordKey(60, 1)}\\" is not as it was written`);
  });
});
