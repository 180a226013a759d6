/** Whether a member may begin a cluster, by what the others say. */

import { expect, test } from 'vitest';
import { encodePeerMembers, type PeerMember, type PeerMembers } from '../../src/codec/index.ts';
import { memberIdOf } from '../../src/config/member-id.ts';
import type { ServerConfig } from '../../src/config/server-config.ts';
import type { OpenChannel } from '../../src/peer/index.ts';
import {
  checkFirstStart,
  joinedCluster,
  newCluster,
  rejoinedCluster,
  wasAdded,
} from '../../src/server/bootstrap/new-cluster.ts';
import { MemoryLogger } from '../support/memory-logger.ts';

const identity = { clusterId: 0xc1n, memberId: 3n, name: 'n3', peerUrls: [], clientUrls: [] };
const memberOf = (id: bigint, name: string): PeerMember => ({
  id,
  name,
  peerUrls: [],
  clientUrls: [],
  isLearner: false,
});
const FIRST = [memberOf(1n, 'n1'), memberOf(2n, 'n2')];

test.each([
  ['nobody responds', []],
  ['others begin at the same time', [{ clusterId: 0xc1n, members: [] }]],
  ['it is the last to start', [{ clusterId: 0xc1n, members: [...FIRST, memberOf(3n, '')] }]],
  ['another cluster is at the addresses', [{ clusterId: 0xbadn, members: [...FIRST, memberOf(3n, 'n3')] }]],
])('it may if %s', (_, responses) => {
  expect(() => checkFirstStart(identity, responses)).not.toThrow();
});

test('a member may not begin a cluster if another member knows that it has started before or was removed', () => {
  const behind = { clusterId: 0xc1n, members: [] };
  const started = { clusterId: 0xc1n, members: [...FIRST, memberOf(3n, 'n3')] };
  expect(() => checkFirstStart(identity, [behind, started])).toThrow(
    /^member n3 \(3\) has started before, .* member remove 3, then etcdctl member add n3 /,
  );
  const without = { clusterId: 0xc1n, members: FIRST };
  expect(() => checkFirstStart(identity, [without])).toThrow(/^member n3 \(3\) has been removed/);
});

const at = (id: bigint, name: string, url: string): PeerMember => ({ ...memberOf(id, name), peerUrls: [url] });
const JOINING: ServerConfig = {
  ...({} as ServerConfig),
  name: 'n3',
  initialCluster: ['http://a', 'http://b', 'http://c'].map((url, i) => ({ name: `n${i + 1}`, peerUrls: [url] })),
  advertisePeerUrls: ['http://c'],
  advertiseClientUrls: [],
};
const OTHERS = [at(1n, 'n1', 'http://a'), at(2n, 'n2', 'http://b')];
const response = (...members: readonly PeerMember[]): PeerMembers => ({ clusterId: 0xc1n, members });

test('a joining member gets its id from the others', () => {
  const added = response(...OTHERS, at(3n, '', 'http://c'));
  expect(joinedCluster(JOINING, [response(...OTHERS), added]).identity).toMatchObject({
    memberId: 3n,
    clusterId: 0xc1n,
  });
  // One of them has not heard yet that 3 was removed and added again as 4.
  const behind = response(...OTHERS, at(3n, 'n3', 'http://c'));
  const again = response(...OTHERS, at(4n, '', 'http://c'));
  expect(joinedCluster(JOINING, [behind, again]).identity.memberId).toBe(4n);
  expect(() => joinedCluster(JOINING, [response(...OTHERS)])).toThrow('add it first (member add)');
});

test('a member joins under its new id, even if a lagging member still lists an old one at its address', () => {
  const first = memberIdOf(JOINING.advertisePeerUrls, JOINING.clusterToken);
  const behind = response(...OTHERS, at(first, '', 'http://c'));
  const again = response(...OTHERS, at(4n, '', 'http://c'));
  expect(joinedCluster(JOINING, [behind, again]).identity.memberId).toBe(4n);
  expect(joinedCluster(JOINING, [behind]).identity.memberId).toBe(first);
});

test('a member may not join if another member knows that it has started before', () => {
  const behind = response(...OTHERS, at(3n, '', 'http://c'));
  const started = response(...OTHERS, at(3n, 'n3', 'http://c'));
  expect(() => joinedCluster(JOINING, [behind, started])).toThrow(
    /^member n3 \(3\) has started before, .* member remove 3, then etcdctl member add n3 /,
  );
});

test.each([
  ['it waits for this member, which was added again', 0xc1n, [...OTHERS, at(4n, '', 'http://c')], true],
  ['that one has started, too', 0xc1n, [...OTHERS, at(4n, 'n3', 'http://c')], true],
  ['it waits for this member, and others came or went', 0xbadn, [...OTHERS, at(4n, '', 'http://c')], true],
  ['it knows only the first one', 0xc1n, [...OTHERS, at(3n, 'n3', 'http://c')], false],
  ['it is another cluster, with another member there', 0xbadn, [...OTHERS, at(4n, 'n3', 'http://c')], false],
  ['it has not begun, and has other flags', 0xbadn, [at(5n, '', 'http://a'), at(4n, '', 'http://c')], false],
])('a running cluster has a member to join it: %s', (_, clusterId, members, expected) => {
  const own = { ...identity, peerUrls: ['http://c'] };
  expect(
    wasAdded(own, [
      { clusterId, members: [] },
      { clusterId, members },
    ]),
  ).toBe(expected);
});

/** The members are down until the server has waited this often. */
function unreachable(pauses: number): { readonly openChannel: OpenChannel; readonly pause: () => Promise<void> } {
  let left = pauses;
  const unary = async (): Promise<Uint8Array> => {
    if (left > 0) throw new Error('connection refused');
    return encodePeerMembers(response(...OTHERS, at(3n, '', 'http://c')));
  };
  return {
    openChannel: () => ({ unary, close: () => undefined }) as unknown as ReturnType<OpenChannel>,
    pause: async () => void left--,
  };
}

test('a member that joins waits for a cluster that restarts, and gives up in the end', async () => {
  const joining: ServerConfig = { ...JOINING, initialClusterState: 'existing' };
  const logger = new MemoryLogger();
  const { identity } = await newCluster(joining, { ...unreachable(5), logger });
  expect(identity.memberId).toBe(3n);
  expect(logger.entries.map(({ message }) => message)).toEqual([
    'cannot join the cluster yet; asking its members again',
  ]);
  await expect(newCluster(joining, { ...unreachable(1000), logger })).rejects.toThrow('connection refused');
});

test('a member that has a log is where it was, unless the flag says otherwise', async () => {
  const moved = async (namesPeerUrls: boolean): Promise<readonly string[]> => {
    const config = { ...JOINING, initialClusterState: 'new', namesPeerUrls } as const;
    return (await rejoinedCluster(config, unreachable(1).openChannel)).identity.peerUrls;
  };
  expect(await moved(false)).toEqual([]);
  expect(await moved(true)).toEqual(['http://c']);
});
