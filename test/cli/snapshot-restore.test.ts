/** Files that were saved once restore for ever. */

import { stat, truncate } from 'node:fs/promises';
import { compare } from 'bcryptjs';
import { expect, test } from 'vitest';
import { SILENT_LOGGER } from '../../src/base/index.ts';
import { SNAPSHOT_USAGE, snapshotCommand } from '../../src/cli/snapshot/snapshot-command.ts';
import { hashesAt, keysAt, restored, withSample } from '../support/restored-state.ts';

/**
 * Saved by the first released version from a store with this life: six keys fruit/1 to fruit/6 (revisions 2 to 7), a
 * delete, a put, a compaction at 8, a transaction of three operations, bytes that are no text, two leases, a delete;
 * two roles, three users, auth on.
 */
const FORMAT_1 = new URL('../storage/testdata/format-1.snapshot.gz', import.meta.url);

test('a snapshot in the first format restores whole: history, leases, users and roles', async () => {
  await withSample(FORMAT_1, (file, directory) =>
    restored(file, directory, async (state) => {
      const { store, machine } = state;
      expect(store.currentRevision).toBe(15);
      expect(store.compactRevision).toBe(8);
      expect(keysAt(store)).toEqual([
        'basket/a = one (10/10/1)',
        'bin\x02 = v\x01\xff (11/11/1)',
        'fruit/1 = second (2/9/2)',
        'fruit/3 = moved (4/10/2)',
        'fruit/6 = first-6 (7/7/1)',
        'lamp/1 = on (12/12/1)',
        'lamp/2 = off (13/14/2)',
      ]);
      expect(keysAt(store, 9)).toHaveLength(5);
      expect(await hashesAt(state, 9, 12, 15)).toEqual([4156699372, 2193841295, 546353794]);

      const { auth, leases } = machine;
      expect(Array.from(leases.all(), ({ id, ttl }) => [id.toString(16), ttl, leases.keysOf(id).all()])).toEqual([
        ['55e3f778ca4b19c', 7200, ['lamp/1']],
        ['59155bc74ea3860a', 99999, []],
      ]);
      expect(auth.enabled).toBe(true);
      expect(auth.users().map((name) => [name, auth.rolesOf(name)])).toEqual([
        ['ada', ['reader']],
        ['badge', []],
        ['root', ['root']],
      ]);
      expect(auth.permissionsOf('reader')).toEqual([
        { type: 'read', key: 'fruit/', rangeEnd: 'fruit0' },
        { type: 'readwrite', key: 'lamp/', rangeEnd: '\0' },
      ]);
      expect(await compare('the-password-of-ada', auth.user('ada')?.passwordHash ?? '')).toBe(true);
    }),
  );
});

async function command(...argv: string[]): Promise<[code: number, text: string]> {
  const said: string[] = [];
  const say = (text: string): void => void said.push(text);
  return [
    await snapshotCommand(argv, { logger: SILENT_LOGGER, environment: {}, readFile: () => '', out: say, err: say }),
    said.join(''),
  ];
}

test('switches take a value, as those of etcdutl do', async () => {
  await withSample(FORMAT_1, async (file, directory) => {
    await truncate(file, (await stat(file)).size - 32);
    const line = ['restore', file, `--data-dir=${directory}`, '--mark-compacted=false'];
    expect(await command(...line, '--skip-hash-check=false')).toEqual([1, expect.stringContaining('missing hash')]);
    expect(await command(...line, '--skip-hash-check=maybe')).toEqual([128, expect.stringContaining('true or false')]);
    expect(await command(...line, '--skip-hash-check=true')).toEqual([0, '']);
    expect(await command('status', file, '-w=json')).toEqual([0, expect.stringContaining('"revision":15')]);
  });
});

test.each(['--help', 'restore -h'])('snapshot %s is no error', async (line) => {
  expect(await command(...line.split(' '))).toEqual([0, SNAPSHOT_USAGE]);
});
