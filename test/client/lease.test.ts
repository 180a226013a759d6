import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Client, connect, type KeyValue, LeaseLostError } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { installed, type Running, running } from '../support/servers.ts';

const aborted = (signal: AbortSignal): Promise<unknown> =>
  new Promise((resolve) => {
    if (signal.aborted) resolve(signal.reason);
    signal.addEventListener('abort', () => resolve(signal.reason), { once: true });
  });

// The tests wait for real TTLs, so those of both servers run at the same time.
describe.concurrent.each(installed())('leases of the client against $name', (target) => {
  let server: Running;
  let client: Client;

  beforeAll(async () => {
    server = await running(target, takePorts());
    client = connect({ endpoints: [server.server.endpoint] });
  });
  afterAll(async () => {
    client.close();
    await server[Symbol.asyncDispose]();
  });

  test('an id without a sign is kept alive', async () => {
    const id = 2n ** 63n + 5n;
    await client.leaseGrant(100, { id });
    const alive = client.keepAlive(id);
    expect(await alive.begun).toBe(100);
    alive.stop();
    await client.leaseRevoke(id);
  });

  test('grants, describes, lists and revokes', async () => {
    const { id, ttl } = await client.leaseGrant(100);
    expect([id > 0n, ttl]).toEqual([true, 100]);
    expect(await client.leaseGrant(60, { id: -5n })).toEqual({ id: -5n, ttl: 60 });
    await client.put('a', '1', { lease: id });
    expect((await client.get('a')).kvs[0]?.lease).toBe(id);
    const time = await client.leaseTimeToLive(id, { keys: true });
    expect(time).toMatchObject({ grantedTtl: 100, keys: [Buffer.from('a')] });
    expect(time.ttl).toBeGreaterThan(90);
    expect(await client.leaseList()).toEqual(expect.arrayContaining([id, -5n]));
    await client.leaseRevoke(id);
    await client.leaseRevoke(-5n);
    expect(await client.leaseList()).not.toContain(id);
    expect((await client.get('a')).count).toBe(0);
    expect(await client.leaseTimeToLive(id)).toEqual({ ttl: -1, grantedTtl: 0, keys: [] });
    await expect(client.leaseRevoke(id)).rejects.toMatchObject({ code: 'leaseNotFound' });
    await expect(client.put('a', '1', { lease: id })).rejects.toMatchObject({ code: 'leaseNotFound' });
  });

  test('a registered key is written again when its lease is lost, until it is closed', async () => {
    const registration = await client.register('services/1', 'here', { ttl: 2 });
    const read = async (): Promise<KeyValue | undefined> => (await client.get('services/1')).kvs[0];
    const first = await read();
    expect(first).toMatchObject({ value: Buffer.from('here') });
    expect(registration.isRegistered).toBe(true);
    const startRevision = (first?.modRevision ?? 0) + 1;
    await client.leaseRevoke(first?.lease ?? 0n);
    for await (const { kv } of client.watch('services/1', { startRevision, filters: ['noDelete'] })) {
      expect([kv.lease === first?.lease, kv.version]).toEqual([false, 1]);
      break;
    }
    expect(registration.failure).toBeUndefined();
    await registration.close();
    await registration.close();
    expect([await read(), registration.isRegistered]).toEqual([undefined, false]);
  });

  test('a registration ends with its client, and is rejected without a server', async () => {
    const other = connect({ endpoints: [server.server.endpoint] });
    const registration = await other.register('services/2', 'here', { ttl: 2 });
    other.close();
    await registration.close();
    await expect(other.register('services/2', 'here')).rejects.toMatchObject({ code: 'canceled' });
  });

  test('a lease lives while it is kept alive, and ends when that is stopped', async ({ expect }) => {
    // Longer than a process stands still on a busy machine.
    const { id } = await client.leaseGrant(6);
    await client.put('b', '1', { lease: id });
    const alive = client.keepAlive(id);
    const ttl = await alive.begun;
    const endsAt = alive.aliveUntil;
    // Renewed at a time at which it would have ended.
    await expect.poll(() => alive.aliveUntil).toBeGreaterThan(endsAt + 1000 * ttl);
    expect((await client.get('b')).count).toBe(1);
    alive.stop();
    for await (const event of client.watch('b', { startRevision: 1, filters: ['noPut'] })) {
      expect(event.type).toBe('delete');
      break;
    }
    expect(alive.signal.aborted).toBe(false);
  });

  test('a keepalive reports that its lease does not exist', async () => {
    const { id } = await client.leaseGrant(12);
    const alive = client.keepAlive(id);
    await alive.begun;
    await client.leaseRevoke(id);
    const reason = await aborted(alive.signal);
    expect(reason).toBeInstanceOf(LeaseLostError);
    expect(String(reason)).toContain('the server says that it is gone');
    const never = client.keepAlive(12_345n);
    await expect(never.begun).rejects.toThrow('the lease 3039 is lost');
    expect(never.signal.aborted).toBe(true);
  });

  test('a lease without responses is lost after its TTL', async () => {
    const alone = await running(target, takePorts());
    const cut = connect({ endpoints: [alone.server.endpoint] });
    try {
      const { id } = await cut.leaseGrant(5);
      const alive = cut.keepAlive(id);
      await alive.begun;
      await alone.server.kill('SIGKILL');
      expect(String(await aborted(alive.signal))).toContain('no server has answered in time');
    } finally {
      cut.close();
      await alone[Symbol.asyncDispose]();
    }
  });
});
