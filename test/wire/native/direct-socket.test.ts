import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readDirectly, writeDirectly, writePiecesDirectly } from '../../../src/wire/native/direct-socket.ts';
import { Output, PIECE_BYTES_MIN } from '../../../src/wire/native/output.ts';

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

test('this version of Node lets a socket be read and written past its stream', async () => {
  const seen: string[] = [];
  readDirectly(near, (chunk) => seen.push(`${chunk.toString()} ${writeDirectly(near, chunk, 4)}`));
  near.on('data', () => seen.push('through the stream'));
  far.end('hello');
  expect((await buffer(far)).toString()).toBe('hell');
  expect(seen).toEqual(['hello 4']);
});

test('a reader that pauses gets everything in order, and nothing while it pauses', async () => {
  const chunks: Buffer[] = [];
  let whilePaused = 0;
  near.pause().unshift(MUCH.subarray(0, 10));
  readDirectly(near, (chunk) => {
    if (near.isPaused()) whilePaused++;
    if (chunks.push(chunk) % 3 === 0) return;
    // Node itself calls read(0) at times, which makes a paused socket read again.
    near.pause().read(0);
    setImmediate(() => near.resume());
  });
  near.resume();
  far.end(MUCH.subarray(10));
  await once(near, 'end');
  expect(whilePaused).toBe(0);
  expect(Buffer.concat(chunks).equals(MUCH)).toBe(true);
});

test.each([
  ['one small part', [1999]],
  ['parts in several slabs', [2047, PIECE_BYTES_MIN - 1, 3, PIECE_BYTES_MIN - 1, 5000]],
  ['small and large parts', [9, PIECE_BYTES_MIN, 14, 70_001, 70_001, 3]],
  ['more pieces than one writev takes', Array.from({ length: 1200 }, (_, i) => (i % 2 === 0 ? 9 : PIECE_BYTES_MIN))],
])('outputs of %s arrive whole and in order when the socket runs full', async (_, parts) => {
  const output = new Output();
  let writtenAtOnce = 0;
  for (let at = 0; at < MUCH.length; ) {
    for (const bytes of parts) output.add(MUCH, at, (at = Math.min(at + bytes, MUCH.length)));
    const { bytes } = output;
    output.writeAtOnce(near);
    writtenAtOnce += bytes - output.bytes;
    if (output.bytes > 0) output.writeTo(near, () => undefined);
  }
  expect(writtenAtOnce).toBeGreaterThan(0);
  expect(near.writableLength).toBeGreaterThan(0);
  near.end();
  expect((await buffer(far)).equals(MUCH)).toBe(true);
});

test('nothing is written before what waits in the stream, to a closed socket, or to another kind of stream', () => {
  near.cork();
  near.write('first');
  const sockets = [near, far.destroy(), new PassThrough()];
  expect(sockets.map((socket) => writeDirectly(socket, MUCH, 1))).toEqual([0, 0, 0]);
  expect(sockets.map((socket) => writePiecesDirectly(socket, [MUCH]))).toEqual([0, 0, 0]);
});
