/** A snapshot of the store is released however its transfer ends. Until then the disk cannot free what it has. */

import { expect, test } from 'vitest';
import { SNAPSHOT_UNREAD_MS_MAX, snapshotMethod } from '../../src/rpc/snapshot.ts';
import { type CallContext, NativeServer, type SendStream } from '../../src/wire/index.ts';
import { FakeMember } from '../support/fake-member.ts';
import { signal } from '../support/signal.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { bytes, METHOD, WireFixture } from '../support/wire-fixture.ts';

test('a client that goes during a chunk', async () => {
  const member = new FakeMember();
  member.chunks = [new Uint8Array(10_000_000)];
  const over = signal();
  const fixture = new WireFixture((options) => new NativeServer(options));
  const snapshot = snapshotMethod(member, new SimulatedClock());
  if (snapshot.kind !== 'serverStream') throw new Error('a snapshot is a stream');
  const handler: typeof snapshot.handler = async (request, stream, call) => {
    await snapshot.handler(request, stream, call);
    over.resolve();
  };
  const { client } = await fixture.serve({ [METHOD]: { kind: 'serverStream', handler } });
  const call = client.serverStream(METHOD, bytes(''));
  await new Promise((resolve) => call.once('data', resolve));
  call.cancel();
  await over.promise;
  expect(member.closedSnapshots).toBe(1);
  await fixture.end();
});

test('a client that stops reading', async () => {
  const member = new FakeMember();
  member.chunks = [new Uint8Array(100), new Uint8Array(100)];
  const clock = new SimulatedClock();
  const snapshot = snapshotMethod(member, clock);
  if (snapshot.kind !== 'serverStream') throw new Error('a snapshot is a stream');
  let writable = (): void => {};
  const written = [signal(), signal()];
  const stream: SendStream = {
    write: () => {
      written.shift()?.resolve();
      return false;
    },
    onWritable: (listener) => {
      writable = listener;
    },
    end: () => {},
  };
  const call = { cancelled: false, onCancelled: () => {} } as unknown as CallContext;
  const [first, second] = written;
  const response = Promise.resolve(snapshot.handler(Uint8Array.of(), stream, call));
  await first?.promise;
  clock.advance(SNAPSHOT_UNREAD_MS_MAX - 1);
  writable();
  // So much time has passed that other work runs before the next chunk.
  await new Promise((resolve) => setImmediate(resolve));
  clock.advance(0);
  await second?.promise;
  clock.advance(SNAPSHOT_UNREAD_MS_MAX - 1);
  expect(member.closedSnapshots).toBe(0);
  clock.advance(1);
  await expect(response).rejects.toMatchObject({ code: 'timeout' });
  expect(member.closedSnapshots).toBe(1);
});
