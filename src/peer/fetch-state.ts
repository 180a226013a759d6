/** Fetches another member's whole state, for a member that has lost its store and still has its log. */

import { type Bytes, type Clock, Status } from '../base/index.ts';
import { decodeSnapshotChunk, encodePeerFrame, type PeerHello } from '../codec/index.ts';
import type { ClientCall, ClientConnection } from '../wire/index.ts';
import { STATE_METHOD } from './hello.ts';
import { IncomingChunks } from './incoming-chunks.ts';

/**
 * The chunks of the state of the member behind `channel`. Closes the channel at the end. Throws if the state is
 * rejected, incomplete or corrupt.
 */
export async function* fetchState(
  channel: ClientConnection,
  hello: PeerHello,
  clock: Clock,
): AsyncGenerator<Bytes, void, undefined> {
  const chunks = new IncomingChunks({ pause: () => call.pause(), resume: () => call.resume() }, clock);
  const call: ClientCall = channel.call(STATE_METHOD, {
    message: (bytes) => take(bytes, chunks),
    ended: ({ code, message }) => chunks.fail(new Error(code === Status.ok ? 'the state was cut short' : message)),
  });
  call.write(encodePeerFrame({ hello, number: 0, messages: [] }));
  call.end();
  try {
    yield* chunks;
  } finally {
    call.cancel();
    channel.close();
  }
}

function take(bytes: Bytes, chunks: IncomingChunks): void {
  try {
    const { data, crc, last } = decodeSnapshotChunk(bytes);
    if (last) chunks.finish(crc);
    else chunks.push(data);
  } catch (error) {
    chunks.fail(new Error('the state cannot be read', { cause: error }));
  }
}
