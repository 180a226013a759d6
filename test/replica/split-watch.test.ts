/** A watch id belongs to a side as long as its watcher lives there. */

import { expect, test } from 'vitest';
import type { Bytes } from '../../src/base/index.ts';
import { decodeWatchRequest } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { SplitWatch } from '../../src/replica/split-watch.ts';
import type { CallContext, DuplexStream } from '../../src/wire/index.ts';

const CREATED = { watch_id: 7, created: true };
const CANCELED = { watch_id: 7, canceled: true };
const COMPACTED = { ...CANCELED, compact_revision: 3 };
const REFUSED = { watch_id: -1, created: true, canceled: true };
const SIDES = [
  ['here', 'upstream'],
  ['upstream', 'here'],
];
const nothing = (): void => undefined;

/** Keys are named after their sides. `got` lists what the sides have received. */
function split() {
  const got: string[] = [];
  const ids: number[] = [];
  const sides = new Map<string, DuplexStream>();
  const side = (name: string) => (stream: DuplexStream) => {
    sides.set(name, stream);
    stream.onMessage((message) => {
      const request = decodeWatchRequest(message);
      got.push(`${name} ${request.kind}`);
      if (request.kind === 'create') ids.push(request.watchId);
    });
    stream.onHalfClose(() => got.push(`${name} end`));
  };
  let send: (message: Bytes) => void = nothing;
  let halfClose = nothing;
  new SplitWatch(
    {
      here: side('here'),
      upstream: side('upstream'),
      holds: ({ key }) => key === 'here',
      reached: () => Promise.resolve(),
    },
    {
      onMessage: (listener) => void (send = listener),
      onHalfClose: (listener) => void (halfClose = listener),
      write: () => true,
      onWritable: nothing,
      pause: nothing,
      resume: nothing,
      end: nothing,
      fail: nothing,
    },
    { onCancelled: () => undefined, onEnded: () => undefined } as unknown as CallContext,
  ).serve();
  return {
    got,
    ids,
    halfClose,
    create: (key: string, id = 7) =>
      send(pb.WatchRequest.encode({ create_request: { key: Buffer.from(key), watch_id: id } }).finish()),
    cancel: () => send(pb.WatchRequest.encode({ cancel_request: { watch_id: 7 } }).finish()),
    answer: (name: string, ...answers: readonly object[]) => {
      for (const one of answers)
        sides.get(name)?.write(pb.WatchResponse.encode({ header: { revision: 5 }, ...one }).finish());
    },
  };
}

test.each(SIDES)('an id that was refused or cancelled %s can be used %s', (first, second) => {
  for (const answers of [[REFUSED], [CREATED, COMPACTED]]) {
    const { got, create, answer } = split();
    create(first);
    answer(first, ...answers);
    create(second);
    expect(got).toEqual([`${first} create`, `${second} create`]);
  }
});

test.each(SIDES)('an id that is in use %s is refused there, and stays', (first, second) => {
  const { got, create, cancel, answer } = split();
  create(first);
  create(second);
  answer(first, CREATED, REFUSED);
  cancel();
  expect(got).toEqual([`${first} create`, `${first} create`, `${first} cancel`]);
});

test.each(SIDES)('an id is used again only after its cancel was answered %s', (first, second) => {
  const { got, create, cancel, answer } = split();
  create(first);
  cancel();
  create(second);
  answer(first, CREATED);
  expect(got).toEqual([`${first} create`, `${first} cancel`]);
  answer(first, CANCELED);
  expect(got.at(-1)).toBe(`${second} create`);
});

test('the upstream gets the cancel of a watcher that it has ended', () => {
  const { got, create, cancel, answer } = split();
  create('upstream');
  answer('upstream', CREATED, COMPACTED);
  cancel();
  expect(got.at(-1)).toBe('upstream cancel');
});

test('the end of the requests does not overtake one that waits', () => {
  const { got, create, cancel, halfClose, answer } = split();
  create('here');
  cancel();
  halfClose();
  answer('here', CREATED);
  expect(got).toEqual(['here create', 'here cancel', 'here end']);
});

test.each([Number.MAX_SAFE_INTEGER, 2 ** 53, 2 ** 62])('automatic ids stay small after the id %d', (id) => {
  const { ids, create } = split();
  for (const asked of [7, id, 0, 0]) create('here', asked);
  expect(ids).toEqual([7, id, 9, 10]);
});
