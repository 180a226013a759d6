/**
 * Sends this member's whole state to a member that has lost its own, at its pace: chunks, then the checksum over all of
 * them. A member that stops reading is disconnected, because compactions wait for the snapshot.
 */

import { type Bytes, type Clock, Status } from '../base/index.ts';
import { decodePeerFrame, encodeSnapshotChunk, quickCrc32c } from '../codec/index.ts';
import type { MemberId } from '../raft/index.ts';
import { type CallContext, type SendStream, Writable } from '../wire/index.ts';
import { helloProblem } from './hello.ts';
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
  const write = (chunk: Bytes): Promise<boolean> =>
    new Promise((resolve, reject) => {
      const stalled = clock.after(SNAPSHOT_STALLED_MS_MAX, () => {
        stream.end({ code: Status.aborted, message: `no progress for ${SNAPSHOT_STALLED_MS_MAX} ms` });
        resolve(false);
      });
      writable
        .write(chunk)
        .finally(() => stalled.cancel())
        .then(resolve, reject);
    });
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
