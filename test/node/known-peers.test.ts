/**
 * The addresses that a member tries: also those of a leader that was added while the member was down, and not those of
 * removed members.
 */

import { afterEach, expect, test } from 'vitest';
import { encodeMembershipChange, Membership } from '../../src/machine/index.ts';
import { KnownPeers } from '../../src/node/membership/known-peers.ts';
import type { PeerAddress, PeerTransport } from '../../src/peer/index.ts';
import { configurationOf } from '../../src/raft/index.ts';

let notified: readonly PeerAddress[] = [];
afterEach(() => {
  notified = [];
});

const transport = { setPeers: (peers: readonly PeerAddress[]) => (notified = peers) } as unknown as PeerTransport;

const memberOf = (
  id: bigint,
): { id: bigint; name: string; peerUrls: string[]; clientUrls: string[]; isLearner: false } => ({
  id,
  name: `m${id}`,
  peerUrls: [`http://m${id}:2380`],
  clientUrls: [],
  isLearner: false,
});

function known(): { peers: KnownPeers; membership: Membership } {
  const membership = new Membership({ members: [memberOf(1n), memberOf(2n)], removed: [9n] });
  return { peers: new KnownPeers({ transport, identity: { memberId: 1n }, peers: [] }, () => membership), membership };
}

test('an unknown peer is reached at the address that it gives, until the log has one', () => {
  const { peers, membership } = known();
  peers.met({ id: '3', urls: ['http://says:2380'] });
  expect(notified).toEqual([
    { id: '2', urls: ['http://m2:2380'] },
    { id: '3', urls: ['http://says:2380'] },
  ]);
  membership.change({ added: [memberOf(3n)], removed: [], proposal: 0 });
  peers.changed(1);
  expect(notified.find(({ id }) => id === '3')).toEqual({ id: '3', urls: ['http://m3:2380', 'http://says:2380'] });
  membership.change({ added: [], removed: [3n], proposal: 0 });
  peers.changed(1);
  expect(notified.map(({ id }) => id)).toEqual(['2']);
});

test('removed peers are not accepted, and the number of unknown ones is limited', () => {
  const { peers } = known();
  peers.met({ id: '9', urls: ['http://m9:2380'] });
  expect(notified).toEqual([]);
  for (let id = 16; id < 100; id++) peers.met({ id: id.toString(16), urls: [] });
  expect(notified).toHaveLength(17);
});

test('a member that was added and removed is not contacted', () => {
  const { peers, membership } = known();
  const data = encodeMembershipChange({ proposal: 0, added: [memberOf(3n)], removed: [] });
  const configuration = configurationOf(['1', '2', '3']);
  peers.logged([{ kind: 'configuration', index: 7, term: 1, configuration, data }]);
  expect(notified.map(({ id }) => id)).toEqual(['3', '2']);
  membership.change({ added: [], removed: [3n], proposal: 0 });
  peers.changed(8);
  expect(notified.map(({ id }) => id)).toEqual(['2']);
});

test('a member with a new address is reached there as well, until the log has it', () => {
  const { peers, membership } = known();
  peers.met({ id: '2', urls: ['http://m2:2380'] });
  expect(notified).toEqual([]);
  peers.met({ id: '2', urls: ['http://moved:2380'] });
  expect(notified).toEqual([{ id: '2', urls: ['http://m2:2380', 'http://moved:2380'] }]);
  membership.setPeerUrls(2n, ['http://moved:2380']);
  peers.changed(1);
  expect(notified).toEqual([{ id: '2', urls: ['http://moved:2380'] }]);
});
