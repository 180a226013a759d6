import { afterEach, expect, test, vi } from 'vitest';
import type { ReportedHash } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { Alarm } from '../../src/machine/index.ts';
import { differing } from '../../src/node/maintenance/store-comparison.ts';
import { MemoryCluster, type MemoryMember } from '../support/memory-cluster.ts';

const EVERY_MS = 5000;

let cluster: MemoryCluster;

async function started(): Promise<{ leader: MemoryMember; followers: readonly MemoryMember[] }> {
  cluster = new MemoryCluster(3, { settings: { corruptCheckMs: EVERY_MS } });
  await cluster.start();
  const leader = await cluster.leader();
  await cluster.settled(put(leader, 'a'));
  return { leader, followers: cluster.followers() };
}

afterEach(async () => {
  await cluster?.end();
});

function put({ node }: MemoryMember, key: string): Promise<unknown> {
  const request = pb.PutRequest.encode({ key: Buffer.from(key), value: Buffer.from('v') }).finish();
  return node.propose({ kind: 'put', request });
}

/** Gives the member's hashes another value than its store has. */
function corrupt({ node }: MemoryMember, times = Number.POSITIVE_INFINITY): void {
  const hashKv = node.hashKv.bind(node);
  let left = times;
  vi.spyOn(node, 'hashKv').mockImplementation(async (revision) => {
    const right = await hashKv(revision);
    return left-- > 0 ? { ...right, hash: right.hash ^ 1 } : right;
  });
}

const alarms = ({ node }: MemoryMember): readonly Alarm[] => node.status().alarms;

test('equal stores raise no alarm, also while they are written and compacted', async () => {
  const { leader } = await started();
  const hashed = cluster.members.map(({ node }) => vi.spyOn(node, 'hashKv'));
  for (let i = 0; i < 40; i++) {
    await cluster.settled(put(leader, `k${i % 3}`));
    if (i % 10 === 9) {
      const request = pb.CompactionRequest.encode({ revision: leader.node.revision - 2 }).finish();
      await cluster.settled(leader.node.propose({ kind: 'compaction', request }));
    }
    await cluster.pass(EVERY_MS / 10);
  }
  for (const spy of hashed) expect(spy.mock.calls.length).toBeGreaterThan(1);
  expect(alarms(leader)).toEqual([]);
});

test('a store that differs from the majority raises the alarm CORRUPT of its member, and stops writes', async () => {
  const { leader, followers } = await started();
  const [follower] = followers as [MemoryMember];
  corrupt(follower);
  await cluster.until(() => alarms(leader).length > 0);
  expect(alarms(leader)).toEqual([{ memberId: follower.id, type: 'corrupt' }]);
  const outcome = await cluster.settled(put(leader, 'b'));
  expect(outcome).toMatchObject({ ok: false, error: 'corrupt' });
});

test('a single difference is not believed', async () => {
  const { leader, followers } = await started();
  corrupt(followers[0] as MemoryMember, 1);
  const hashed = vi.spyOn(leader.node, 'hashKv');
  await cluster.until(() => hashed.mock.calls.length > 2);
  expect(alarms(leader)).toEqual([]);
});

const at = (hash: number, compactRevision = -1): ReportedHash => ({ hash, compactRevision });

test.each<[string, readonly (readonly [bigint, ReportedHash | undefined])[], readonly bigint[]]>([
  [
    'all equal',
    [
      [1n, at(7)],
      [2n, at(7)],
      [3n, at(7)],
    ],
    [],
  ],
  [
    'one differs',
    [
      [1n, at(7)],
      [2n, at(7)],
      [3n, at(8)],
    ],
    [3n],
  ],
  [
    'the leader differs',
    [
      [1n, at(8)],
      [2n, at(7)],
      [3n, at(7)],
    ],
    [1n],
  ],
  [
    'two of five',
    [
      [1n, at(7)],
      [2n, at(8)],
      [3n, at(7)],
      [4n, at(9)],
      [5n, at(7)],
    ],
    [2n, 4n],
  ],
  [
    'no majority',
    [
      [1n, at(7)],
      [2n, at(8)],
      [3n, undefined],
    ],
    [0n],
  ],
  [
    'no responses',
    [
      [1n, at(7)],
      [2n, undefined],
      [3n, undefined],
    ],
    [],
  ],
  [
    'compacted meanwhile',
    [
      [1n, at(7, 5)],
      [2n, at(8, 6)],
      [3n, at(7, 5)],
    ],
    [],
  ],
])('who differs: %s', (_name, hashes, expected) => {
  expect(differing(1n, new Map(hashes))).toEqual(expected);
});
