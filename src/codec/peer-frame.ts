/** The messages on the streams between members: PeerFrame, PeerAck and SnapshotChunk of proto/peer.proto. */

import { type Bytes, EMPTY_BYTES } from '../base/index.ts';
import { watchraftpb as pb } from '../gen/etcd.js';
import type { Message } from '../raft/index.ts';
import { decodeMessage, encodeMessage, uint64Of } from './generated.ts';
import { ProtoReader } from './proto-reader.ts';
import { joined, PART_BYTES_MIN, ProtoWriter } from './proto-writer.ts';
import { decodeRaftMessage, encodeRaftMessage } from './raft-message.ts';

/** The cluster, the sender and the receiver. Every stream begins with it. */
export interface PeerHello {
  readonly clusterId: bigint;
  readonly from: bigint;
  readonly to: bigint;
  readonly protocol: number;
  /** The sender's peer URLs, if it sends them. */
  readonly urls?: readonly string[];
  readonly emptyLog?: boolean;
}

export interface PeerFrame {
  readonly hello: PeerHello | undefined;
  readonly number: number;
  readonly messages: readonly Message[];
  /** No acknowledgement is wanted: that of a later frame counts for this one too. */
  readonly quiet: boolean;
}

export interface SnapshotChunk {
  readonly hello: PeerHello | undefined;
  readonly message: Message | undefined;
  readonly data: Bytes;
  readonly crc: number;
  readonly last: boolean;
}

/** The fields of the generated class. */
export function helloFields({ clusterId, emptyLog, ...rest }: PeerHello): Record<string, unknown> {
  return { ...rest, cluster_id: clusterId, empty_log: emptyLog };
}

export function helloOf({ cluster_id, from, to, protocol, urls, empty_log }: pb.PeerHello.$Properties): PeerHello {
  const ids = { clusterId: uint64Of(cluster_id), from: uint64Of(from), to: uint64Of(to) };
  return {
    ...ids,
    protocol: protocol ?? 0,
    ...(urls?.length ? { urls } : {}),
    ...(empty_log ? { emptyLog: true } : {}),
  };
}

export interface EncodedMessages {
  readonly hello?: PeerHello;
  readonly number: number;
  readonly messages: readonly Bytes[];
  readonly quiet?: boolean;
}

/** Capacity for a frame without its messages. */
const FRAME_BYTES_EXPECTED = 32;

/** `frame.messages` are encoded already. */
export function encodePeerFrame(frame: EncodedMessages): Bytes {
  const { messages } = frame;
  // Most frames have one small message. Then they fit into one chunk, and need not be joined.
  const writer = new ProtoWriter(FRAME_BYTES_EXPECTED + Math.min(messages[0]?.length ?? 0, PART_BYTES_MIN));
  writer.boolField(4, frame.quiet === true);
  for (let at = messages.length - 1; at >= 0; at--) writer.bytesField(3, messages[at] as Bytes);
  writer.numberField(2, frame.number);
  if (frame.hello !== undefined) writer.bytesField(1, encodeMessage(pb.PeerHello, helloFields(frame.hello)));
  return joined(writer.finish());
}

/** Throws ProtocolError. */
export function decodePeerFrame(bytes: Bytes): PeerFrame {
  let hello: PeerHello | undefined;
  let number = 0;
  let quiet = false;
  const messages: Message[] = [];
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) hello = helloOf(decodeMessage(pb.PeerHello, reader.bytes()));
    else if (reader.field === 2) number = reader.number();
    else if (reader.field === 3) messages.push(decodeRaftMessage(reader.bytes()));
    else if (reader.field === 4) quiet = reader.bool();
    else reader.skip();
  }
  return { hello, number, messages, quiet };
}

export function encodePeerAck(number: number): Bytes {
  const writer = new ProtoWriter();
  writer.numberField(1, number);
  return joined(writer.finish());
}

/** Throws ProtocolError. */
export function decodePeerAck(bytes: Bytes): number {
  let number = 0;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) number = reader.number();
    else reader.skip();
  }
  return number;
}

export function encodeSnapshotChunk(chunk: Partial<SnapshotChunk>): Bytes {
  const { hello, message, data = EMPTY_BYTES, crc = 0, last = false } = chunk;
  const writer = new ProtoWriter();
  writer.boolField(5, last);
  writer.numberField(4, crc);
  writer.bytesField(3, data);
  if (message !== undefined) writer.bytesField(2, encodeRaftMessage(message));
  if (hello !== undefined) writer.bytesField(1, encodeMessage(pb.PeerHello, helloFields(hello)));
  return joined(writer.finish());
}

/** Throws ProtocolError. */
export function decodeSnapshotChunk(bytes: Bytes): SnapshotChunk {
  let hello: PeerHello | undefined;
  let message: Message | undefined;
  let data: Bytes = EMPTY_BYTES;
  let crc = 0;
  let last = false;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) hello = helloOf(decodeMessage(pb.PeerHello, reader.bytes()));
    else if (reader.field === 2) message = decodeRaftMessage(reader.bytes());
    else if (reader.field === 3) data = reader.bytes();
    else if (reader.field === 4) crc = reader.number();
    else if (reader.field === 5) last = reader.bool();
    else reader.skip();
  }
  return { hello, message, data, crc, last };
}
