/** A replica's connection to members that limit streams, hang, have no leader, or reject its password. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeClusterTls } from '../../cluster/certificates/index.ts';
import { Status } from '../../src/base/index.ts';
import { type Client, connect, type StreamStatus } from '../../src/client/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { asLearner, GrpcProxy, withoutLeader } from '../support/grpc-proxy.ts';
import { takePorts } from '../support/ports.ts';
import { etcd, hasEtcd, type Running, running, watchraft } from '../support/servers.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { replicaOf } from './replicas.ts';

const STREAMS_MAX = 10;

let member: Running;
let direct: Client;

beforeAll(async () => {
  member = await running(watchraft, takePorts(2));
  direct = connect({ endpoints: [member.server.endpoint] });
});
afterAll(async () => {
  direct.close();
  await member[Symbol.asyncDispose]();
});

const replicaBehind = (...proxies: readonly GrpcProxy[]): Promise<Running> =>
  running(replicaOf(proxies.map(({ endpoint }) => endpoint)), takePorts(2));

const clientOf = ({ server }: Running): Client => connect({ endpoints: [server.endpoint], deadlineMs: 60_000 });

interface KeepAliveStream {
  /** Resolves to the TTL of the first response, or to the status if the stream ends before. */
  readonly first: Promise<number | StreamStatus>;
  readonly ended: Promise<StreamStatus>;
}

/** A bare stream, so that nothing but the replica ends it or opens another one. */
function keepAliveStream(client: Client, lease: bigint): KeepAliveStream {
  let onTtl: (ttl: number) => void;
  const ttl = new Promise<number>((resolve) => (onTtl = resolve));
  const ended = new Promise<StreamStatus>((onEnd) => {
    const onMessage = (message: Uint8Array): void => onTtl(Number(pb.LeaseKeepAliveResponse.decode(message).TTL));
    const request = pb.LeaseKeepAliveRequest.fromObject({ ID: String(lease) });
    client
      .rawStream('/etcdserverpb.Lease/LeaseKeepAlive', { onMessage, onEnd })
      .send(pb.LeaseKeepAliveRequest.encode(request).finish());
  });
  return { first: Promise.race([ttl, ended]), ended };
}

test.concurrent('more streams than one connection allows are forwarded, and other calls still work', async () => {
  await using upstream = await running(watchraft, takePorts(2), { flags: [`--max-concurrent-streams=${STREAMS_MAX}`] });
  await using replica = await running(replicaOf([upstream.server.endpoint]), takePorts(2));
  await using client = clientOf(replica);
  const { id } = await client.leaseGrant(600);
  const streams = Array.from({ length: 4 * STREAMS_MAX }, () => keepAliveStream(client, id));
  expect(new Set(await Promise.all(streams.map(({ first }) => first)))).toEqual(new Set([600]));
  await Promise.all(streams.map((_, index) => client.put(`key/${index}`, 'value')));
  expect((await client.get('key/', { prefix: true })).count).toBe(streams.length);
});

test.concurrent('a write whose stream is rejected is sent again, and if that fails it is known to have no effect', async () => {
  await using proxy = await GrpcProxy.start(member.server.endpoint);
  await using replica = await replicaBehind(proxy);
  await using client = clientOf(replica);
  const put = (): Promise<unknown> =>
    client.raw('/etcdserverpb.KV/Put', pb.PutRequest.encode({ key: Buffer.from('refused') }).finish());
  proxy.set(({ method }) => (method === 'Put' && proxy.count('Put') === 1 ? 'refuse' : 'pass'));
  await put();
  proxy.set(({ method }) => (method === 'Put' ? 'refuse' : 'pass'));
  await expect(put()).rejects.toMatchObject({ code: 'connectionFailed', definite: true });
  expect((await direct.get('refused')).kvs[0]?.version).toBe(1);
});

test.concurrent('keepalive streams leave a member that hangs', async () => {
  await using first = await GrpcProxy.start(member.server.endpoint);
  await using second = await GrpcProxy.start(member.server.endpoint);
  await using replica = await replicaBehind(first, second);
  await using client = clientOf(replica);
  const { id } = await direct.leaseGrant(600);
  const stream = keepAliveStream(client, id);
  expect(await stream.first).toBe(600);
  // The connection still acknowledges pings, so it does not end by itself.
  const [used, other] = first.count('LeaseKeepAlive') === 1 ? [first, second] : [second, first];
  used.set(() => 'hang');
  expect(await stream.ended).toMatchObject({ code: Status.unavailable });
  expect(await keepAliveStream(client, id).first).toBe(600);
  expect(other.count('LeaseKeepAlive')).toBe(1);
});

