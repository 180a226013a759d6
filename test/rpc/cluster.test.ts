import { expect, test } from 'vitest';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { clusterMethods } from '../../src/rpc/cluster.ts';
import { FakeMember } from '../support/fake-member.ts';
import { FakeCall } from './watch/conversation.ts';

async function add(url: string): Promise<readonly string[]> {
  const member = new FakeMember();
  const method = new Map(clusterMethods(member)).get('/etcdserverpb.Cluster/MemberAdd');
  if (method?.kind !== 'unary') throw new Error('MemberAdd is no unary method');
  await method.handler(pb.MemberAddRequest.encode({ peerURLs: [url], isLearner: true }).finish(), new FakeCall());
  return member.calls;
}

const URLS = ['http://host:80', 'https://[::1]:443/', 'unix:///run/n2.sock', 'unixs://n2.sock', 'unix://n2:2380'];

test.each(URLS)('a peer URL may name the default port, or a socket: %s', async (url) => {
  expect(await add(url)).toEqual([`add ${url} learner`]);
});

test.each(['unix://', 'unix:', 'http://host', 'http://host:1/path'])('%s is no peer URL', async (url) => {
  await expect(add(url)).rejects.toMatchObject({ code: 'badMemberUrls' });
});
