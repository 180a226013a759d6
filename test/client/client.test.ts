import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import {
  type Client,
  ClientError,
  connect,
  del,
  type GetOptions,
  get,
  put,
  type ScanOptions,
  txn,
} from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { installed, type Running, running } from '../support/servers.ts';

/** Nothing listens there. */
const NOBODY = `127.0.0.1:${takePorts(1)}`;

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

const keysOf = async (client: Client, key: string, options: GetOptions): Promise<string[]> =>
  (await client.get(key, options)).kvs.map((kv) => text(kv.key));

describe.each(installed())('the client against $name', (target) => {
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

  test('puts, gets and deletes', async () => {
    const first = await client.put('kv/a', '1');
    const second = await client.put('kv/a', '2', { prevKv: true });
    expect(second.revision).toBe(first.revision + 1);
    expect(text(second.previous?.value ?? Buffer.of())).toBe('1');
    const read = await client.get('kv/a');
    expect(read.count).toBe(1);
    expect(read.kvs[0]).toMatchObject({ createRevision: first.revision, modRevision: second.revision, version: 2 });
    const old = await client.get('kv/a', { revision: first.revision });
    expect(old.kvs.map((kv) => text(kv.value))).toEqual(['1']);
    const gone = await client.del('kv/', { prefix: true, prevKv: true });
    expect(gone.deleted).toBe(1);
    expect(gone.previous.map((kv) => text(kv.value))).toEqual(['2']);
    expect((await client.get('kv/a')).kvs).toEqual([]);
  });

  test('names ranges by end, prefix and from-key', async () => {
    for (const key of ['r/a', 'r/b', 'r/c', 'r0']) await client.put(key, key);
    expect(await keysOf(client, 'r/a', { end: 'r/c' })).toEqual(['r/a', 'r/b']);
    expect(await keysOf(client, 'r/', { prefix: true })).toEqual(['r/a', 'r/b', 'r/c']);
    expect(await keysOf(client, 'r/c', { fromKey: true })).toEqual(['r/c', 'r0']);
    expect(await keysOf(client, 'r/', { prefix: true, sort: { by: 'key', order: 'descend' }, limit: 2 })).toEqual([
      'r/c',
      'r/b',
    ]);
    expect((await keysOf(client, '', { prefix: true })).length).toBeGreaterThanOrEqual(4);
  });

  test('carries out one branch of a transaction, and transactions within it', async () => {
    const results = await client.txn({
      compare: [{ key: 'txn/a', target: 'create', result: '=', to: 0 }],
      success: [put('txn/a', 'new'), txn({ success: [put('txn/b', 'inner'), get('txn/a')] }), del('txn/none')],
      failure: [get('txn/a')],
    });
    expect(results.succeeded).toBe(true);
    expect(results.results.map((result) => result.kind)).toEqual(['put', 'txn', 'del']);
    const inner = results.results[1];
    expect(inner?.kind === 'txn' && inner.results.map((result) => result.kind)).toEqual(['put', 'get']);
    const again = await client.txn({
      compare: [{ key: 'txn/', prefix: true, target: 'value', result: '=', to: 'new' }],
      failure: [get('txn/', { prefix: true })],
    });
    expect(again.succeeded).toBe(false);
    const read = again.results[0];
    expect(read?.kind === 'get' && read.count).toBe(2);
  });

  test('scans a range a page at a time, at one revision', async () => {
    for (let i = 10; i < 35; i++) await client.put(`scan/${i}`, 'before');
    const seen: string[] = [];
    for await (const kv of client.scan('scan/', { prefix: true, pageKeys: 10 })) {
      if (seen.length === 0) await client.put('scan/30', 'after');
      seen.push(`${text(kv.key)}=${text(kv.value)}`);
    }
    expect(seen).toEqual(Array.from({ length: 25 }, (_, i) => `scan/${i + 10}=before`));
  });

  test.each<[ScanOptions, string]>([
    [{ limit: 5 }, 'a b c d e'],
    [{ limit: 2, revision: 0 }, 'a b'],
    [{ sort: { by: 'key', order: 'descend' } }, 'f e d c b a'],
    [{ sort: { by: 'value', order: 'ascend' }, limit: 4 }, 'f e d c'],
  ])('scans with %j as it reads with it', async (options, keys) => {
    for (const [at, key] of Array.from('abcdef').entries()) await client.put(`some/${key}`, `${9 - at}`);
    const seen: string[] = [];
    for await (const kv of client.scan('some/', { prefix: true, pageKeys: 2, ...options })) seen.push(text(kv.key));
    expect(seen.map((key) => key.slice('some/'.length)).join(' ')).toBe(keys);
  });

  test('takes values as programs in JavaScript pass them', async () => {
    const given = (options: Record<string, unknown>): ScanOptions => options;
    for (const key of ['js/a', 'js/b', 'js/c']) await client.put(key, key);
    const options = given({
      prefix: 1,
      sort: { by: 'key', order: 'desc' },
      signal: null,
      deadlineMs: '5000',
      limit: 2,
    });
    expect(await keysOf(client, 'js/', options)).toEqual(['js/c', 'js/b']);
    expect((await client.get('js/a', given({ keysOnly: 'false', serializable: 'yes' }))).kvs[0]?.value).toHaveLength(4);
    const seen: string[] = [];
    for await (const kv of client.scan('js/', given({ prefix: true, pageKeys: '1' }))) seen.push(text(kv.key));
    expect(seen).toEqual(['js/a', 'js/b', 'js/c']);
    const read = client.get.bind(client) as (key: string) => Promise<unknown>;
    expect(await Promise.all(['js/a', 'js/b'].map(read))).toHaveLength(2);
    const lock = await client.lock('of-js', given({ timeoutMs: '5000', signal: null }));
    await lock.release();
  });

  test('rejects with the status, the text and the code of the table', async () => {
    const error = await client.get('a', { revision: 1_000_000 }).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(ClientError);
    expect(error).toMatchObject({ status: 11, code: 'futureRevision', definite: true });
    await expect(client.put('', 'v')).rejects.toThrow('etcdserver: key is not provided');
  });

  test('aborts a call with the reason of its signal', async () => {
    const reason = new Error('enough');
    await expect(client.get('a', { signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
    const abort = new AbortController();
    const call = client.get('a', { signal: abort.signal });
    abort.abort(reason);
    await expect(call).rejects.toBe(reason);
  });

  test('finds the endpoint that responds', async () => {
    const failover = connect({ endpoints: [NOBODY, server.server.endpoint] });
    try {
      const { revision } = await failover.put('failover', 'works');
      expect((await failover.get('failover')).kvs[0]?.modRevision).toBe(revision);
    } finally {
      failover.close();
    }
  });

  test('says that a write was not sent if no endpoint responds, and why', async () => {
    // The time ends between two attempts, or during one.
    const deadlines = Array.from({ length: 50 }, (_, n) => 1000 + 7 * n);
    await Promise.all(
      deadlines.map(async (deadlineMs) => {
        const lonely = connect({ endpoints: [NOBODY], deadlineMs });
        const error = await lonely.put('a', 'b').catch((reason: unknown) => reason);
        lonely.close();
        expect(error).toMatchObject({ code: 'connectionFailed', definite: true });
        expect(String(error)).toContain('ECONNREFUSED');
      }),
    );
  });

  test('gives up in time although the clock is set back', async () => {
    const begun = Date.now();
    const lonely = connect({ endpoints: [NOBODY], deadlineMs: 200 });
    const call = lonely.put('a', 'b').catch((reason: unknown) => reason);
    const now = vi.spyOn(Date, 'now').mockReturnValue(begun - 3_600_000);
    expect(await call).toMatchObject({ code: 'connectionFailed' });
    now.mockRestore();
    lonely.close();
  });

  test('says that a write had no effect if it was too large, or the client closed', async () => {
    const large = await client.put('a', Buffer.alloc(3_000_000)).catch((reason: unknown) => reason);
    expect(large).toMatchObject({ code: 'resourceExhausted', definite: true });
    const closed = connect({ endpoints: [server.server.endpoint] });
    closed.close();
    const late = await closed.put('a', 'b').catch((reason: unknown) => reason);
    expect(late).toMatchObject({ code: 'canceled', definite: true });
  });

  test("returns the member's status and its hash", async () => {
    const status = await client.status();
    expect(status.leader).toBe(status.memberId);
    const { hash } = await client.hashKv();
    expect((await client.hashKv()).hash).toBe(hash);
    await client.put('hash', String(hash));
    expect((await client.hashKv()).hash).not.toBe(hash);
  });
});
