/** A split stream with the real watch service on the local side, and a scripted upstream. */

import { expect, test, vi } from 'vitest';
import { finish, SeededPrng, Status } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { SplitWatch } from '../../src/replica/watch/split-watch.ts';
import { watchMethod } from '../../src/rpc/index.ts';
import { WatchableStore } from '../../src/watch/index.ts';
import type { CallContext, DuplexHandler, DuplexStream } from '../../src/wire/index.ts';
import { FakeDuplexStream } from '../rpc/watch/conversation.ts';
import { SteppedClock } from '../support/stepped-clock.ts';
import { loadState } from './memory-copy.ts';

const CALL: CallContext = {
  method: '/',
  metadata: new Map(),
  peer: '',
  commonName: undefined,
  cancelled: false,
  onCancelled: () => undefined,
  onEnded: () => undefined,
};
const PERMIT = { allowsAll: true, reasonToCancel: () => undefined, rejectionOfCreate: () => undefined };
const BASE = 5;

function describeResponse(bytes: Uint8Array): string {
  const { watch_id, header, created, canceled, events, fragment, compact_revision } = pb.WatchResponse.decode(bytes);
  const id = Number(watch_id) === -1 ? 'all' : String(watch_id);
  if (created) return `${id} ${canceled ? 'rejected' : 'created'}`;
  if (canceled) return `${id} ${Number(compact_revision) > 0 ? 'compacted' : 'canceled'}`;
  if (events.length === 0) return `${id} progress ${String(header?.revision)}`;
  return `${id} events ${events.map(({ kv }) => String(kv?.mod_revision)).join()}${fragment ? '+' : ''}`;
}

/** The copy has the key `local` from revision 5 on. The upstream numbers its watchers from 100. */
async function setup() {
  const clock = new SteppedClock();
  const state = await loadState(clock);
  const watchable = new WatchableStore(state, clock);
  const put = (key: string): void => {
    const main = state.currentRevision + 1;
    const kv = { key, createRevision: 2, modRevision: main, version: main - 1, value: Buffer.from('v'), lease: 0n };
    watchable.notify(main, finish(state.store.takeSteps(main, [kv])));
  };
  while (state.currentRevision < BASE) put('local');
  watchable.start();
  const local = watchMethod({
    watchable,
    clock,
    prng: new SeededPrng(1),
    header: { clusterId: 1n, memberId: 1n, term: 1 },
    progressIntervalMs: 600_000,
    requestBytesMax: 1_000_000,
    observe: () => undefined,
    access: { permissionsOf: () => PERMIT },
  }).handler as DuplexHandler;
  const requests: string[] = [];
  const closed = vi.fn<() => void>();
  const mayWatch = vi.fn<() => boolean>(() => true);
  let upstream: DuplexStream | undefined;
  const forward: DuplexHandler = (stream, call) => {
    upstream = stream;
    call.onCancelled(closed);
    stream.onMessage((message) => {
      const { create_request: create, cancel_request: cancel } = pb.WatchRequest.decode(message);
      if (create) requests.push(`create from ${String(create.start_revision)}`);
      else requests.push(cancel ? `cancel ${String(cancel.watch_id)}` : 'progress');
    });
  };
  const client = new FakeDuplexStream();
  const copy = { base: BASE, lacksEventsFrom: (revision: number) => revision > 0 && revision <= BASE };
  const keys = { holds: ({ key }: { key: string }) => key === 'local' };
  await new SplitWatch({ local, forward, keys, state: copy, mayWatch }, client, CALL).serve();
  const send = (request: pb.IWatchRequest): void => client.send(pb.WatchRequest.encode(request).finish());
  const respond = (response: pb.IWatchResponse, revision = BASE): void =>
    void upstream?.write(pb.WatchResponse.encode({ header: { revision }, ...response }).finish());
  return {
    client,
    requests,
    closed,
    mayWatch,
    put,
    send,
    respond,
    state,
    endUpstream: () => upstream?.end({ code: Status.unavailable, message: 'gone' }),
    create: (key: string, fields = {}) => send({ create_request: { key: Buffer.from(key), ...fields } }),
    events: (watchId: number, revisions: readonly number[], fragment = false) =>
      respond({
        watch_id: watchId,
        fragment,
        events: revisions.map((one) => ({ kv: { mod_revision: one, version: 1 } })),
      }),
    /** What the client has received since the last call. */
    received: async (): Promise<string[]> => {
      for (let i = 0; i < 5; i++) {
        clock.advance(100);
        await new Promise((resolve) => void setImmediate(resolve));
      }
      return client.written.splice(0).map(describeResponse);
    },
  };
}

/** A stream with the local watcher 0 and the forwarded watcher 1. */
async function mixed(): ReturnType<typeof setup> {
  const world = await setup();
  world.create('local');
  world.create('remote');
  expect(await world.received()).toEqual(['0 created', '1 created']);
  expect(world.requests.splice(0)).toEqual([`create from ${BASE + 1}`]);
  world.respond({ watch_id: 100, created: true });
  return world;
}

test('progress is never below an event that a watcher has received', async () => {
  const { put, send, respond, events, received, requests } = await mixed();
  events(100, [9]);
  put('local');
  send({ progress_request: {} });
  expect(await received()).toEqual(['1 events 9', '0 events 6', '0 progress 6']);
  expect(requests).toEqual(['progress']);
  respond({ watch_id: -1 }, 9);
  expect(await received()).toEqual(['1 progress 9']);

  // A member that lags.
  respond({ watch_id: -1 }, 8);
  respond({ watch_id: 100 }, 8);
  expect(await received()).toEqual([]);
});

