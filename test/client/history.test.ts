/** Views, watches and observers of a server that comes back with another history. */

import { describe, expect, test } from 'vitest';
import { type Client, connect, textOf } from '../../src/client/index.ts';
import { GrpcProxy } from '../support/grpc-proxy.ts';
import { takePorts } from '../support/ports.ts';
import { installed, running } from '../support/servers.ts';

/** Writes the same keys at the same revisions in each history. */
async function fill(client: Client, value: string): Promise<void> {
  await client.put('config/a', value);
  await client.put('boss/1', value);
}

describe.concurrent.each(installed())('$name', (target) => {
  test.for([
    ['a lower revision', 0],
    ['a higher revision', 20],
  ] as const)('comes back with %s and other values', async ([, morePuts], { expect }) => {
    const port = takePorts(2);
    await using before = await running(target, port);
    await using proxy = await GrpcProxy.start(before.server.endpoint);
    await using client = connect({ endpoints: [proxy.endpoint] });
    const watch = client.watch('config/a');
    await watch.created;
    const events = watch[Symbol.asyncIterator]();
    await fill(client, 'old');
    await client.put('config/gone', 'old');
    for (let i = 0; i < 5; i++) await client.put('other', 'x');
    await events.next();
    const view = await client.view('config/', { parse: String });
    const changes: string[] = [];
    view.on('change', ({ type, key }) => changes.push(`${type} ${key}`));
    const leaders = client.election('boss').observe();
    const nextLeader = async (): Promise<string> => textOf((await leaders.next()).value?.value ?? Buffer.of());
    expect(await nextLeader()).toBe('old');
    const leader = nextLeader();
    const event = events.next().catch((error: unknown) => error);

    proxy.set(() => 'stopped');
    await before.server.kill('SIGKILL');
    await using after = await running(target, port);
    await using direct = connect({ endpoints: [after.server.endpoint] });
    await fill(direct, 'new');
    for (let i = 0; i < morePuts; i++) await direct.put('other', 'y');
    proxy.set(() => 'pass');

    await expect.poll(() => [...view]).toEqual([['config/a', 'new']]);
    expect(await leader).toBe('new');
    expect(await event).toMatchObject({ name: 'CompactedError', historyChanged: true });
    await view.reached((await direct.put('config/b', 'later')).revision);
    await expect.poll(() => changes).toEqual(['put config/a', 'delete config/gone', 'put config/b']);
    await leaders.return();
  });

  test('keeps its history: watches and views miss no change, and repeat none', async () => {
    await using server = await running(target, takePorts(2));
    await using proxy = await GrpcProxy.start(server.server.endpoint);
    await using direct = connect({ endpoints: [server.server.endpoint] });
    await using client = connect({ endpoints: [proxy.endpoint] });
    const view = await client.view('key', { parse: String });
    const viewed: unknown[] = [];
    view.on('change', ({ value }) => viewed.push(value));
    const watch = client.watch('key');
    await watch.created;
    const events = watch[Symbol.asyncIterator]();
    const next = async (): Promise<string> => textOf((await events.next()).value?.kv.value ?? Buffer.of());
    await view.reached((await direct.put('key', '1')).revision);
    expect(await next()).toBe('1');

    proxy.set(() => 'stopped');
    await direct.put('key', '2');
    const { revision } = await direct.put('key', '3');
    proxy.set(() => 'pass');
    expect([await next(), await next()]).toEqual(['2', '3']);
    await view.reached(revision);
    expect(viewed).toEqual(['1', '2', '3']);
  });
});
