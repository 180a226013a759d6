/**
 * Snapshots that etcd saved: what a member holds that is restored from one. The numbers were read from the etcd that
 * each file came from.
 *
 *     history       deletes, keys that come back, transactions of several operations, a compaction at 100
 *     leases-auth   leases with a remaining TTL, users, roles, auth enabled
 *     large         values of up to 300000 bytes
 *     members3      three voters and a learner, an alarm
 *     etcd-3.4      deleted at 9 and compacted at 9: this version leaves no record of its newest revision
 *     bumped        restored by etcdutl with --bump-revision=1000 --mark-compacted, and changed since
 */

import { compare } from 'bcryptjs';
import { expect, test } from 'vitest';
import { SILENT_LOGGER } from '../../src/base/index.ts';
import { snapshotStatus } from '../../src/cli/snapshot/snapshot-status.ts';
import type { AppliedState } from '../../src/node/apply/applied-state.ts';
import { hashesAt, keysAt, restored, withSample } from '../support/restored-state.ts';

const sample = (name: string): URL => new URL(`../storage/testdata/etcd/${name}.db.gz`, import.meta.url);

async function imported(name: string, work: (state: AppliedState) => void | Promise<void>): Promise<string[]> {
  const warnings: string[] = [];
  const logger = { ...SILENT_LOGGER, warn: (message: string) => void warnings.push(message) };
  await withSample(sample(name), (file, directory) => restored(file, directory, work, { logger }));
  return warnings;
}

test.each([
  ['history', 'd6778dc2, 295, 27, 57 kB, 3.7.0'],
  ['leases-auth', 'e02cafa1, 14, 6, 20 kB, 3.7.0'],
  ['large', 'a2f415b0, 98, 81, 4.2 MB, 3.7.0'],
  ['members3', '50d85d32, 28, 20, 25 kB, 3.7.0'],
  ['etcd-3.4', '6e522f81, 8, 4, 20 kB, '],
  ['bumped', '333449df, 1019, 6, 20 kB, 3.7.0'],
])('%s: the status is what etcdutl says', async (name, status) => {
  await withSample(sample(name), async (file) => expect(await snapshotStatus(file, 'simple')).toBe(`${status}\n`));
});

test('the history from the compacted revision on is imported unchanged', async () => {
  await imported('history', async (state) => {
    const { store } = state;
    expect([store.currentRevision, store.compactRevision]).toEqual([295, 100]);
    expect(await hashesAt(state, 100, 137, 200, 295)).toEqual([3986090247, 605701983, 1519150977, 186724145]);
    expect(keysAt(store)).toHaveLength(27);
    expect(keysAt(store)).toEqual(
      expect.arrayContaining([
        'acct/a = 40 (96/135/40)',
        'empty-value =  (294/294/1)',
        'item/001 = v3-1 (2/219/3)',
        'reborn = 3 (241/242/2)',
      ]),
    );
    expect(keysAt(store, 110)).toHaveLength(53);
    expect(keysAt(store, 200)).toContain('counter = 62 (139/200/62)');
    expect(() => keysAt(store, 99)).toThrow('compacted');
  });
});

test('leases, users and roles are imported with everything that belongs to them', async () => {
  await imported('leases-auth', async (state) => {
    expect(await hashesAt(state, 10, 14)).toEqual([795232640, 2687263030]);
    const { auth, leases } = state.machine;
    const found = Array.from(leases.all(), ({ id, ttl, remainingTtl }) => [
      id.toString(16),
      ttl,
      remainingTtl,
      leases.keysOf(id).all(),
    ]);
    expect(found).toEqual([
      ['7009a28b0fcf0103', 3600, 3300, ['svc/c']],
      ['7009a28b0fcf0105', 86400, 86100, ['bin\x01\xff', 'svc/a']],
      ['7009a28b0fcf0107', 120000, 119700, ['lock/x']],
      ['7009a28b0fcf0109', 7200, 6900, []],
    ]);
    expect([auth.enabled, auth.revision]).toEqual([true, 18]);
    expect(auth.users().map((name) => [name, auth.rolesOf(name)])).toEqual([
      ['alice', ['reader', 'writer']],
      ['bob', ['reader']],
      ['certonly', ['empty']],
      ['root', ['root']],
    ]);
    expect(await compare('alicepw', auth.user('alice')?.passwordHash ?? '')).toBe(true);
    expect(auth.user('certonly')).toMatchObject({ passwordHash: '', noPassword: true });
    expect(auth.roles()).toEqual(['empty', 'reader', 'root', 'writer']);
    expect(auth.permissionsOf('writer')).toEqual([
      { type: 'write', key: 'lock/', rangeEnd: '\0' },
      { type: 'readwrite', key: 'svc/', rangeEnd: 'svc/m' },
    ]);
  });
});

test('values of any size are imported', async () => {
  await imported('large', async (state) => {
    expect(await hashesAt(state, 50, 90, 98)).toEqual([951691713, 4222363872, 2458750268]);
    expect(keysAt(state.store)).toHaveLength(81);
    expect(keysAt(state.store, 50)).toHaveLength(49);
  });
});

test('an alarm is imported with a note; members are not imported', async () => {
  const warnings = await imported('members3', async (state) => {
    expect(await hashesAt(state, 10, 20, 28)).toEqual([845342264, 1857041624, 33730571]);
    expect(state.machine.alarms()).toEqual([{ memberId: 16190939926832543764n, type: 'nospace' }]);
    expect(state.machine.membership.list().map(({ peerUrls }) => peerUrls)).toEqual([['http://localhost:2380']]);
  });
  expect(warnings).toEqual([expect.stringContaining('took over alarms: 1.')]);
});

test('a store whose newest record was compacted away is still at its newest revision', async () => {
  await imported('etcd-3.4', async (state) => {
    expect([state.store.currentRevision, state.store.compactRevision]).toEqual([9, 9]);
    expect(await hashesAt(state, 9)).toEqual([421668219]);
    expect(keysAt(state.store)).toEqual([
      'k/1 = leased (2/7/2)',
      'k/2 = again (3/8/2)',
      'k/5 = v5 (6/6/1)',
      'k/6 = new (8/8/1)',
    ]);
  });
});

test('the mark of a revision that etcdutl has raised is kept, and cannot be read', async () => {
  await imported('bumped', async (state) => {
    expect([state.store.currentRevision, state.store.compactRevision]).toEqual([1019, 1016]);
    expect(await hashesAt(state, 1017, 1018, 1019)).toEqual([2180785908, 424126797, 2751391880]);
    expect(keysAt(state.store)).toHaveLength(5);
  });
});