test.each([false, true])('the whole stream gets progress if both sides agree (event between: %s)', async (between) => {
  const { put, send, respond, received } = await mixed();
  send({ progress_request: {} });
  expect(await received()).toEqual(['0 progress 5']);
  if (between) put('local');
  await received();
  respond({ watch_id: -1 });
  expect(await received()).toEqual(between ? ['1 progress 5'] : ['1 progress 5', 'all progress 5']);
});

test("without local watchers, the stream's progress is the upstream's", async () => {
  const { create, send, respond, received, requests } = await setup();
  create('remote');
  send({ progress_request: {} });
  expect([await received(), requests]).toEqual([['1 created'], ['create from 6', 'progress']]);
  respond({ watch_id: 100, created: true });
  respond({ watch_id: -1 }, 9);
  expect(await received()).toEqual(['all progress 9']);
});

test('a watcher from before the base moves to the copy with its first event after it', async () => {
  const { create, respond, events, put, received, requests, closed, send } = await setup();
  create('local', { start_revision: 3 });
  expect(await received()).toEqual(['1 created']);
  respond({ watch_id: 100, created: true });
  events(100, [3, 4]);
  for (let i = 0; i < 3; i++) put('local');
  expect([await received(), closed.mock.calls.length]).toEqual([['1 events 3,4'], 0]);
  events(100, [5, 6]);
  events(100, [7]);
  send({ progress_request: {} });
  expect((await received()).filter((text) => !text.startsWith('1 progress 8'))).toEqual([
    '1 events 5,6',
    '1 events 7,8',
    'all progress 8',
  ]);
  expect([requests, closed.mock.calls.length]).toEqual([['create from 3', 'cancel 100'], 1]);
});

test('it stays at the upstream while its token would be rejected here', async () => {
  const { create, respond, events, received, closed, mayWatch } = await setup();
  mayWatch.mockReturnValue(false);
  create('local', { start_revision: 3 });
  await received();
  respond({ watch_id: 100, created: true });
  events(100, [6]);
  events(100, [7]);
  expect([await received(), closed.mock.calls.length]).toEqual([['1 events 6', '1 events 7'], 0]);
});

test('nothing is sent between the fragments of a response', async () => {
  const { put, events, received } = await mixed();
  events(100, [6], true);
  put('local');
  expect(await received()).toEqual(['0 events 6']);
  events(100, [6]);
  expect(await received()).toEqual(['1 events 6+', '1 events 6']);
});

test('responses of the upstream wait for a client that does not read', async () => {
  const { client, events, received } = await mixed();
  client.credit = 1;
  for (const revision of [6, 7, 8]) events(100, [revision]);
  expect(await received()).toEqual(['1 events 6']);
  client.read();
  expect(await received()).toEqual(['1 events 7', '1 events 8']);
});

test('an id is in use on both sides until its watcher ends', async () => {
  const { create, send, events, received, closed } = await mixed();
  create('local', { watch_id: 1 });
  send({ cancel_request: { watch_id: 1 } });
  create('local', { watch_id: 1 });
  events(100, [6]);
  expect(await received()).toEqual(['all rejected', '1 canceled', '1 created']);
  expect(closed).toHaveBeenCalledOnce();
});

test('a watcher that is cancelled before the upstream has created it is cancelled there afterwards', async () => {
  const { create, send, respond, events, received, requests } = await mixed();
  create('remote', { watch_id: 7 });
  send({ cancel_request: { watch_id: 7 } });
  expect(await received()).toEqual(['7 created', '7 canceled']);
  respond({ watch_id: 101, created: true });
  events(101, [6]);
  expect([await received(), requests]).toEqual([[], ['create from 6', 'cancel 101']]);
});

test.each<[string, pb.IWatchResponse[]]>([
  ['compacted', [{ created: true }, { canceled: true, compact_revision: 4 }]],
  ['canceled', [{ watch_id: -1, created: true, canceled: true }]],
])('a watcher that the upstream ends is %s once, and frees its id', async (how, responses) => {
  const { create, respond, received } = await setup();
  create('local', { start_revision: 2, watch_id: 7 });
  await received();
  for (const response of responses) respond(response);
  create('local', { watch_id: 7 });
  expect(await received()).toEqual([`7 ${how}`, '7 created']);
});

test('an automatic id is not used again, so a late cancel request ends no other watcher', async () => {
  const { create, send, respond, put, received } = await setup();
  create('local', { start_revision: 2 });
  await received();
  respond({ created: true });
  respond({ canceled: true, compact_revision: 4 });
  create('other');
  create('local');
  send({ cancel_request: { watch_id: 1 } });
  put('local');
  expect(await received()).toEqual(['1 compacted', '2 created', '3 created', '1 canceled', '3 events 6']);
  create('local', { watch_id: 4 });
  create('local');
  expect(await received()).toEqual(['4 created', '5 created']);
});

test('the stream ends with the upstream call, so that the client resumes', async () => {
  const { client, endUpstream } = await mixed();
  endUpstream();
  expect(client.ended).toMatchObject({ code: Status.unavailable });
});

test('the base of a new copy is not reported as a compaction', async () => {
  const { client, create, put, state, received } = await setup();
  for (let i = 0; i < 3; i++) put('local');
  state.store.compact(8);
  create('local', { start_revision: 6 });
  expect(await received()).toEqual(['0 created']);
  expect(client.ended).toMatchObject({ code: Status.unavailable });
});
