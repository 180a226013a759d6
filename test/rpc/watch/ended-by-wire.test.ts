/** A watch stream that the wire itself ends, on real wires: its watchers go with it. */

import { afterEach, expect, test } from 'vitest';
import { SeededPrng } from '../../../src/base/index.ts';
import { etcdserverpb as pb } from '../../../src/gen/etcd.js';
import { memberWatchAccess, watchMethod } from '../../../src/rpc/index.ts';
import { WatchableStore } from '../../../src/watch/index.ts';
import { GrpcJsServer } from '../../../src/wire/grpc-js/server.ts';
import { NativeServer } from '../../../src/wire/index.ts';
import { FakeMember } from '../../support/fake-member.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { testAuth } from '../../support/test-auth.ts';
import { responseOf } from '../../support/wire-client.ts';
import { METHOD, REQUEST_BYTES_MAX, WireFixture } from '../../support/wire-fixture.ts';
import { FakeHistory } from '../../watch/fake-history.ts';

let fixture: WireFixture | undefined;

afterEach(async () => {
  await fixture?.end();
});

test.each([
  ['native', (options) => new NativeServer(options)],
  ['grpc-js', (options) => new GrpcJsServer(options)],
] satisfies [string, ConstructorParameters<typeof WireFixture>[0]][])(
  '%s: a message that is too large ends the stream and its watchers',
  async (_, makeServer) => {
    const clock = new SimulatedClock();
    const watchable = new WatchableStore(new FakeHistory(), clock);
    const member = new FakeMember();
    const watch = watchMethod({
      watchable,
      clock,
      prng: new SeededPrng(1),
      header: { clusterId: 1n, memberId: 1n, term: 1 },
      progressIntervalMs: 1000,
      requestBytesMax: REQUEST_BYTES_MAX,
      observe: () => undefined,
      access: memberWatchAccess(member, testAuth(member).callers),
    });
    fixture = new WireFixture(makeServer);
    const { client } = await fixture.serve({ [METHOD]: watch });
    const call = client.duplex(METHOD);
    const created = new Promise((resolve) => call.once('data', resolve));
    call.write(Buffer.from(pb.WatchRequest.encode({ create_request: { key: Buffer.from('a') } }).finish()));
    await created;
    expect(watchable.gauges).toMatchObject({ watchers: 1, watchStreams: 1 });
    const response = responseOf(call);
    call.write(Buffer.alloc(REQUEST_BYTES_MAX + 1));
    expect((await response).code).toBe(8);
    clock.advance(0);
    expect(watchable.gauges).toMatchObject({ watchers: 0, watchStreams: 0 });
  },
);
