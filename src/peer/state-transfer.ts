/**
 * Transfers a member's whole state to a member that has lost its store and still has its log. The receiver sets the
 * pace. The sender writes chunks, then the checksum over all of them. A receiver that stops reading is disconnected,
 * because compactions wait for the snapshot.
 */

import { type Bytes, type Clock, Status } from '../base/index.ts';
import {
  decodePeerFrame,
  decodeSnapshotChunk,
  encodePeerFrame,
  encodeSnapshotChunk,
  type PeerHello,
  quickCrc32c,
} from '../codec/index.ts';
import type { MemberId } from '../raft/index.ts';
import { withTimeout } from '../scheduler/index.ts';
import {
  type CallContext,
  CallError,
  type ClientCall,
  type ClientConnection,
  type SendStream,
  Writable,
} from '../wire/index.ts';
import { helloProblem, STATE_METHOD } from './hello.ts';
import { IncomingChunks } from './incoming-chunks.ts';
import { SNAPSHOT_STALLED_MS_MAX } from './limits.ts';
import type { OutgoingSnapshot } from './transport.ts';

export interface StateUploadOptions {
  readonly clusterId: bigint;
  /** This member. */
  readonly memberId: MemberId;
  readonly clock: Clock;
  readonly state: () => Promise<OutgoingSnapshot>;
}

export async function sendState(
  { clusterId, memberId, clock, state }: StateUploadOptions,
  request: Bytes,
  stream: SendStream,
  call: CallContext,
): Promise<void> {
  const { hello } = decodePeerFrame(request);
  const problem = hello === undefined ? 'no hello' : helloProblem(hello, { clusterId, memberId });
  if (problem !== undefined) {
    stream.end({ code: Status.failedPrecondition, message: problem });
    return;
  }
  const writable = new Writable(stream, call);
  const stalled = (): Error =>
    new CallError({ code: Status.aborted, message: `no progress for ${SNAPSHOT_STALLED_MS_MAX} ms` });
  const write = (chunk: Bytes): Promise<boolean> =>
    withTimeout(clock, SNAPSHOT_STALLED_MS_MAX, writable.write(chunk), stalled);
  const snapshot = await state();
  let crc = 0;
  try {
    for await (const data of snapshot.chunks) {
      crc = quickCrc32c(data, crc);
      if (!(await write(encodeSnapshotChunk({ data })))) return;
    }
    await write(encodeSnapshotChunk({ crc, last: true }));
    stream.end();
  } finally {
    snapshot.close();
  }
}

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
