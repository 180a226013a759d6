/**
 * The client of most programs in Node, `etcd3` from npm, unchanged, on three members: each thing through another one of
 * them.
 */

import { once } from 'node:events';
import { Etcd3, EtcdLockFailedError } from 'etcd3';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startCluster, type TestCluster } from '../support/test-cluster.ts';

let cluster: TestCluster;
/** Each at a member of its own. */
let clients: readonly [Etcd3, Etcd3, Etcd3];

beforeAll(async () => {
  // The last test waits for another leader.
  cluster = await startCluster({ flags: ['--election-timeout=3000'] });
  const clientAt = (number: number): Etcd3 => new Etcd3({ hosts: `http://${cluster.endpoints[number] ?? ''}` });
  clients = [clientAt(0), clientAt(1), clientAt(2)];
});

afterAll(async () => {
  for (const client of clients) client.close();
  await cluster[Symbol.asyncDispose]();
});

test('keys: written through one member, read through the others', async () => {
  const [one, two, three] = clients;
  await one.put('k/a').value('1');
  await two.put('k/b').value(Buffer.of(0, 255));
  expect(await three.get('k/a').string()).toBe('1');
  expect(await one.get('k/b').buffer()).toEqual(Buffer.of(0, 255));
  expect(await two.get('k/none')).toBeNull();
  expect(await three.getAll().prefix('k/').sort('Key', 'Descend').keys()).toEqual(['k/b', 'k/a']);
  const written = await one.if('k/a', 'Version', '==', 1).then(two.put('k/a').value('2')).commit();
  expect(written.succeeded).toBe(true);
  const rejected = await three.if('k/a', 'Value', '==', '1').then(three.put('k/a').value('3')).commit();
  expect(rejected.succeeded).toBe(false);
  expect((await two.delete().prefix('k/')).deleted).toBe('2');
  await expect(one.put('').value('x')).rejects.toThrow('key is not provided');
});

test('a software transaction is repeated after a conflict', async () => {
  const [one, two, three] = clients;
  await one.put('count').value(0);
  const add = (client: Etcd3): Promise<void> =>
    client.stm({ retries: 100 }).transact(async (tx) => {
      const count = await tx.get('count').number();
      await tx.put('count').value((count ?? 0) + 1);
    });
  await Promise.all([one, two, three, one, two, three].map(add));
  expect(await two.get('count').number()).toBe(6);
});

test('a watch gets writes through other members in order, and nothing after its cancellation', async () => {
  const [one, two, three] = clients;
  const watcher = await one.watch().prefix('w/').create();
  const received: string[] = [];
  const last = new Promise<void>((resolve) => {
    watcher.on('put', ({ key, value }) => received.push(`${String(key)}=${String(value)}`));
    watcher.on('delete', ({ key }) => {
      received.push(`-${String(key)}`);
      resolve();
    });
  });
  for (let i = 0; i < 50; i++) await (i % 2 === 0 ? two : three).put(`w/${i % 3}`).value(i);
  await two.delete().key('w/0');
  await last;
  expect(received).toEqual([...Array.from({ length: 50 }, (_, i) => `w/${i % 3}=${i}`), '-w/0']);
  await watcher.cancel();
  const again = await three.watch().key('w/1').startRevision('1').create();
  const [first] = (await once(again, 'put')) as [{ value: Buffer }];
  expect(first.value.toString()).toBe('1');
  await again.cancel();
});

test('keys exist as long as their lease', async () => {
  const [one, two] = clients;
  const lease = one.lease(5);
  await lease.put('leased').value('here');
  await once(lease, 'keepaliveSucceeded');
  expect(await two.get('leased').string()).toBe('here');
  await lease.revoke();
  expect(await two.get('leased').string()).toBeNull();
});

test('a lock has one holder at a time', async () => {
  const [one, two, three] = clients;
  const held = await one.lock('door').ttl(30).acquire();
  await expect(two.lock('door').acquire()).rejects.toThrow(EtcdLockFailedError);
  await held.release();
  expect(await three.lock('door').do(() => 'inside')).toBe('inside');
});

test('an election has one leader at a time, and observers see it', async () => {
  const [one, two, three] = clients;
  const first = one.election('chair', 30).campaign('first');
  await once(first, 'elected');
  const observer = await three.election('chair').observe();
  expect(observer.leader()).toBe('first');
  const second = two.election('chair', 30).campaign('second');
  const followed = new Promise<void>((resolve) => {
    observer.on('change', (leader) => {
      if (leader === 'second') resolve();
    });
  });
  const elected = once(second, 'elected');
  await first.resign();
  await elected;
  await followed;
  await second.resign();
  await observer.cancel();
});

test('a client with all endpoints continues when a member fails', async () => {
  const { leader = '' } = await cluster.untilReady();
  const client = new Etcd3({ hosts: cluster.endpoints.map((endpoint) => `http://${endpoint}`) });
  const watcher = await client.watch().key('after').create();
  const received = once(watcher, 'put') as Promise<[{ value: Buffer }]>;
  await cluster.kill(leader);
  for (;;) {
    const failed = await client
      .put('after')
      .value('all')
      .then(
        () => false,
        () => true,
      );
    if (!failed) break;
  }
  expect((await received)[0].value.toString()).toBe('all');
  client.close();
});
