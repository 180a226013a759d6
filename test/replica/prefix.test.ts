/** A replica that copies a part of the keys forwards calls for the others. Clients do not see the difference. */

import { expect, test } from 'vitest';
import { connect, put, textOf, type WatchEvent } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { running } from '../support/servers.ts';
import { replicaOf, UPSTREAM } from './replicas.ts';

const UPSTREAM_PORT = takePorts();
const REPLICA_PORT = takePorts();

const RACES = 100;

async function first(count: number, events: AsyncIterable<WatchEvent>): Promise<string[]> {
  const seen: string[] = [];
  for await (const { kv } of events) if (seen.push(`${textOf(kv.key)} ${kv.modRevision}`) === count) break;
  return seen;
}

test('reads, watches and transactions are served where their keys are', async () => {
  await using upstream = await running(UPSTREAM, UPSTREAM_PORT);
  await using direct = connect({ endpoints: [upstream.server.endpoint] });
  for (const key of ['/a/1', '/b/1', '/c/1']) await direct.put(key, '1'); // 2, 3, 4
  await direct.compact(3);
  const flags = ['--prefix=/a/', '--prefix', '/c/'];
  await using replica = await running(replicaOf([upstream.server.endpoint], flags), REPLICA_PORT);
  await using client = connect({ endpoints: [replica.server.endpoint] });

  const metrics = await (await fetch(`http://${replica.server.endpoint}/metrics`)).text();
  expect(metrics).toContain('\netcd_debugging_mvcc_keys_total 2\n');

  // One stream has watchers on both sides, created alternately.
  const stream = client.watchStream();
  const keys = ['/a/', '/b/', '/c/', '/', '/a/2', '/b/2'];
  const watches = keys.map((key) => stream.watch(key, { prefix: true, startRevision: 4 }));
  await Promise.all(watches.map(({ created }) => created));
  const counts = [1, 1, 2, 4, 1, 1];
  const received = Promise.all(watches.map((watch, at) => first(counts[at] ?? 0, watch)));
  await client.put('/a/2', '2'); // 5
  await client.txn({ success: [put('/b/2', '2'), put('/c/2', '2')] }); // 6
  expect(await received).toEqual([
    ['/a/2 5'],
    ['/b/2 6'],
    ['/c/1 4', '/c/2 6'],
    ['/c/1 4', '/a/2 5', '/b/2 6', '/c/2 6'],
    ['/a/2 5'],
    ['/b/2 6'],
  ]);

  // Progress requests race with writes on both sides. No watcher's progress is below what it has received.
  const racing = ['/a/', '/b/'].map((key) => stream.watch(key, { prefix: true }));
  await Promise.all(racing.map(({ created }) => created));
  const last = 6 + 2 * RACES;
  const positions = racing.map(async (watch) => {
    const seen: number[] = [];
    for await (const { revision, events } of watch.batches()) {
      seen.push(events.at(-1)?.kv.modRevision ?? revision);
      if (events.length === 0 && revision === last) break;
    }
    return seen;
  });
  for (let i = 0; i < RACES; i++) {
    const writes = [direct.put('/a/2', String(i)), direct.put('/b/3', String(i))];
    stream.requestProgress();
    await Promise.all(writes);
  }
  let isDone = false;
  const all = Promise.all(positions).finally(() => (isDone = true));
  await expect.poll(() => (stream.requestProgress(), isDone)).toBe(true);
  for (const seen of await all) expect(seen).toEqual(seen.toSorted((a, b) => a - b));
  const { revision } = await direct.put('/b/3', 'last');
  stream.close();

  for (const serializable of [true, false]) {
    for (const [prefix, count] of [
      ['/a/', 2],
      ['/b/', 3],
      ['/', 7],
    ] as const) {
      expect((await client.get(prefix, { prefix: true, serializable })).count).toBe(count);
    }
  }
  // A revision without changes to the copied keys arrives too.
  expect((await client.get('/a/1', { revision })).revision).toBe(revision);
});

test('large responses of the upstream arrive whole, through gRPC and as JSON', async () => {
  await using upstream = await running(UPSTREAM, takePorts(2));
  await using replica = await running(replicaOf([upstream.server.endpoint], ['--prefix=/a/']), takePorts(2));
  await using client = connect({ endpoints: [replica.server.endpoint] });
  const value = 'v'.repeat(1024 * 1024);
  await client.put('/b/1', value);
  expect((await client.get('/b/1')).kvs[0]?.value.length).toBe(value.length);
  const response = await fetch(`http://${replica.server.endpoint}/v3/kv/put`, {
    method: 'POST',
    body: JSON.stringify({ key: btoa('/b/1'), value: '', prev_kv: true }),
  });
  expect(await response.json()).toMatchObject({ prev_kv: { value: btoa(value) } });
});
