/** Requests on one connection after another: none is lost when a connection has made all its calls. */

import { connect } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { RealClock } from '../../src/clock/index.ts';
import { REQUEST_METHOD } from '../../src/peer/hello.ts';
import { RequestChannel } from '../../src/peer/index.ts';
import { ClientConnection, NativeServer } from '../../src/wire/index.ts';
import { bytes, echo, text, WireFixture } from '../support/wire-fixture.ts';

const fixture = new WireFixture((options) => new NativeServer(options));

afterEach(() => fixture.end());

test('a connection that has used all stream ids is replaced', async () => {
  const { port } = await fixture.serve({ [REQUEST_METHOD]: echo });
  let opened = 0;
  const line = new RequestChannel(() => {
    opened++;
    return new ClientConnection({
      socket: connect({ port, host: '127.0.0.1' }),
      scheme: 'http',
      authority: 'x',
      clock: new RealClock(),
      responseBytesMax: 1000,
      keepaliveIntervalMs: 0,
      keepaliveTimeoutMs: 0,
      // Two calls are left of 2^30.
      firstStreamId: 2 ** 31 - 3,
    });
  });
  fixture.atEnd(() => line.close());
  const bodies = Array.from({ length: 5 }, (_, i) => `request ${i}`);
  const responses = await Promise.all(bodies.map((body) => line.request('http://n2', bytes(body))));
  expect(responses.map(text)).toEqual(bodies);
  expect(opened).toBe(3);
});
