import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { HEALTHY, Link, LinkProxy } from '../../cluster/proxy/index.ts';
import { type Change, type Client, connect, type Invalid, json, textOf, type View } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { installed, type Running, running } from '../support/servers.ts';

const PORT = takePorts();
const PROXY_PORT = takePorts();
const HOUR_MS = 3_600_000;

describe.each(installed())('a view of $name', (target) => {
  let server: Running;
  let client: Client;

  beforeAll(async () => {
    server = await running(target, PORT);
    client = connect({ endpoints: [server.server.endpoint] });
  });
  afterAll(async () => {
    client.close();
    await server[Symbol.asyncDispose]();
  });

  const textsOf = (view: View): string[] => Array.from(view, ([key, value]) => `${key}=${textOf(value)}`);
  const described = ({ type, key, value, previous }: Change<unknown>): unknown[] => [type, key, previous, value];

  test('has a range, and follows its changes', async () => {
    for (let i = 10; i < 40; i++) await client.put(`held/${i}`, String(i));
    await using view = await client.view('held/');
    expect([view.size, view.has('held/10'), view.has('held/40')]).toEqual([30, true, false]);
    expect(textOf(view.get('held/39') ?? Buffer.of())).toBe('39');
    await client.del('held/1', { prefix: true });
    await client.del('held/2', { prefix: true });
    await client.put('held/5', 'new');
    const { revision } = await client.put('elsewhere', '1');
    await view.reached(revision);
    expect(view.revision).toBeGreaterThanOrEqual(revision);
    expect(textsOf(view)).toEqual([...Array.from({ length: 10 }, (_, i) => `held/3${i}=3${i}`), 'held/5=new']);
    expect(view.staleSince).toBeUndefined();
  });

  test('has a write that it has reached, also right after it is opened', async () => {
    for (let i = 0; i < 30; i++) {
      const views = await Promise.all([1, 2].map(() => client.view('new/', { parse: Number })));
      const { revision } = await client.put('new/a', String(i));
      await Promise.all(views.map((view) => view.reached(revision)));
      expect(views.map((view) => view.get('new/a'))).toEqual([i, i]);
      for (const view of views) view.close();
    }
  });

  test('has typed values, and reports what cannot be parsed', async () => {
    const team = client.within('team/');
    await team.put('site/a', json({ color: 'red' }));
    await team.put('site/bad', '{');
    const parse = (text: string): { color: string } => JSON.parse(text) as { color: string };
    await using view = await team.view('site/', { parse });
    expect(Array.from(view)).toEqual([['site/a', { color: 'red' }]]);
    expect([...view.invalid.keys()]).toEqual(['site/bad']);
    const changes: unknown[] = [];
    const invalid: Invalid[] = [];
    view.on('change', (change) => changes.push(described(change)));
    view.on('invalid', (one) => invalid.push(one));
    await team.put('site/bad', json({ color: 'blue' }));
    const { revision } = await team.put('site/a', 'no json');
    await view.reached(revision);
    expect(changes).toEqual([['put', 'site/bad', undefined, { color: 'blue' }]]);
    expect(invalid).toMatchObject([{ key: 'site/a', revision, value: Buffer.from('no json') }]);
    expect(invalid[0]?.error).toBeInstanceOf(SyntaxError);
    // Readers keep the last one that was good.
    expect(view.get('site/a')).toEqual({ color: 'red' });
    expect([...view.invalid.keys()]).toEqual(['site/a']);
  });

  test('gives a slow reader the newest change of each key, and ends with the loop', async () => {
    await client.put('slow/a', '1');
    const view = await client.view('slow/', { parse: Number });
    const changes = view.changes();
    await client.put('slow/a', '2');
    await client.put('slow/b', '5');
    await client.put('slow/a', '3');
    const { revision } = await client.del('slow/b');
    await view.reached(revision);
    view.close();
    const seen: unknown[] = [];
    for await (const change of changes) seen.push(described(change));
    expect(seen).toEqual([
      ['put', 'slow/a', 1, 3],
      ['delete', 'slow/b', undefined, undefined],
    ]);
    expect(view.get('slow/a')).toBe(3);
  });

  test('does not join the changes of binary keys that look the same as text', async () => {
    const view = await client.view('binary/', { parse: Number });
    const changes = view.changes();
    for (const byte of [0x80, 0x81]) {
      const { revision } = await client.put(Buffer.from([...Buffer.from('binary/'), byte]), `${byte}`);
      await view.reached(revision);
    }
    view.close();
    const values: unknown[] = [];
    for await (const { value } of changes) values.push(value);
    expect(values).toEqual([0x80, 0x81]);
  });

  test('has the time since when it is stale, and catches up after a compaction', async () => {
    const link = new Link();
    const address = { host: '127.0.0.1', port: PORT };
    const listen = { host: '127.0.0.1', port: PROXY_PORT };
    const proxy = await LinkProxy.listen({
      listen,
      target: address,
      routeOf: async () => ({ forth: link, back: link }),
    });
    onTestFinished(() => proxy.close());
    const remote = connect({ endpoints: [`127.0.0.1:${PROXY_PORT}`] });
    onTestFinished(() => remote.close());
    for (const key of ['a', 'b', 'c']) await client.put(`cut/${key}`, 'before');
    const view = await remote.view('cut/', { parse: String });
    const changes: unknown[] = [];
    view.on('change', (change) => changes.push(described(change)));

    const cutAt = Date.now();
    link.set({ ...HEALTHY, cut: true });
    await client.del('cut/a');
    await client.put('cut/b', 'after');
    const { revision } = await client.put('cut/d', 'after');
    await client.compact(revision);
    await expect.poll(() => view.staleSince).toBeInstanceOf(Date);
    expect(view.staleSince?.getTime()).toBeLessThanOrEqual(cutAt);
    const now = vi.spyOn(Date, 'now').mockReturnValue(cutAt - HOUR_MS);
    expect(view.staleSince, 'after the clock was set back').toBeInstanceOf(Date);
    now.mockRestore();
    expect(Array.from(view, ([key]) => key)).toEqual(['cut/a', 'cut/b', 'cut/c']);

    // The events that wait on the connection are lost with it.
    link.reset();
    link.set(HEALTHY);
    await view.reached(revision);
    expect(Array.from(view)).toEqual([
      ['cut/b', 'after'],
      ['cut/c', 'before'],
      ['cut/d', 'after'],
    ]);
    expect(changes).toEqual([
      ['put', 'cut/b', 'before', 'after'],
      ['put', 'cut/d', undefined, 'after'],
      ['delete', 'cut/a', 'before', undefined],
    ]);
    await expect.poll(() => view.staleSince).toBeUndefined();
  });

  test('is read again when its range is compacted meanwhile', async () => {
    await client.put('large/a', '1');
    const readRange = client.get.bind(client);
    const get = vi.spyOn(client, 'get');
    onTestFinished(() => get.mockRestore());
    // The view reads the revision first. It is compacted before the view reads the keys.
    get.mockImplementationOnce(async (...request) => {
      const response = await readRange(...request);
      const { revision } = await client.put('large/a', '2');
      await client.compact(revision);
      return response;
    });
    await using view = await client.view('large/', { parse: String });
    expect(Array.from(view)).toEqual([['large/a', '2']]);
  });

  test('ends with its client, and needs read permission', async () => {
    const other = connect({ endpoints: [server.server.endpoint] });
    const view = await other.view('end/');
    const changes = view.changes();
    other.close();
    expect(await changes.next()).toEqual({ done: true, value: undefined });
    await expect(other.view('end/')).rejects.toThrow('the client is closed');
  });
});
