/** The S3 target against rclone's S3 server on loopback, which checks signatures. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openTarget } from '../../src/archive/index.ts';
import type { Listed, Target } from '../../src/archive/target/target.ts';
import { connect } from '../../src/client/index.ts';
import { readText } from '../../src/config/index.ts';
import { takePorts } from '../support/ports.ts';
import { running, watchraft } from '../support/servers.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { hasTools } from '../support/tools.ts';
import { archiving, command, restoredState, stateOfCluster } from './archiving.ts';

const PORT = takePorts(1);
const environment = {
  AWS_ENDPOINT_URL: `http://127.0.0.1:${PORT}`,
  AWS_ACCESS_KEY_ID: 'tester',
  AWS_SECRET_ACCESS_KEY: 'the-password-of-s3',
};

/** Resolves to a function that kills the server. */
async function serveS3(directory: string): Promise<() => Promise<void>> {
  const key = `--auth-key=${environment.AWS_ACCESS_KEY_ID},${environment.AWS_SECRET_ACCESS_KEY}`;
  const flags = [`--addr=127.0.0.1:${PORT}`, key, '--config=', `--cache-dir=${join(directory, 'cache')}`];
  const server = spawn('rclone', ['serve', 's3', join(directory, 's3'), ...flags], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let log = '';
  await new Promise<void>((resolve, reject) => {
    server.once('exit', () => reject(new Error(`rclone has exited: ${log}`)));
    server.stderr.on('data', (text: Buffer) => {
      log += text.toString();
      if (log.includes('Starting s3 server')) resolve();
    });
  });
  return async () => {
    server.kill('SIGKILL');
    await once(server, 'exit');
  };
}

const targetAt = (location: string, more: Record<string, string> = {}): Target =>
  openTarget(location, { environment: { ...environment, ...more }, readFile: readText });

async function listOf(target: Target): Promise<Listed[]> {
  const all: Listed[] = [];
  for await (const listed of target.list()) all.push(listed);
  return all;
}

describe.skipIf(!hasTools('rclone'))('an archive in S3', () => {
  let directory: string;
  let kill: () => Promise<void>;

  beforeAll(async () => {
    directory = await makeTemporaryDirectory('s3-');
    mkdirSync(join(directory, 's3/bucket/many'), { recursive: true });
    for (let n = 0; n < 1100; n++) writeFileSync(join(directory, `s3/bucket/many/${n}`), '');
    kill = await serveS3(directory);
  });

  afterAll(async () => {
    await kill();
    await removeDirectory(directory);
  });

  test('stores, lists and removes files below any prefix', async () => {
    const target = targetAt("s3://bucket/a b+c&d (é)'//prod/");
    await target.put('x/one', Buffer.from('first'));
    await targetAt("s3://bucket/a b+c&d (é)'/production").put('other', Buffer.from('?'));
    expect(await listOf(target)).toEqual([{ name: 'x/one', bytes: 5 }]);
    expect(await target.get('x/one')).toEqual(Buffer.from('first'));
    await target.remove('x/one');
    await target.remove('x/one');
    expect(await target.get('x/one')).toBeUndefined();
  });

  test('lists more than one page', async () => {
    expect(new Set((await listOf(targetAt('s3://bucket/many'))).map(({ name }) => name)).size).toBe(1100);
  });

  test('names a wrong secret and a missing bucket', async () => {
    const wrong = targetAt('s3://bucket/prod', { AWS_SECRET_ACCESS_KEY: 'wrong' });
    await expect(wrong.get('x')).rejects.toThrow('HTTP 403 SignatureDoesNotMatch');
    await expect(listOf(targetAt('s3://no-bucket/prod'))).rejects.toThrow('NoSuchBucket');
  });

  test('is encrypted, outlasts an outage of the server, and restores', async () => {
    const identity = await generateIdentity();
    const keyFile = join(directory, 'key.txt');
    writeFileSync(keyFile, `\ufeff# created by a test\r\n${identity}\r\n`, 'utf16le');
    const port = takePorts(2);
    await using _server = await running(watchraft, port);
    await using client = connect({ endpoints: [`127.0.0.1:${port}`], deadlineMs: 60_000 });
    await client.put('in the base', 'one');
    const flags = ['--recipient', await identityToRecipient(identity), '--flush-interval=200ms'];
    await using archiver = await archiving(`127.0.0.1:${port}`, 's3://bucket/prod', { flags, environment });
    await archiver.caughtUp();
    await kill();
    await client.put('during the outage', 'two');
    await expect.poll(() => archiver.archiver.errors.target).toBeGreaterThan(0);
    kill = await serveS3(directory);
    await archiver.caughtUp();
    await archiver.stop();

    const state = await restoredState(directory, ['s3://bucket/prod', '--identity', keyFile], { environment });
    expect(state).toEqual(await stateOfCluster(client));
    const changes = join(directory, 's3/bucket/prod/000001/changes');
    const stored = readdirSync(changes).map((name) => readFileSync(join(changes, name), 'latin1').split('\n')[1]);
    expect(stored).toEqual(['age-encryption.org/v1']);
    const status = await command(['archive', 'status', 's3://bucket/prod', '--verify'], { environment });
    expect(status).toMatchObject({ code: 0, out: expect.stringContaining('2 files, checksums only') });
  });
});
