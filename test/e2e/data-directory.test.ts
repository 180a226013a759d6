/**
 * A member with a wrong or corrupt data directory says what is wrong, where, and what to do, and exits with 1. If
 * nothing acknowledged is lost by it, the member continues.
 */

import { spawn } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram, type Said } from '../support/run-program.ts';
import { watchraft } from '../support/servers.ts';

const ENTRY = resolve(import.meta.dirname, '../../dist/cli/main.js');
const PORT = takePorts();
const KEYS = 200;
const VALUE_BYTES = 300;

/** Where one listens for clients, and at the next port for members: etcd's own port may be in use. */
function listening(port: number): readonly string[] {
  const [url, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${port + 1}`];
  return [
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
  ];
}

/** Everything is made below it. */
const root = mkdtempSync(join(tmpdir(), 'watchraft-e2e-'));
/** The data of a member that was killed after KEYS acknowledged puts. */
const killed = join(root, 'killed');

beforeAll(async () => {
  const server = await watchraft.start(PORT, killed);
  const client = connect({ endpoints: [server.endpoint] });
  for (let i = 0; i < KEYS; i++) {
    await client.put(`key-${i}`, `value-${i}`.padEnd(VALUE_BYTES, '.'));
    // The store gets them a moment after the log: of the first half before, and of the rest when it may.
    if (i === KEYS / 2) while (statSync(storeLogOf(killed)).size < i * VALUE_BYTES) await sleep(10);
  }
  client.close();
  await server.kill('SIGKILL');
});

afterAll(() => rmSync(root, { recursive: true, force: true }));

/** LevelDB's log: changes that are not in a table file yet. */
function storeLogOf(directory: string): string {
  const db = join(directory, 'member/db');
  return join(db, readdirSync(db).find((name) => name.endsWith('.log')) ?? 'none');
}

/** A copy to corrupt. */
function copy(name: string): string {
  const directory = join(root, name);
  cpSync(killed, directory, { recursive: true });
  return directory;
}

const segmentOf = (directory: string): string => {
  const wal = join(directory, 'member/wal');
  return join(wal, readdirSync(wal).find((name) => name.endsWith('.wal')) ?? 'none');
};

/** Runs a member that is expected to reject, to its end. */
function rejected(directory: string): Promise<Said> {
  return runProgram(process.execPath, [ENTRY, `--data-dir=${directory}`, ...listening(PORT)]);
}

/** Starts a member and counts what it holds. */
async function keysServed(directory: string): Promise<{ count: number; output: string }> {
  const server = await watchraft.start(PORT, directory);
  const client = connect({ endpoints: [server.endpoint] });
  try {
    return { count: (await client.get('key-', { prefix: true })).count, output: server.output };
  } finally {
    client.close();
    await server.kill('SIGKILL');
  }
}

/**
 * Where the next record would go. Each begins with its length, of which the top byte gives the padding (etcd's
 * framing).
 */
function endOfRecords(bytes: Buffer): number {
  let at = 0;
  while (bytes.readUIntLE(at, 6) > 0) {
    const top = bytes[at + 7] ?? 0;
    at += 8 + bytes.readUIntLE(at, 6) + (top >= 0x80 ? top & 7 : 0);
  }
  return at;
}

/** Flips bits in the middle of a file, between `from` and the end of what is not zero. */
function corruptFile(path: string, at: (size: number) => number): void {
  const bytes = readFileSync(path);
  const position = at(bytes.length);
  for (let i = 0; i < 64; i++) bytes[position + i] = (bytes[position + i] ?? 0) ^ 0x5a;
  writeFileSync(path, bytes);
}

test('SIGKILL loses nothing that was acknowledged', async () => {
  expect((await keysServed(copy('again'))).count).toBe(KEYS);
});

test('a saved index is used at the next start; a corrupt one is rebuilt', async () => {
  const directory = copy('saved-index');
  const startAndStop = async (): Promise<string> => {
    const server = await watchraft.start(PORT, directory);
    await using client = connect({ endpoints: [server.endpoint] });
    expect((await client.get('key-', { prefix: true })).count).toBe(KEYS);
    await server.kill('SIGTERM');
    return server.output;
  };
  expect(await startAndStop()).toContain('"with-saved-index":false');
  expect(await startAndStop()).toContain('"with-saved-index":true');
  corruptFile(join(directory, 'member/INDEX'), (size) => Math.floor(size / 2));
  const output = await startAndStop();
  expect(output).toContain('the saved index cannot be used: building it from the records');
  expect(output).toContain('"with-saved-index":false');
  expect(await startAndStop()).toContain('"with-saved-index":true');
});

test('without its store a member rebuilds it from the log', async () => {
  const directory = copy('no-store');
  rmSync(join(directory, 'member/db'), { recursive: true });
  expect((await keysServed(directory)).count).toBe(KEYS);
});

test('a torn end of the log is truncated with a warning', async () => {
  const directory = copy('torn');
  const segment = segmentOf(directory);
  const bytes = readFileSync(segment);
  // A record of 4000 bytes of which the disk has only what goes to the end of its first sector.
  const start = endOfRecords(bytes);
  bytes.fill(0x55, start, Math.ceil((start + 64) / 512) * 512);
  bytes.set([0xa0, 0x0f, 0, 0, 0, 0, 0, 0, 8, 2, 16], start);
  writeFileSync(segment, bytes);
  const { count, output } = await keysServed(directory);
  expect(count).toBe(KEYS);
  expect(output).toContain('cut a torn write off the end of the write-ahead log');
});

test('a log that is corrupt in its middle is rejected, and named', async () => {
  const directory = copy('corrupt-log');
  const segment = segmentOf(directory);
  const used = readFileSync(segment).findLastIndex((byte) => byte !== 0);
  corruptFile(segment, () => Math.floor(used / 2));
  const { code, stderr } = await rejected(directory);
  expect(code).toBe(1);
  expect(stderr).toContain('the write-ahead log is damaged');
  expect(stderr).toContain(segment);
  expect(stderr).toContain('Restore the data directory');
});

test("corruption in LevelDB's log loses nothing: the write-ahead log has what was in it", async () => {
  const directory = copy('corrupt-store');
  corruptFile(storeLogOf(directory), (size) => Math.floor(size / 2));
  const { count, output } = await keysServed(directory);
  expect(count).toBe(KEYS);
  expect(output).toContain('cut the end off a log of the store');
});

test('a directory of another program is rejected', async () => {
  const directory = join(root, 'foreign');
  mkdirSync(join(directory, 'member/snap'), { recursive: true });
  writeFileSync(join(directory, 'member/snap/db'), 'bolt');
  const { code, stderr } = await rejected(directory);
  expect(code).toBe(1);
  expect(stderr).toContain('the data directory cannot be used');
});

test('a path that is a file is rejected', async () => {
  const path = join(root, 'file');
  appendFileSync(path, 'not a directory');
  const { code, stderr } = await rejected(path);
  expect(code).toBe(1);
  expect(stderr).toContain('the data directory cannot be used');
});

test('a directory in use is rejected, and its owner continues', async () => {
  const directory = copy('in-use');
  const server = await watchraft.start(PORT, directory);
  const client = connect({ endpoints: [server.endpoint] });
  try {
    const flags = [`--data-dir=${directory}`, ...listening(PORT + 2)];
    const { code, stderr } = await runProgram(process.execPath, [ENTRY, ...flags]);
    expect(code).toBe(1);
    expect(stderr).toContain('the data directory cannot be used');
    await client.put('still', 'here');
    expect((await client.get('still')).count).toBe(1);
  } finally {
    client.close();
    await server.kill('SIGKILL');
  }
});

test('a port in use is rejected', async () => {
  const server = await watchraft.start(PORT, copy('port-owner'));
  try {
    const { code, stderr } = await rejected(join(root, 'port-other'));
    expect(code).toBe(1);
    expect(stderr).toContain('cannot listen on');
  } finally {
    await server.kill('SIGKILL');
  }
});

test('SIGTERM ends it cleanly: the store then holds all of the log', async () => {
  const directory = copy('term');
  const server = await watchraft.start(PORT, directory);
  expect(await server.kill('SIGTERM')).toEqual({ code: 0, signal: null });
  const { count, output } = await keysServed(directory);
  expect(count).toBe(KEYS);
  const found = /"applied-index":(?<applied>\d+),"log-ends-at":(?<end>\d+)/.exec(output)?.groups;
  expect(found?.['applied']).toBe(found?.['end']);
});

test('the server runs in the process that was started', async () => {
  const flags = [ENTRY, `--data-dir=${copy('direct')}`, ...listening(PORT)];
  const child = spawn(process.execPath, flags, { env: {}, stdio: ['ignore', 'ignore', 'pipe'] });
  let said = '';
  await new Promise<void>((ready, failed) => {
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      said += text;
      if (said.includes('ready to serve client requests')) ready();
    });
    child.on('exit', () => failed(new Error(said)));
  });
  child.removeAllListeners('exit');
  const exited = new Promise((resolveExit) => child.on('exit', (code) => resolveExit(code)));
  process.kill(child.pid ?? 0, 'SIGTERM');
  expect(await exited).toBe(0);
});
