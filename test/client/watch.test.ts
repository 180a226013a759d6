import { once } from 'node:events';
import { Readable } from 'node:stream';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import {
  type Client,
  CompactedError,
  connect,
  put,
  type Watch,
  WatchCanceledError,
  type WatchEvent,
} from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { installed, type Running, running } from '../support/servers.ts';

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

const describeEvent = (event: WatchEvent): string =>
  `${event.type} ${text(event.kv.key)}=${text(event.kv.value).slice(0, 8)}`;

/** The first `count` events of a watch, as text. Leaves the watch open. */
async function take(watch: Watch, count: number): Promise<string[]> {
  const seen: string[] = [];
  const batches = watch.batches();
  while (seen.length < count) {
    const next = await batches.next();
    if (next.done === true) break;
    seen.push(...next.value.events.map(describeEvent));
  }
  return seen;
}

describe.each(installed())('a watch on $name', (target) => {
  let server: Running;
  let client: Client;
  let prefix = '';
  let count = 0;

  beforeAll(async () => {
    server = await running(target, takePorts());
  });
  afterAll(async () => {
    await server[Symbol.asyncDispose]();
  });
  beforeEach(() => {
    client = connect({ endpoints: [server.server.endpoint] });
    prefix = `w${++count}/`;
  });
  afterEach(() => {
    client.close();
  });

  test('reports later events in order, with the previous values', async () => {
    await client.put(`${prefix}a`, 'before');
    const watch = client.watch(prefix, { prefix: true, prevKv: true });
    const revision = await watch.created;
    expect(watch.nextRevision).toBe(revision + 1);
    await client.put(`${prefix}a`, 'after');
    await client.del(`${prefix}a`);
    const events: WatchEvent[] = [];
    for await (const event of watch) {
      events.push(event);
      if (events.length === 2) break;
    }
    expect(events.map((event) => event.type)).toEqual(['put', 'delete']);
    expect(events.map((event) => text(event.previous?.value ?? Buffer.of()))).toEqual(['before', 'after']);
    expect(watch.ended).toBe(true);
  });

  test('ends when its reader leaves while it waits for an event', async () => {
    const readers = [(watch: Watch) => watch[Symbol.asyncIterator](), (watch: Watch) => watch.batches()];
    for (const read of readers) {
      const watch = client.watch(prefix, { prefix: true });
      await watch.created;
      const reader = read(watch);
      const next = reader.next();
      expect(await reader.return()).toEqual({ done: true, value: undefined });
      expect(await next).toEqual({ done: true, value: undefined });
      expect(watch.ended).toBe(true);
    }
    const stream = Readable.from(client.watch(prefix, { prefix: true }));
    stream.resume();
    const closed = once(stream, 'close');
    stream.destroy();
    await closed;
  });

  test('makes more watches at once than it requests at a time', async () => {
    const watches = Array.from({ length: 700 }, (_, i) => client.watch(`${prefix}${i}`));
    const left = [10, 300, 699];
    for (const i of left) watches[i]?.cancel();
    const created = await Promise.allSettled(watches.map((watch) => watch.created));
    expect(created.flatMap(({ status }, i) => (status === 'rejected' ? [i] : []))).toEqual(left);
    const last = watches[698] as Watch;
    const seen = take(last, 1);
    await client.put(`${prefix}699`, 'nobody');
    await client.put(`${prefix}698`, 'last');
    expect(await seen).toEqual([`put ${prefix}698=last`]);
    for (const watch of watches) watch.cancel();
  });

  test('reads history from a revision on, the events of one revision in one batch', async () => {
    const { revision } = await client.put(`${prefix}a`, '1');
    await client.txn({ success: [put(`${prefix}b`, '2'), put(`${prefix}c`, '3')] });
    const watch = client.watch(prefix, { prefix: true, startRevision: revision + 1 });
    const first = await watch.batches().next();
    expect(first.done === false && first.value.events.map(describeEvent)).toEqual([
      `put ${prefix}b=2`,
      `put ${prefix}c=3`,
    ]);
    expect(watch.nextRevision).toBe(revision + 2);
  });

  test('shares a stream with others that have their own keys and filters', async () => {
    const stream = client.watchStream();
    const keys = Array.from({ length: 50 }, (_, i) => stream.watch(`${prefix}${i}`));
    const deletes = stream.watch(prefix, { prefix: true, filters: ['noPut'] });
    await Promise.all([...keys, deletes].map((watch) => watch.created));
    for (let i = 0; i < 50; i++) await client.put(`${prefix}${i}`, String(i));
    await client.del(`${prefix}7`);
    expect(await take(deletes, 1)).toEqual([`delete ${prefix}7=`]);
    for (const [i, watch] of keys.entries()) expect(await take(watch, 1)).toEqual([`put ${prefix}${i}=${i}`]);
  });

  test('joins fragments', async () => {
    const value = Buffer.alloc(600_000, 'x');
    for (let i = 0; i < 6; i++) await client.put(`${prefix}${i}`, value);
    const watch = client.watch(prefix, { prefix: true, prevKv: true, fragment: true, bufferBytesMax: 16_000_000 });
    await watch.created;
    // With what was there before, this one revision is 3.6 MB. The server sends some 2 MiB at once.
    await client.del(prefix, { prefix: true });
    const first = await watch.batches().next();
    expect(first.done === false && first.value.events.map(({ previous }) => previous?.value.length)).toEqual(
      Array.from({ length: 6 }, () => 600_000),
    );
  });

  test('fails with the oldest available revision if its own was compacted', async () => {
    const { revision } = await client.put(`${prefix}a`, '1');
    await client.put(`${prefix}a`, '2');
    await client.compact(revision + 1);
    const error = await take(client.watch(`${prefix}a`, { startRevision: revision }), 1).catch(
      (reason: unknown) => reason,
    );
    expect(error).toBeInstanceOf(CompactedError);
    expect(error).toMatchObject({ compactRevision: revision + 1 });
  });

  test("fails with the server's reason, while the others continue", async () => {
    const stream = client.watchStream();
    const rejected = stream.watch('b', { end: 'a' });
    const accepted = stream.watch(`${prefix}a`);
    await expect(rejected.created).rejects.toThrow(WatchCanceledError);
    await accepted.created;
    await client.put(`${prefix}a`, '1');
    expect(await take(accepted, 1)).toEqual([`put ${prefix}a=1`]);
  });

  test('ends when it is cancelled, and with the reason when it is aborted', async () => {
    const watch = client.watch(`${prefix}a`);
    await watch.created;
    watch.cancel();
    expect(await take(watch, 1)).toEqual([]);
    const abort = new AbortController();
    const aborted = client.watch(`${prefix}a`, { signal: abort.signal });
    await aborted.created;
    const reason = new Error('enough');
    abort.abort(reason);
    await expect(take(aborted, 1)).rejects.toBe(reason);
  });

  test('holds the stream back while it is not read, and loses nothing', async () => {
    const watch = client.watchStream().watch(prefix, { prefix: true, bufferBytesMax: 64 * 1024 });
    const revision = await watch.created;
    const value = Buffer.alloc(64 * 1024, 'x');
    const puts = 400;
    for (let i = 0; i < puts; i++) await client.put(`${prefix}${i}`, value);
    // 26 MB were written; what was received stays near the buffer's size and what HTTP/2 holds on the way.
    const received = watch.nextRevision - 1 - revision;
    expect(received).toBeLessThan(puts / 2);
    const seen = await take(watch, puts);
    expect(seen).toEqual(Array.from({ length: puts }, (_, i) => `put ${prefix}${i}=xxxxxxxx`));
  });

  test("gets the server's revision for a progress request", async () => {
    const watch = client.watchStream().watch(`${prefix}a`);
    await watch.created;
    const { revision } = await client.put(`${prefix}other`, '1');
    const stream = client.watchStream();
    const requested = stream.watch(`${prefix}a`);
    await requested.created;
    stream.requestProgress();
    const next = await requested.batches().next();
    expect(next.done === false && next.value).toEqual({ revision, events: [] });
    expect(requested.nextRevision).toBe(revision + 1);
  });
});

describe.each(installed())('a watch across a crash of $name', (target) => {
  test('continues without losing or repeating events', async () => {
    const port = takePorts();
    const first = await running(target, port);
    onTestFinished(() => first[Symbol.asyncDispose]());
    const client = connect({ endpoints: [first.server.endpoint] });
    try {
      const stream = client.watchStream();
      const watch = stream.watch('k', { prefix: true, startRevision: 1 });
      const idle = stream.watch('never');
      await idle.created;
      for (let i = 0; i < 20; i++) await client.put(`k${i}`, String(i));
      expect((await take(watch, 20)).length).toBe(20);
      await first.server.kill('SIGKILL');
      const second = target.start(port, first.dataDir);
      onTestFinished(async () => void (await (await second).kill('SIGKILL')));
      await second;
      for (let i = 20; i < 40; i++) await client.put(`k${i}`, String(i));
      expect(await take(watch, 20)).toEqual(Array.from({ length: 20 }, (_, i) => `put k${i + 20}=${i + 20}`));
      expect(stream.reconnections).toBeGreaterThan(0);
      expect(watch.nextRevision).toBe(42);
    } finally {
      client.close();
    }
  });
});
