/** A client within a prefix, and what is convenient: updates, JSON, results that print. */

import { inspect } from 'node:util';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type Client, connect, get, json, jsonOf, put, textOf } from '../../src/client/index.ts';
import { REAL_CLOCK } from '../../src/clock/index.ts';
import { takePorts } from '../support/ports.ts';
import { type Running, running, watchraft } from '../support/servers.ts';

let server: Running;
let client: Client;
let team: Client;

beforeAll(async () => {
  server = await running(watchraft, takePorts());
  client = connect({ endpoints: [server.server.endpoint] });
  team = client.within('team-a/');
});
afterAll(async () => {
  client.close();
  await server[Symbol.asyncDispose]();
});

const keysOf = (kvs: readonly { readonly key: Uint8Array }[]): string[] => kvs.map(({ key }) => textOf(key));

test('requests and responses have keys without the prefix', async () => {
  await client.put('team-b/x', 'not ours');
  const watch = team.watch('', { prefix: true, startRevision: 1, prevKv: true });
  await team.put('x', '1');
  const { previous } = await team.put('x', '2', { prevKv: true });
  expect(keysOf(previous ? [previous] : [])).toEqual(['x']);
  expect(keysOf((await client.get('team-a/', { prefix: true })).kvs)).toEqual(['team-a/x']);
  const { succeeded, results } = await team.txn({
    compare: [{ key: 'x', target: 'value', result: '=', to: '2' }],
    success: [put('y', '1'), get('', { prefix: true })],
  });
  expect(succeeded).toBe(true);
  expect(results[1]?.kind === 'get' && keysOf(results[1].kvs)).toEqual(['x', 'y']);
  const scanned: string[] = [];
  for await (const { key } of team.scan('', { fromKey: true, pageKeys: 1 })) scanned.push(textOf(key));
  expect(scanned).toEqual(['x', 'y']);
  expect(keysOf((await team.del('', { prefix: true, prevKv: true })).previous)).toEqual(['x', 'y']);
  expect((await client.get('team-b/x')).count).toBe(1);
  const received: string[] = [];
  for await (const { type, kv, previous: before } of watch) {
    received.push(`${type} ${textOf(kv.key)} ${before ? textOf(before.key) : '-'}`);
    if (received.length === 5) break;
  }
  expect(received).toEqual(['put x -', 'put x x', 'put y -', 'delete x x', 'delete y y']);
});

test('a watch from the empty key begins at the first key within the prefix', async () => {
  const watch = team.watch('', { end: 'z' });
  await watch.created;
  await client.put('a', 'not ours');
  await team.put('first', '1');
  for await (const { kv } of watch) {
    expect(textOf(kv.key)).toBe('first');
    break;
  }
  await team.del('first');
});

test('leases, locks, elections and nested prefixes respect the prefix', async () => {
  await using session = await team.session();
  await team.put('worker', 'here', { lease: session.lease });
  await client.put('team-b/other', 'here', { lease: session.lease });
  const { keys } = await team.leaseTimeToLive(session.lease, { keys: true });
  expect(keys.map((key) => textOf(key))).toEqual(['worker']);
  await using _lock = await team.lock('job');
  await using _leadership = await team.within('inner/').election('boss').campaign('me');
  const all = keysOf((await client.get('team-a/', { prefix: true })).kvs);
  expect(all.map((key) => key.replace(/[0-9a-f]{8,}$/, '*'))).toEqual([
    'team-a/inner/boss/*',
    'team-a/job/*',
    'team-a/worker',
  ]);
});

test('concurrent updates are all counted', async () => {
  const add = (old: Uint8Array | undefined): string => json((jsonOf<number>(old) ?? 0) + 1);
  await Promise.all(Array.from({ length: 20 }, () => team.update('count', add)));
  expect(jsonOf((await team.get('count')).kvs[0]?.value)).toBe(20);
});

test('only one of several creates a key, and an existing one stays', async () => {
  const created = await Promise.all(['a', 'b', 'c'].map((who) => team.create('once', who)));
  expect(created.filter(Boolean)).toHaveLength(1);
  const [once] = (await team.get('once')).kvs;
  expect([textOf(once?.value ?? ''), once?.version]).toEqual([['a', 'b', 'c'][created.indexOf(true)], 1]);
});

test('an update can delete a key, skips unchanged values, and keeps the lease', async () => {
  await using session = await team.session();
  const { revision } = await team.put('u', '1', { lease: session.lease });
  expect(await team.update('u', (old) => old ?? null)).toMatchObject({ revision, value: Buffer.from('1') });
  await team.update('u', async () => '2');
  expect((await team.get('u')).kvs[0]).toMatchObject({ lease: session.lease, version: 2 });
  expect(await team.update('u', () => null)).toMatchObject({ value: undefined });
  expect((await team.get('u')).count).toBe(0);
  await expect(team.update('u', () => undefined as never)).rejects.toThrow('the new value must be text or bytes');
});

test('an update writes bytes that were changed in place, and a lease for the same value', async () => {
  await using session = await team.session();
  await team.put('in-place', Buffer.of(1));
  await team.update('in-place', (old) => old?.fill(2) ?? null);
  await team.update('in-place', (old) => old ?? null, { lease: session.lease });
  expect((await team.get('in-place')).kvs[0]).toMatchObject({ value: Buffer.of(2), lease: session.lease });
});

test('results print as text and go into JSON', async () => {
  const { revision } = await team.put('p', 'text');
  await team.put('q', Buffer.of(0xff));
  const { kvs } = await team.get('p', { end: 'r' });
  const fields = `createRevision: ${revision}, modRevision: ${revision}, version: 1, lease: 0n`;
  expect(inspect(kvs[0], { breakLength: Infinity })).toBe(`KeyValue { key: 'p', value: 'text', ${fields} }`);
  expect(JSON.parse(JSON.stringify(kvs))).toMatchObject([
    { key: 'p', value: 'text', modRevision: revision, lease: '0' },
    { key: 'q', value: { base64: '/w==' } },
  ]);
  const status = await client.status();
  expect(JSON.parse(JSON.stringify(status))).toMatchObject({ leader: String(status.leader), errors: [] });
  expect(JSON.parse(JSON.stringify(await client.memberList()))).toMatchObject({
    members: [{ id: String(status.memberId) }],
  });
  expect(inspect(team)).toBe(`Client { endpoints: [ '${server.server.endpoint}' ], within: 'team-a/' }`);
});

test.each([60_000, '60000'])(
  'an update is repeated until a deadline of %j, its own or that of its client',
  async (ms) => {
    const deadlineMs = ms as number;
    await using lazyCommit = connect({ endpoints: [server.server.endpoint], deadlineMs });
    for (const [who, options] of [
      [client, { deadlineMs }],
      [lazyCommit, {}],
    ] as const) {
      using now = vi.spyOn(REAL_CLOCK, 'now');
      let attempts = 0;
      const change = async (): Promise<string> => {
        now.mockImplementation(() => performance.now() + 11_000);
        if (++attempts === 1) await client.put('contested', 'theirs');
        return 'ours';
      };
      await who.update('contested', change, options);
      expect(attempts).toBe(2);
    }
  },
);
