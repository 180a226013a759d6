/** A client uses another member if one hangs, rejects or is down, and retries no write that may have had an effect. */

import { createServer, type Socket } from 'node:net';
import { afterAll, expect, test } from 'vitest';
import { Status } from '../../src/base/index.ts';
import { type Client, connect } from '../../src/client/index.ts';
import { FakeEndpoint, hang, type Reaction, reject, respond } from './fake-endpoint.ts';

const REFUSED_STREAM = 7;

/** Closed at the end. Tests that run at the same time share it. */
const closing: (() => unknown)[] = [];
afterAll(async () => {
  for (const close of closing) await close();
});

interface World {
  readonly client: Client;
  readonly members: readonly FakeEndpoint[];
}

async function world(...reactions: readonly Reaction[]): Promise<World> {
  const members = await Promise.all(reactions.map((reaction) => FakeEndpoint.start(reaction)));
  const client = connect({ endpoints: members.map(({ endpoint }) => endpoint) });
  closing.push(async () => {
    client.close();
    await Promise.all(members.map((member) => member[Symbol.asyncDispose]()));
  });
  return { client, members };
}

const putsOf = ({ members }: World): number[] =>
  members.map(({ called }) => called.filter((method) => method === 'Put').length);

const failureOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => undefined,
    (reason: unknown) => reason,
  );

test.concurrent('a write to a hanging member ends early with an unknown outcome, and the next one uses another member', async () => {
  const all = await world(hang, respond);
  const deadlineMs = 60_000;
  expect(await failureOf(all.client.put('a', '1', { deadlineMs }))).toMatchObject({
    code: 'connectionLost',
    definite: false,
  });
  expect(putsOf(all)).toEqual([1, 0]);
  await all.client.put('a', '2');
  expect(putsOf(all)).toEqual([1, 1]);
});

test.concurrent('a read from a member that hangs is served by another one', async () => {
  const { client } = await world(hang, respond);
  expect((await client.get('a', { deadlineMs: 60_000 })).kvs).toEqual([]);
});

test.concurrent('a watch at a hanging member continues at another one', async () => {
  const { client, members } = await world(hang, hang);
  const watch = client.watch('a');
  await expect.poll(() => members[1]?.called).toContain('Watch');
  watch.cancel();
});

test.concurrent('a slow write is waited for', async () => {
  const slow: Reaction = (stream, method) => {
    if (method === 'Put') setTimeout(() => respond(stream, method), 2500);
    else respond(stream, method);
  };
  const all = await world(slow, respond);
  await all.client.put('a', '1');
  expect(putsOf(all)).toEqual([1, 0]);
  expect(all.members[0]?.called).toContain('Check');
});

test.concurrent('a port that accepts and never responds does not use up the deadline of a write', async () => {
  const sockets = new Set<Socket>();
  const mute = createServer((socket) => void sockets.add(socket.on('error', () => {})));
  await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', resolve));
  closing.push(() => {
    for (const socket of sockets) socket.destroy();
    mute.close();
  });
  const all = await world(respond);
  const address = mute.address();
  const port = typeof address === 'object' ? address?.port : undefined;
  const client = connect({ endpoints: [`127.0.0.1:${port}`, ...all.members.map(({ endpoint }) => endpoint)] });
  closing.push(() => client.close());
  await client.put('a', '1', { deadlineMs: 60_000 });
  expect(putsOf(all)).toEqual([1]);
});

test.concurrent('a member that cannot write is not used again', async () => {
  const all = await world(reject(14, 'etcdserver: the log cannot be written'), respond);
  for (let i = 0; i < 5; i++) await all.client.put('a', String(i));
  expect(putsOf(all)).toEqual([1, 5]);
});

test.concurrent('if no member can write, each is tried once, and the rejection is returned', async () => {
  const full = reject(14, 'etcdserver: the log cannot be written');
  const all = await world(full, full);
  expect(await failureOf(all.client.put('a', '1'))).toMatchObject({ code: 'logFailed', definite: true });
  expect(putsOf(all)).toEqual([1, 1]);
});

test.concurrent('a write with an unknown outcome is not repeated, and its member is left', async () => {
  const all = await world(reject(14, 'etcdserver: request timed out'), respond);
  expect(await failureOf(all.client.put('a', '1'))).toMatchObject({ code: 'timeout', definite: false });
  expect(putsOf(all)).toEqual([1, 0]);
  await all.client.put('a', '1');
  expect(putsOf(all)).toEqual([1, 1]);
});

test.concurrent('a write whose stream is rejected had no effect, and goes to another member', async () => {
  const all = await world((stream) => stream.close(REFUSED_STREAM), respond);
  await all.client.put('a', '1');
  expect(putsOf(all)).toEqual([1, 1]);
});

