import { expect, test } from 'vitest';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { clusterMethods } from '../../src/rpc/cluster.ts';
import { FakeMember } from '../support/fake-member.ts';
import { FakeCall } from './watch/conversation.ts';

test.each(['http://host:80', 'https://[::1]:443/'])('a peer URL may name the default port: %s', async (url) => {
  const member = new FakeMember();
  const method = new Map(clusterMethods(member)).get('/etcdserverpb.Cluster/MemberAdd');
  if (method?.kind !== 'unary') throw new Error('MemberAdd is no unary method');
  await method.handler(pb.MemberAddRequest.encode({ peerURLs: [url], isLearner: true }).finish(), new FakeCall());
  expect(member.asked).toEqual([`add ${url} learner`]);
});
