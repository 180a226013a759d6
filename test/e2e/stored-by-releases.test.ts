/**
 * Data that earlier releases have written opens in this one, and everything is in it.
 *
 *     testdata/store-1.tar.gz    a data directory of format 1, as its member left it when it was killed
 *     testdata/store-1.json      what a client had found in it before
 *
 * To add the two files of a release: WATCHRAFT_KEEP_STORE=NAME npx vitest run test/e2e/stored-by-releases.test.ts, in a
 * work tree of it.
 */

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { watchraft } from '../support/servers.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { disarm, fillVaried, foundBy, ROOT } from '../support/varied-store.ts';

const PORT = takePorts();
const TESTDATA = resolve(import.meta.dirname, 'testdata');
const STORES = readdirSync(TESTDATA).flatMap((name) => /^(store-.*)\.tar\.gz$/.exec(name)?.[1] ?? []);
/** So few entries that there are checkpoints, and that the log goes past the last. */
const FLAGS = ['--snapshot-count=15'];

/** Starts a member and says what is found in its data directory. Then lets it write, and end gracefully. */
async function open(dataDir: string): Promise<unknown> {
  const server = await watchraft.start(PORT, dataDir);
  await using client = connect({ endpoints: [server.endpoint], credentials: ROOT });
  const found = await foundBy(client);
  await expect(client.put('new', 'rejected')).rejects.toThrow('database space exceeded');
  await disarm(client);
  await client.put('new', 'taken');
  await server.kill('SIGTERM');
  return found;
}

test('data of this release is found by the next process', async () => {
  await withTemporaryDirectory(async (dataDir) => {
    const server = await watchraft.start(PORT, dataDir, { flags: FLAGS });
    await fillVaried(server.endpoint);
    await using client = connect({ endpoints: [server.endpoint], credentials: ROOT });
    const written = await foundBy(client);
    await server.kill('SIGKILL');
    const name = process.env['WATCHRAFT_KEEP_STORE'];
    if (name !== undefined) {
      writeFileSync(join(TESTDATA, `${name}.json`), `${JSON.stringify(written, undefined, 2)}\n`);
      execFileSync('tar', ['-czf', join(TESTDATA, `${name}.tar.gz`), '-C', dataDir, '.']);
    }
    expect(await open(dataDir)).toEqual(written);
  });
});

test.each(STORES)('%s opens with all its data', async (name) => {
  await withTemporaryDirectory(async (dataDir) => {
    execFileSync('tar', ['-xzf', join(TESTDATA, `${name}.tar.gz`), '-C', dataDir]);
    // A member publishes its address for clients again at each start.
    const text = readFileSync(join(TESTDATA, `${name}.json`), 'utf8').replace(
      /(?<="clientUrls": \["http:\/\/127\.0\.0\.1:)\d+/,
      String(PORT),
    );
    const written: unknown = JSON.parse(text);
    expect(await open(dataDir)).toEqual(written);
    // The rewritten directory opens, too.
    const server = await watchraft.start(PORT, dataDir);
    await using client = connect({ endpoints: [server.endpoint], credentials: ROOT });
    expect((await client.get('new')).kvs).toHaveLength(1);
    await server.kill('SIGKILL');
  });
});
