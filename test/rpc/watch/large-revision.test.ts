/** A revision that is too large to keep in memory is read from the store as fast as the client takes it. */

import { expect, test, vi } from 'vitest';
import { keyOf, STEP_RECORDS, Status } from '../../../src/base/index.ts';
import type { etcdserverpb as pb } from '../../../src/gen/etcd.js';
import { PIN_IDLE_MS } from '../../../src/watch/index.ts';
import { Conversation } from './conversation.ts';

const KEYS = Array.from({ length: 8 * STEP_RECORDS }, (_, i) => `k${String(i).padStart(4, '0')}`);
const ALL = { key: 'k', range_end: 'l' };

/** The watchers are created, and then all keys are deleted at revision 3. A fragment holds a quarter of the values. */
async function deleting(...watchers: Record<string, unknown>[]): Promise<Conversation> {
  const talk = new Conversation({ requestBytesMax: 64 * 1024 });
  talk.write(...KEYS.map((key) => `${key}=${'v'.repeat(1000)}`));
  for (const watcher of watchers) talk.create(watcher);
  await talk.messages();
  talk.write(...KEYS);
  return talk;
}

const keysOf = (messages: readonly pb.WatchResponse[]): string[] =>
  messages.flatMap(({ events }) => events ?? []).map(({ kv }) => keyOf(kv?.key ?? new Uint8Array()));

test('each watcher gets the events of its range and filter in one message, before the next revision', async () => {
  const part = { key: 'k0100', range_end: 'k1000' };
  const talk = await deleting({ ...ALL, prev_kv: true }, part, { key: 'k0007' }, { ...ALL, filters: [1] });
  talk.write('k0007=new');
  const messages = await talk.messages(1);
  const of = (id: number): string[][] => messages.filter((m) => Number(m.watch_id ?? 0) === id).map((m) => keysOf([m]));
  expect([0, 1, 2, 3].map(of)).toEqual([
    [KEYS, ['k0007']],
    [KEYS.slice(100, 1000)],
    [['k0007'], ['k0007']],
    [['k0007']],
  ]);
  expect(messages[0]?.events?.every(({ prev_kv }) => prev_kv?.value?.length === 1000)).toBe(true);
  expect([talk.stream.streamed, talk.history.pins]).toEqual([2, 0]);
});

test('a watcher from history gets it, too', async () => {
  const talk = await deleting();
  talk.create({ ...ALL, start_revision: 3 });
  expect(keysOf(await talk.messages(200))).toEqual(KEYS);
  expect(talk.history.pins).toBe(0);
});

test('fragments are read at the pace of the client, and once for watchers that get the same', async () => {
  const watcher = { ...ALL, prev_kv: true, fragment: true };
  const talk = await deleting(watcher, watcher);
  const previous = vi.spyOn(talk.history, 'pinnedPreviousOf');
  talk.stream.credit = 1;
  const first = await talk.messages(1);
  expect(previous.mock.calls.length).toBeLessThan(KEYS.length / 2);
  talk.stream.read();
  const messages = [...first, ...(await talk.messages(1))];
  expect(keysOf(messages)).toEqual([...KEYS, ...KEYS]);
  expect(messages.map(({ fragment }) => (fragment ? '+' : '.')).join('')).toMatch(/^(\+{3,}\.){2}$/);
  // The event that does not fit into a chunk is read again for the next one.
  expect(previous.mock.calls.length).toBeLessThan(KEYS.length * 1.01);
});

test('a client that leaves in the middle releases the revision', async () => {
  const talk = await deleting({ ...ALL, prev_kv: true, fragment: true });
  talk.stream.credit = 1;
  await talk.messages(1);
  expect(talk.history.pins).toBe(1);
  talk.call.cancel();
  expect(talk.history.pins).toBe(0);
});

test('a slow client gets everything as long as it reads, although the revision was compacted', async () => {
  const talk = await deleting({ ...ALL, prev_kv: true, fragment: true });
  talk.stream.credit = 1;
  const messages = await talk.messages(1);
  talk.history.compact(3);
  while (messages.at(-1)?.fragment === true && talk.stream.failed === undefined) {
    talk.clock.advance(PIN_IDLE_MS - 10);
    talk.stream.read(1);
    messages.push(...(await talk.messages(1)));
  }
  expect(keysOf(messages)).toEqual(KEYS);
});

test('a client that stalls until the revision is compacted loses its stream, and skips no event', async () => {
  const talk = await deleting({ ...ALL, prev_kv: true, fragment: true });
  talk.stream.credit = 1;
  await talk.messages(1);
  talk.write('k0007=new');
  talk.clock.advance(2 * PIN_IDLE_MS);
  talk.history.compact(4);
  talk.stream.read();
  expect(await talk.messages(1)).toEqual([]);
  expect(talk.stream.failed).toMatchObject({ status: { code: Status.unavailable } });
});