test.concurrent('behind a load balancer it reconnects when its member loses the leader', async () => {
  await using balancer = await GrpcProxy.start(member.server.endpoint);
  await using replica = await replicaBehind(balancer);
  await using client = clientOf(replica);
  const watch = client.watch('balanced');
  await watch.created;
  const partitioned = balancer.connections;
  balancer.set((call) => (call.connection <= partitioned ? withoutLeader(call) : 'pass'));
  const { revision } = await direct.put('balanced', 'new');
  expect((await watch[Symbol.asyncIterator]().next()).value?.kv.modRevision).toBe(revision);
});

test.concurrent('it starts with a learner and a member without a leader first in the list', async () => {
  await using learner = await GrpcProxy.start(member.server.endpoint, asLearner);
  await using leaderless = await GrpcProxy.start(member.server.endpoint, withoutLeader);
  await using voter = await GrpcProxy.start(member.server.endpoint);
  await using replica = await replicaBehind(learner, leaderless, voter);
  await using client = clientOf(replica);
  await client.put('started', 'yes');
  expect([learner.calls.length > 0, leaderless.calls.length > 0, voter.count('Put')]).toEqual([true, true, 1]);
});

test.concurrent('a rejected password is not sent for every request, and its file is read again', async () => {
  await using upstream = await running(watchraft, takePorts(2));
  await using proxy = await GrpcProxy.start(upstream.server.endpoint);
  const file = join(upstream.dataDir, 'password');
  const credentials = { name: 'root', password: 'the-password-of-root' };
  await using root = connect({ endpoints: [upstream.server.endpoint], credentials });
  for (const name of ['root', 'copier']) {
    await root.auth.userAdd(name, `the-password-of-${name}`);
    await root.auth.userGrantRole(name, 'root');
  }
  await root.auth.enable();
  writeFileSync(file, 'the-password-of-copier\n');
  const flags = ['--upstream-user=copier', `--upstream-password-file=${file}`];
  await using replica = await running(replicaOf([proxy.endpoint], flags), takePorts(2));
  await using client = connect({ endpoints: [replica.server.endpoint], credentials });
  await client.put('key', 'value');

  await root.auth.userChangePassword('copier', 'the-password-of-later');
  const before = proxy.count('Authenticate');
  const range = pb.RangeRequest.encode({ key: Buffer.from('key') }).finish();
  for (let i = 0; i < 40; i++)
    await expect(client.raw('/etcdserverpb.KV/Range', range)).rejects.toThrow('authentication failed');
  // Ten logins take over a minute.
  expect(proxy.count('Authenticate') - before).toBeLessThan(10);
  writeFileSync(file, 'the-password-of-later\n');
  expect((await client.get('key')).count).toBe(1);
});

test
  .skipIf(!hasEtcd())
  .concurrent(
    'with a certificate, callers are served while auth is off, and have no user when it is on',
    async ({ expect }) => {
      await withTemporaryDirectory(async (directory) => {
        // The certificate is root's. Debian's etcd 3.4 is one of those that reject an invalid token while auth is off.
        const { flags, client: tls } = await makeClusterTls(directory, ['127.0.0.1']);
        const forClients = flags.filter((flag) => !flag.startsWith('--peer-'));
        await using upstream = await running(etcd, takePorts(2), { flags: forClients, tls });
        const shown = [
          `--upstream-trusted-ca-file=${join(directory, 'ca.pem')}`,
          `--upstream-cert-file=${join(directory, 'client.pem')}`,
          `--upstream-key-file=${join(directory, 'client.key')}`,
        ];
        await using replica = await running(replicaOf([`https://${upstream.server.endpoint}`], shown), takePorts(2));
        await using anybody = clientOf(replica);
        await anybody.put('key', 'value');
        expect((await anybody.get('key')).count).toBe(1);

        await using root = connect({ endpoints: [upstream.server.endpoint], tls });
        await root.auth.userAdd('root', 'the-password-of-root');
        await root.auth.userGrantRole('root', 'root');
        await root.auth.enable();
        // Usually the replica does not know yet that auth is on.
        await expect(anybody.del('key')).rejects.toThrow();
        await expect
          .poll(() => anybody.del('key').catch((error: unknown) => error))
          .toMatchObject({ code: 'userEmpty' });
        expect((await root.get('key')).count).toBe(1);
      });
    },
  );
