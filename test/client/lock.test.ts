import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { HEALTHY, Link, LinkProxy } from '../../cluster/proxy/index.ts';
import {
  type Client,
  ClientError,
  connect,
  FencedError,
  LeaseLostError,
  put,
  textOf,
  txn,
} from '../../src/client/index.ts';
import { GrpcProxy } from '../support/grpc-proxy.ts';
import { takePorts } from '../support/ports.ts';
import { installed, type Running, running } from '../support/servers.ts';

const PORT = takePorts();
const PROXY_PORT = takePorts();

const failureOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => undefined,
    (reason: unknown) => reason,
  );

describe.each(installed())('locks against $name', (target) => {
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

  /** Resolves when so many stand in line. */
  async function queued(name: string, count: number): Promise<void> {
    while ((await client.get(`${name}/`, { prefix: true, countOnly: true })).count < count);
  }

  test('have one holder at a time, in the order of the calls', async () => {
    const order: string[] = [];
    const first = await client.lock('ordered');
    const others = ['b', 'c', 'd'].map(async (who, index) => {
      await queued('ordered', index + 1);
      await using lock = await client.lock('ordered');
      order.push(who);
      expect(lock.isHeld).toBe(true);
      expect(lock.revision).toBeGreaterThan(first.revision);
    });
    await queued('ordered', 4);
    order.push('a');
    await first.release();
    expect(first.isHeld).toBe(false);
    await Promise.all(others);
    expect(order).toEqual(['a', 'b', 'c', 'd']);
    expect((await client.get('ordered/', { prefix: true })).count).toBe(0);
  });

  test('a call that gives up leaves the queue', async () => {
    await using _held = await client.lock('busy');
    expect(await failureOf(client.lock('busy', { timeoutMs: 0 }))).toMatchObject({ code: 'deadlineExceeded' });
    expect(await failureOf(client.lock('busy', { timeoutMs: 100 }))).toBeInstanceOf(ClientError);
    const abort = new AbortController();
    const reason = new Error('enough');
    const waiting = failureOf(client.lock('busy', { signal: abort.signal }));
    await queued('busy', 2);
    abort.abort(reason);
    expect(await waiting).toBe(reason);
    await queued('busy', 1);
    expect((await client.get('busy/', { prefix: true })).count).toBe(1);
  });

  test('fence writes, whichever member they use', async () => {
    const lock = await client.within('team-a/').lock('fenced');
    const elsewhere = client.within('team-b/');
    const { revision } = await elsewhere.put('x', '1', { fence: lock });
    expect((await elsewhere.get('x')).kvs[0]?.modRevision).toBe(revision);
    const both = await client.txn({ success: [] }, { fence: lock });
    expect(both).toMatchObject({ kind: 'txn', succeeded: true });
    expect(await elsewhere.update('x', (old) => `${textOf(old ?? Buffer.of())}2`, { fence: lock })).toMatchObject({
      value: Buffer.from('12'),
    });
    // As from a holder who does not know yet that it is lost.
    await client.leaseRevoke(lock.lease);
    const fenced = { fence: lock, prevKv: true };
    const other = { fence: { key: lock.key, revision: 1 } };
    await expect(client.txn({ failure: [put('x', '3', fenced)] }, other)).rejects.toThrow('one fence');
    const writes = [
      () => elsewhere.put('x', '3', { fence: lock }),
      () => elsewhere.del('x', { fence: lock }),
      () => elsewhere.txn({ success: [] }, { fence: lock }),
      () => elsewhere.txn({ success: [txn({ success: [put('x', '3', fenced)] })] }),
      () => elsewhere.update('x', () => '4', { fence: lock }),
    ];
    for (const write of writes) expect(await failureOf(write())).toBeInstanceOf(FencedError);
    expect(textOf((await elsewhere.get('x')).kvs[0]?.value ?? Buffer.of())).toBe('12');
  });

  test('report their loss at once', async () => {
    const lock = await client.lock('lost', { ttl: 2 });
    const lost = new Promise((resolve) => lock.signal.addEventListener('abort', () => resolve(lock.signal.reason)));
    await client.leaseRevoke(lock.lease);
    expect(String(await lost)).toContain('LeaseLostError');
    expect(lock.isHeld).toBe(false);
    await lock.release();
  });

  test.each([
    ['lock', () => client.lock('deleted', { ttl: 600 })],
    ['leadership', () => client.election('deleted').campaign('host', { ttl: 600 })],
  ])('a %s is lost when its key is deleted by hand', async (_kind, take) => {
    const first = await take();
    await client.put('held-with-it', '', { lease: first.lease });
    const next = take();
    await client.del(first.key);
    await using second = await next;
    await expect.poll(() => first.signal.reason).toBeInstanceOf(LeaseLostError);
    expect([first.isHeld, second.isHeld]).toEqual([false, true]);
    await expect.poll(async () => (await client.get('held-with-it')).count).toBe(0);
  });

  test('notice what happened while they were disconnected', async () => {
    await using proxy = await GrpcProxy.start(server.server.endpoint);
    await using remote = connect({ endpoints: [proxy.endpoint] });
    const [lost, kept] = [await remote.lock('gap/lost', { ttl: 600 }), await remote.lock('gap/kept', { ttl: 600 })];
    const barrier = client.barrier('gap/barrier');
    await barrier.hold();
    const reads = proxy.count('Range');
    const passed = remote.barrier('gap/barrier').wait();
    await expect.poll(() => proxy.count('Range')).toBeGreaterThan(reads);
    await remote.get('after the read of the barrier');
    proxy.set(() => 'stopped');
    await barrier.release();
    await barrier.hold();
    await client.compact((await client.del(lost.key)).revision);
    proxy.set(() => 'pass');
    await passed;
    await expect.poll(() => lost.signal.reason).toBeInstanceOf(LeaseLostError);
    expect(kept.isHeld).toBe(true);
  });

  test('of a closed client are lost when their TTL has passed, unless they were released', async () => {
    const other = connect({ endpoints: [server.server.endpoint] });
    await other.lock('closed');
    const waiting = failureOf(other.lock('closed'));
    await queued('closed', 2);
    const released = await other.lock('released', { ttl: 4 });
    await released.release();
    const held = await other.lock('left', { ttl: 4 });
    other.close();
    // A listener may end the process with an error, which a clean shutdown must not cause.
    expect(held.signal.aborted).toBe(false);
    await expect.poll(() => held.signal.aborted).toBe(true);
    expect([held.isHeld, released.signal.aborted]).toEqual([false, false]);
    expect(held.signal.reason).toMatchObject({ code: 'canceled', message: 'the client is closed' });
    expect(await waiting).toMatchObject({ code: 'canceled' });
  });

  test('are waited for with another lease when that of the waiter is lost', async () => {
    const held = await client.lock('requeued');
    const waiting = client.lock('requeued', { ttl: 3 });
    await queued('requeued', 2);
    const { kvs } = await client.get('requeued/', { prefix: true, sort: { by: 'create', order: 'ascend' } });
    await client.leaseRevoke(kvs[1]?.lease ?? 0n);
    await queued('requeued', 2);
    await held.release();
    await using lock = await waiting;
    expect(lock.isHeld).toBe(true);
  });

  test('are given up in time also by one who can reach no server', async () => {
    const link = new Link();
    const proxy = await LinkProxy.listen({
      listen: { host: '127.0.0.1', port: PROXY_PORT },
      target: { host: '127.0.0.1', port: PORT },
      routeOf: async () => ({ forth: link, back: link }),
    });
    onTestFinished(() => proxy.close());
    // Its calls would last longer than the test may take.
    const remote = connect({ endpoints: [`127.0.0.1:${PROXY_PORT}`], deadlineMs: 600_000 });
    onTestFinished(() => remote.close());
    await using _held = await client.lock('far');
    const abort = new AbortController();
    const waiting = failureOf(remote.lock('far', { signal: abort.signal }));
    await queued('far', 2);
    link.set({ ...HEALTHY, cut: true });
    const reason = new Error('enough');
    abort.abort(reason);
    expect(await waiting).toBe(reason);
  });

  test('are shared for reading, and exclusive for writing', async () => {
    const readers = [await client.readLock('book'), await client.readLock('book')];
    const writer = client.writeLock('book');
    await queued('book', 3);
    // A reader that comes after a waiting writer waits as well, or the writer might wait for ever.
    expect(await failureOf(client.readLock('book', { timeoutMs: 0 }))).toMatchObject({ code: 'deadlineExceeded' });
    for (const reader of readers) await reader.release();
    await (await writer).release();
    await (await client.readLock('book', { timeoutMs: 0 })).release();
  });

  test('a barrier delays waiting calls until it is released', async () => {
    const barrier = client.barrier('ready');
    await barrier.wait();
    await barrier.hold();
    expect(await failureOf(barrier.wait({ timeoutMs: 0 }))).toMatchObject({ code: 'deadlineExceeded' });
    let isOpen = false;
    const waiting = client
      .barrier('ready')
      .wait()
      .then(() => expect(isOpen).toBe(true));
    await client.get('ready');
    isOpen = true;
    await barrier.release();
    await waiting;
  });

  test('a release lets the waiters pass, also if the barrier is held again at once', async () => {
    const barrier = client.barrier('rounds');
    await barrier.hold();
    const held = await client.get('rounds');
    await barrier.release();
    await barrier.hold();
    // The waiter has looked before the release.
    const waiter = client.within('');
    vi.spyOn(waiter, 'get').mockResolvedValueOnce(held);
    await expect(waiter.barrier('rounds').wait()).resolves.toBeUndefined();
  });

  test('the keys of a session exist as long as the session', async () => {
    const session = await client.session({ ttl: 5 });
    await client.put('worker', 'here', { lease: session.lease });
    expect(session.isAlive).toBe(true);
    await session.close();
    await session.close();
    expect([session.isAlive, session.signal.aborted]).toEqual([false, false]);
    expect((await client.get('worker')).count).toBe(0);
  });
});