test.concurrent('a write that a GOAWAY leaves out had no effect, and goes to another member', async () => {
  // SETTINGS; and after the request a GOAWAY whose last stream is 0.
  const leaving = createServer((socket) => {
    socket.on('error', () => {});
    socket.write(Buffer.from('000000040000000000', 'hex'));
    let seen = Buffer.alloc(0);
    socket.on('data', (bytes: Buffer) => {
      seen = Buffer.concat([seen, bytes]);
      if (seen.includes('the value')) socket.end(Buffer.from('0000080700000000000000000000000000', 'hex'));
    });
  });
  await new Promise<void>((resolve) => leaving.listen(0, '127.0.0.1', resolve));
  closing.push(() => void leaving.close());
  const all = await world(respond);
  const address = leaving.address();
  const port = typeof address === 'object' ? address?.port : undefined;
  const client = connect({ endpoints: [`127.0.0.1:${port}`, ...all.members.map(({ endpoint }) => endpoint)] });
  closing.push(() => client.close());
  await client.put('a', 'the value');
  expect(putsOf(all)).toEqual([1]);
});

test.concurrent('a lost connection and a deadline have codes', async () => {
  const { client } = await world((stream, method) => {
    if (method === 'Put') stream.session?.destroy();
  });
  expect(await failureOf(client.put('a', '1'))).toMatchObject({ code: 'connectionLost', definite: false });
  expect(await failureOf(client.get('a', { deadlineMs: 2000 }))).toMatchObject({ code: 'deadlineExceeded' });
  const nobody = connect({ endpoints: ['127.0.0.1:1'], deadlineMs: 2000 });
  closing.push(() => nobody.close());
  expect(await failureOf(nobody.put('a', '1'))).toMatchObject({
    code: 'connectionFailed',
    definite: true,
    message: expect.stringMatching(/^No connection established: connect ECONNREFUSED 127\.0\.0\.1:\d+$/) as string,
  });
});

test.concurrent('an abort ends a call at once, whatever it waits for', async () => {
  const { client } = await world(hang);
  const reason = new Error('enough');
  const abort = new AbortController();
  const call = failureOf(client.get('a', { signal: abort.signal }));
  setTimeout(() => abort.abort(reason), 50);
  expect(await call).toBe(reason);
});

async function userAt(reaction: Reaction): Promise<Client> {
  const { members } = await world(reaction);
  const endpoints = members.map(({ endpoint }) => endpoint);
  const client = connect({ endpoints, credentials: { name: 'ann', password: 'hers' }, deadlineMs: 600_000 });
  closing.unshift(() => client.close());
  return client;
}

test.concurrent('a deadline and a signal end the wait for a login', async () => {
  const client = await userAt(hang);
  const late = await failureOf(client.put('a', '1', { deadlineMs: 20 }));
  expect(late).toMatchObject({ code: 'deadlineExceeded', definite: true });
  expect(await failureOf(client.get('a', { signal: AbortSignal.timeout(20) }))).toMatchObject({ name: 'TimeoutError' });
});

test.concurrent('watches and keepalives outlast a login that gets no response', async ({ expect }) => {
  const { members } = await world(hang);
  const endpoints = members.map(({ endpoint }) => endpoint);
  await using client = connect({ endpoints, credentials: { name: 'ann', password: 'hers' }, deadlineMs: 100 });
  const [watch, alive] = [client.watch('a'), client.keepAlive(7n)];
  const logins = (): number => members[0]?.called.filter((method) => method === 'Authenticate').length ?? 0;
  await expect.poll(() => watch.ended || logins() > 2).toBe(true);
  expect([watch.ended, alive.signal.aborted]).toEqual([false, false]);
});

test.concurrent('a lock is given up while its first keepalive has no response', async () => {
  const abort = new AbortController();
  const client = await userAt((stream, method) => {
    if (method === 'LeaseKeepAlive') abort.abort(new Error('enough'));
    else if (method !== 'LeaseRevoke') respond(stream, method);
  });
  expect(await failureOf(client.lock('a', { signal: abort.signal }))).toBe(abort.signal.reason);
});

test.concurrent('a call that is connecting when its client is closed rejects with a ClientError', async () => {
  const { client } = await world(respond);
  const call = failureOf(client.put('a', '1'));
  client.close();
  expect(await call).toMatchObject({ code: 'canceled', definite: true });
});

test.concurrent.for(['resume', 'cancel'] as const)('a paused stream ends only after %s', async (how, { expect }) => {
  const { client } = await world(respond);
  const received: unknown[] = [];
  const stream = client.rawStream('/etcdserverpb.Maintenance/Snapshot', {
    onMessage: () => received.push('message'),
    onEnd: ({ code }) => received.push(code),
  });
  stream.pause();
  stream.halfClose();
  // These responses come after the end of the stream.
  for (let i = 0; i < 3; i++) await client.get('a');
  stream[how]();
  await expect.poll(() => received).toEqual(how === 'resume' ? ['message', Status.ok] : [Status.canceled]);
});

test.concurrent('a view that may read but not watch says why', async ({ expect }) => {
  const rejection = reject(Status.permissionDenied, 'no watches');
  const { client, members } = await world((stream, method) =>
    (method === 'Watch' ? rejection : respond)(stream, method),
  );
  await using view = await client.view('a');
  await expect.poll(() => members[0]?.called.filter((method) => method === 'Watch').length).toBeGreaterThan(1);
  expect(view.failure?.message).toBe('no watches');
});
