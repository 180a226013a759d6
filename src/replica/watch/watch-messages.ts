/** The watch messages that a split stream sends or rewrites. */

import type { Bytes } from '../../base/index.ts';
import { byteAt, type EncodedMessage, encodeMessage, ProtoReader } from '../../codec/index.ts';
import { etcdserverpb as pb } from '../../gen/etcd.js';
import { decodeResponse } from '../upstream/connection.ts';

// Fields and tags of a WatchResponse: proto/rpc.proto.
const WATCH_ID_FIELD = 2;
const HEADER_TAG = (1 << 3) | 2;
const FRAGMENT_TAG = 7 << 3;
const EVENT_TAG = (11 << 3) | 2;

export const PROGRESS_REQUEST: Bytes = encodeMessage(pb.WatchRequest, { progress_request: {} });

export function cancelRequest(watchId: number): Bytes {
  return encodeMessage(pb.WatchRequest, { cancel_request: { watch_id: watchId } });
}

/** Returns a create request with some of its fields replaced. */
export function changedCreate(request: Bytes, fields: Readonly<Record<string, unknown>>): Bytes {
  const create = pb.WatchRequest.decode(request).create_request;
  return encodeMessage(pb.WatchRequest, { create_request: { ...create, ...fields } });
}

/** Returns a response with its watch id replaced. The events are not copied. */
export function withWatchId(response: Bytes, watchId: number): EncodedMessage {
  const id = encodeMessage(pb.WatchResponse, { watch_id: watchId });
  const reader = new ProtoReader(response);
  for (let from = 0; reader.next(); from = reader.position) {
    const { field } = reader;
    reader.skip();
    if (field === WATCH_ID_FIELD) return [response.subarray(0, from), id, response.subarray(reader.position)];
  }
  return [response, id];
}

/** Turns the rejection of a create request into the cancellation of a watcher that the client already has. */
export function asCancellation(rejection: Bytes, watchId: number): Bytes {
  const { header, cancel_reason } = decodeResponse(pb.WatchResponse, rejection);
  return encodeMessage(pb.WatchResponse, { header, watch_id: watchId, canceled: true, cancel_reason });
}

/** Whether events follow the header at once, as in the replica's own responses. Decodes and copies nothing. */
export function beginsWithEvents(message: EncodedMessage): boolean {
  const headerBytes = byteAt(message, 1);
  if (byteAt(message, 0) !== HEADER_TAG || headerBytes >= 0x80) return false;
  const tag = byteAt(message, 2 + headerBytes);
  return tag === EVENT_TAG || tag === FRAGMENT_TAG;
}
