/**
 * Maintenance.Snapshot: the whole store as the file that `etcdctl snapshot save` writes. etcd and watchraft restore
 * clusters from it.
 *
 *     [ an etcd database, in whole pages ][ SHA-256 of it, 32 bytes ]
 *                                          a message of its own
 */

import { type Bytes, type Clock, RequestError, STORAGE_VERSION } from '../base/index.ts';
import { type EncodedMessage, ProtoWriter, writeHeader } from '../codec/index.ts';
import type { Member } from '../node/index.ts';
import { Slices, withTimeout } from '../scheduler/index.ts';
import type { SavedSnapshot } from '../snapshot/index.ts';
import { type CallContext, type Method, type SendStream, Writable } from '../wire/index.ts';
import { headerOf } from './header.ts';

/** Eight times as much as etcd sends in a message. Some clients take at most 4 MB. */
const BLOB_BYTES_MAX = 256 * 1024;

/** The version of etcd's storage format that the file has. */
const VERSION = new TextEncoder().encode(STORAGE_VERSION);

/**
 * A client that reads nothing for this long is disconnected: compactions wait for its snapshot, and only a few may be
 * open.
 */
export const SNAPSHOT_UNREAD_MS_MAX = 60_000;

export function snapshotMethod(member: Member, clock: Clock): Method {
  return { kind: 'serverStream', handler: (_request, stream, call) => sendSnapshot(member, clock, stream, call) };
}

async function sendSnapshot(member: Member, clock: Clock, stream: SendStream, call: CallContext): Promise<void> {
  const snapshot = await member.snapshot();
  try {
    const writable = new Writable(stream, call);
    const timedOut = (): Error => new RequestError('timeout');
    for await (const message of messagesOf(member, clock, snapshot)) {
      if (!(await withTimeout(clock, SNAPSHOT_UNREAD_MS_MAX, writable.write(message), timedOut))) return;
    }
    stream.end();
  } finally {
    snapshot.close();
  }
}

async function* messagesOf(member: Member, clock: Clock, snapshot: SavedSnapshot): AsyncIterable<EncodedMessage> {
  const slices = new Slices(clock);
  let remainingBytes = snapshot.bytes;
  for await (const chunk of snapshot.chunks) {
    for (let at = 0; at < chunk.length; at += BLOB_BYTES_MAX) {
      const blob = chunk.subarray(at, at + BLOB_BYTES_MAX);
      // The hash at the end is not counted.
      remainingBytes = Math.max(0, remainingBytes - blob.length);
      yield encodeBlob(member, blob, remainingBytes);
    }
    // Several chunks may be waiting, and the socket may take them all.
    await slices.next();
  }
}

/** etcdserverpb.SnapshotResponse. The blob is copied, so the chunk that it belongs to can be used again. */
function encodeBlob(member: Member, blob: Bytes, remainingBytes: number): EncodedMessage {
  const writer = new ProtoWriter(blob.length, true);
  writer.bytesField(4, VERSION);
  writer.copied(blob);
  writer.lengthPrefix(3, blob.length);
  writer.numberField(2, remainingBytes);
  writeHeader(writer, headerOf(member));
  return writer.finish();
}
