/** A replica, and a replica of that replica, have the same history as their upstream. */

import { expect, test } from 'vitest';
import { SeededPrng } from '../../src/base/index.ts';
import { connect, get } from '../../src/client/index.ts';
import { FRESH_SEED } from '../support/fresh-seed.ts';
import { takePorts } from '../support/ports.ts';
import { running } from '../support/servers.ts';
import { RandomWrites } from './random-writes.ts';
import { historyOf, replicaOf, stateOf, UPSTREAM, UPSTREAMS } from './replicas.ts';

const UPSTREAM_PORT = takePorts();
const FIRST_PORT = takePorts();
const SECOND_PORT = takePorts();

test.each(UPSTREAMS)('replicas of $name have its history', async (target) => {
  await using upstream = await running(target, UPSTREAM_PORT);
  const { endpoint } = upstream.server;
  await using client = connect({ endpoints: [endpoint] });
  const writes = new RandomWrites(client, new SeededPrng(FRESH_SEED));
  await writes.write(80);
  await writes.compact();

  await using first = await running(replicaOf([endpoint]), FIRST_PORT);
  await using one = connect({ endpoints: [first.server.endpoint] });
  // The first replica forwards these writes.
  const forwarded = new RandomWrites(one, new SeededPrng(FRESH_SEED + 1));
  const from = writes.compacted;
  const until = from + 120;
  const live = historyOf(one, from, until);
  await forwarded.write(40);
  await using second = await running(replicaOf([first.server.endpoint]), SECOND_PORT);
  await using two = connect({ endpoints: [second.server.endpoint] });
  while (Math.max(writes.revision, forwarded.revision) < until) await writes.write(20);

  const { revision } = await client.put('last', '');
  const history = await historyOf(client, from, revision);
  const context = `WATCHRAFT_FRESH_SEED=${FRESH_SEED}`;
  expect(await live, context).toEqual(await historyOf(client, from, until));
  for (const replica of [one, two]) {
    expect(await historyOf(replica, from, revision), context).toEqual(history);
    for (const at of [from, Math.floor((from + revision) / 2), revision]) {
      expect(await stateOf(replica, at), context).toEqual(await stateOf(client, at));
    }
  }
});

test.each(UPSTREAMS)('a linearizable read fails at a revision that $name has just compacted', async (target) => {
  await using upstream = await running(target, UPSTREAM_PORT);
  await using replica = await running(replicaOf([upstream.server.endpoint]), FIRST_PORT);
  await using direct = connect({ endpoints: [upstream.server.endpoint] });
  await using client = connect({ endpoints: [replica.server.endpoint] });
  await direct.put('k', 'first');
  const reads = [
    (revision: number) => client.get('k', { revision }),
    (revision: number) => client.txn({ success: [get('k', { revision })] }),
  ];
  for (const read of reads) {
    const { revision } = await direct.put('k', 'next');
    await read(revision - 1);
    await direct.compact(revision);
    await expect(read(revision - 1)).rejects.toThrow(/compacted/);
    await read(revision);
  }
});

test('a read after a write or a compaction through the same replica sees it', async () => {
  await using upstream = await running(UPSTREAM, UPSTREAM_PORT);
  await using replica = await running(replicaOf([upstream.server.endpoint]), FIRST_PORT);
  await using client = connect({ endpoints: [replica.server.endpoint] });
  for (let i = 0; i < 50; i++) {
    await client.put('k', String(i));
    const { kvs } = await client.get('k', { serializable: true });
    expect(kvs.map(({ value }) => value.toString())).toEqual([String(i)]);
  }
  await using direct = connect({ endpoints: [upstream.server.endpoint] });
  expect(await client.hashKv()).toEqual(await direct.hashKv());
  await client.compact(20);
  await expect(client.get('k', { revision: 19 })).rejects.toThrow(/compacted/);
});
