import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Output, UNCOPIED_BYTES_MIN } from '../../../src/wire/native/output.ts';

/** More than the system buffers. No four bytes are like others. */
const MUCH = Buffer.from(Uint32Array.from({ length: 4_000_000 }, (_, at) => at).buffer);

let near: Socket;
let far: Socket;

beforeEach(async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  far = connect((server.address() as AddressInfo).port, '127.0.0.1');
  [near] = (await once(server, 'connection')) as [Socket];
  server.close();
});

afterEach(() => {
  near.destroy();
  far.destroy();
});

test.each([
  ['one small part', [1999]],
  ['parts in several slabs', [2047, UNCOPIED_BYTES_MIN - 1, 3, UNCOPIED_BYTES_MIN - 1, 5000]],
  ['small and large parts', [9, UNCOPIED_BYTES_MIN, 14, 70_001, 70_001, 3]],
  ['more chunks than one writev takes', Array.from({ length: 1200 }, (_, i) => (i % 2 === 0 ? 9 : UNCOPIED_BYTES_MIN))],
])('outputs of %s arrive whole and in order when the socket runs full', async (_, parts) => {
  const output = new Output();
  for (let at = 0; at < MUCH.length; ) {
    for (const bytes of parts) output.add(MUCH, at, (at = Math.min(at + bytes, MUCH.length)));
    output.writeTo(near, () => undefined);
  }
  expect(near.writableLength).toBeGreaterThan(0);
  near.end();
  expect((await buffer(far)).equals(MUCH)).toBe(true);
});
