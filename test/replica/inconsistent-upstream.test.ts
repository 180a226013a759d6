/** A replica stores no event that does not fit its copy. It discards the copy, makes a new one, and keeps running. */

import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { OtherHistoryError } from '../../src/replica/copy/history-check.ts';
import { grpcMessage } from '../bench/http2-frame.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { takePorts } from '../support/ports.ts';
import { running } from '../support/servers.ts';
import { SteppedClock } from '../support/stepped-clock.ts';
import { loadState, replicatorOf } from './memory-copy.ts';
import { metricOf, replicaOf } from './replicas.ts';
import { respond, scriptedUpstream } from './scripted-upstream.ts';

const put = (key: string, mod_revision: number, create_revision: number, version: number, value = 'good') => ({
  kv: { key: Buffer.from(key), mod_revision, create_revision, version, value: Buffer.from(value) },
});
const del = (key: string, mod_revision: number) => ({ type: 1, kv: { key: Buffer.from(key), mod_revision } });

/** Key a exists, and key b was deleted. */
const HISTORY = [put('a', 2, 2, 1), put('b', 2, 2, 1), put('a', 3, 2, 2), del('b', 3)];

/** Follows HISTORY and then `events`. Resolves to the error that ends it, and to the revision on disk. */
async function follow(events: object[]): Promise<{ error: unknown; revision: number }> {
  const clock = new SteppedClock();
  const table = new MemoryTable();
  const state = await loadState(clock, table);
  const upstream = scriptedUpstream(clock, {
    range: (_, listener) => respond(listener, pb.RangeResponse.encode({ header: { revision: 3 } }).finish()),
    watch: (_, listener) => {
      for (const some of [HISTORY, events]) listener.message(pb.WatchResponse.encode({ events: some }).finish());
    },
  });
  const replicator = replicatorOf({ upstream, clock, state });
  // The upstream responds within this tick.
  const error = await Promise.race([
    replicator.run().catch((cause: unknown) => cause),
    new Promise((resolve) => void setImmediate(resolve)),
  ]);
  replicator.stop();
  replicator.commit();
  await state.backend.checkpoint();
  return { error, revision: (await loadState(clock, table)).currentRevision };
}

test.each([
  ['a skipped revision', [put('a', 5, 2, 3)]],
  ['a revision that goes back', [put('c', 2, 2, 1)]],
  ['a revision that is repeated', [put('c', 3, 3, 1)]],
  ['a skipped version', [put('a', 4, 2, 4)]],
  ['a repeated version', [put('a', 4, 2, 2)]],
  ['another create revision', [put('a', 4, 3, 3)]],
  ['the creation of a key that exists', [put('a', 4, 4, 1)]],
  ['a new key with an old create revision', [put('c', 4, 2, 1)]],
  ['an update of a deleted key', [put('b', 4, 2, 2)]],
  ['a delete of a deleted key', [del('b', 4)]],
  ['a delete of an unknown key, after a valid put', [put('a', 4, 2, 3), del('c', 4)]],
  ['two deletes of one key', [del('a', 4), del('a', 4)]],
])('nothing is stored of %s', async (_, events) => {
  expect(await follow(events)).toEqual({ error: expect.any(OtherHistoryError), revision: 3 });
});

test('a revision may change a key several times', async () => {
  const events = [put('a', 4, 2, 3), put('a', 4, 2, 4), del('a', 4), put('a', 4, 4, 1), put('b', 4, 4, 1), del('b', 4)];
  expect(await follow(events)).toEqual({ error: undefined, revision: 4 });
});

/** An upstream on loopback with the one key a, which is put in each revision. */
class MockUpstream {
  revision = 2;
  /** Runs once, when the next copy has read its page. */
  duringCopy: (() => void) | undefined;
  /** Replaces the key in the next page. */
  wrongPage: object | undefined;
  #watch: ServerHttp2Stream | undefined;

  async listen(): Promise<string> {
    const server = createServer().on('stream', (stream, { ':path': path = '' }) => {
      // The replica resets the streams that it gives up.
      stream.on('error', () => {}).once('data', (data: Buffer) => this.#serve(path, data.subarray(5), stream));
      stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
      if (!/Range|Watch/.test(path)) stream.end(grpcMessage(Buffer.alloc(0)));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  /** Moves to a revision, and sends this event for it. */
  advance(revision: number, event: object): void {
    this.revision = revision;
    this.#watch?.write(grpcMessage(Buffer.from(pb.WatchResponse.encode({ events: [event] }).finish())));
  }

  #serve(path: string, request: Buffer, stream: ServerHttp2Stream): void {
    if (path.endsWith('/Watch')) this.#watch = stream;
    if (!path.endsWith('/Range')) return;
    const { revision } = this;
    const kvs = [];
    if (!pb.RangeRequest.decode(request).count_only) {
      kvs.push(this.wrongPage ?? put('a', revision, 2, revision - 1).kv);
      this.duringCopy?.();
      this.duringCopy = this.wrongPage = undefined;
    }
    const response = pb.RangeResponse.encode({ header: { cluster_id: 1, revision }, kvs, count: 1 }).finish();
    stream.end(grpcMessage(Buffer.from(response)));
  }
}

test('a replica logs and counts each inconsistency, and serves the next copy', async () => {
  const upstream = new MockUpstream();
  // Its first three copies are wrong.
  upstream.wrongPage = put('a', 1, 1, 1, 'bad').kv;
  const skips = (): void => upstream.advance(5, put('a', 5, 2, 3, 'bad'));
  const contradicts = (): void => {
    upstream.advance(3, put('a', 3, 2, 7, 'bad'));
    queueMicrotask(() => (upstream.duringCopy = skips));
  };
  upstream.duringCopy = () => queueMicrotask(() => (upstream.duringCopy = contradicts));
  await using replica = await running(replicaOf([await upstream.listen()]), takePorts());
  const { endpoint } = replica.server;
  await using client = connect({ endpoints: [endpoint] });
  const served = async (): Promise<string> => {
    const [kv] = (await client.get('a')).kvs;
    return `${kv?.value.toString()} ${kv?.version}`;
  };
  expect(await served()).toBe('good 4');
  expect(await metricOf(endpoint, 'watchraft_replica_discarded_copies_total')).toBe(3);

  upstream.advance(6, del('missing', 6));
  await expect.poll(() => metricOf(endpoint, 'watchraft_replica_discarded_copies_total')).toBe(4);
  expect(await served()).toBe('good 5');
  expect(replica.server.output).toContain('revision 6 deletes a key that the copy lacks');
});
