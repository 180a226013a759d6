/** Encodes and decodes the few messages of etcd's API that a replica needs to copy the upstream's history. */

import { type Bytes, bytesOf, EMPTY_BYTES, KEY_INFINITY, type KeyRange } from '../../base/index.ts';
import { type EncodedMessage, joined, ProtoReader, ProtoWriter, piecesOf } from '../../codec/index.ts';
import type { KeyValue } from '../../mvcc/index.ts';

/** The header of an answer. */
export interface UpstreamHeader {
  readonly clusterId: bigint;
  readonly revision: number;
  readonly term: number;
}

const NO_HEADER: UpstreamHeader = { clusterId: 0n, revision: 0, term: 0 };

export interface RangeRequest {
  readonly range: KeyRange;
  readonly limit?: number;
  readonly revision?: number;
  readonly serializable?: boolean;
  readonly countOnly?: boolean;
  readonly keysOnly?: boolean;
}

export const EVERYTHING: KeyRange = { key: '\0', end: KEY_INFINITY };

function writeRange(writer: ProtoWriter, { key, end }: KeyRange): void {
  if (end !== undefined) writer.bytesField(2, bytesOf(end === KEY_INFINITY ? '\0' : end));
  writer.bytesField(1, bytesOf(key));
}

export function encodeRangeRequest(request: RangeRequest): Bytes {
  const writer = new ProtoWriter();
  writer.boolField(9, request.countOnly ?? false);
  writer.boolField(8, request.keysOnly ?? false);
  writer.boolField(7, request.serializable ?? false);
  writer.numberField(4, request.revision ?? 0);
  writer.numberField(3, request.limit ?? 0);
  writeRange(writer, request.range);
  return joined(writer.finish());
}

export interface RangeAnswer {
  readonly header: UpstreamHeader;
  readonly pairs: readonly KeyValue[];
  readonly more: boolean;
}

export function decodeRangeAnswer(bytes: Bytes): RangeAnswer {
  let header = NO_HEADER;
  let more = false;
  const pairs: KeyValue[] = [];
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) header = headerIn(reader.message());
    else if (reader.field === 2) pairs.push(pairIn(reader.message()));
    else if (reader.field === 3) more = reader.bool();
    else reader.skip();
  }
  return { header, pairs, more };
}

/** Decodes the header of any answer that has it as its first field. Nearly all have. */
export function decodeHeader(bytes: Bytes): UpstreamHeader {
  const reader = new ProtoReader(bytes);
  return reader.next() && reader.field === 1 ? headerIn(reader.message()) : NO_HEADER;
}

/** Requests a watch of all keys from a revision on. */
export function encodeWatchCreate(from: number): Bytes {
  const writer = new ProtoWriter();
  writer.boolField(8, true); // fragment
  writer.boolField(4, true); // progress_notify
  writer.numberField(3, from);
  writeRange(writer, EVERYTHING);
  writer.messageField(1, 0);
  return joined(writer.finish());
}

export function encodeWatchProgress(): Bytes {
  const writer = new ProtoWriter();
  writer.bytesField(3, EMPTY_BYTES);
  return joined(writer.finish());
}

export interface WatchAnswer {
  readonly header: UpstreamHeader;
  readonly watchId: number;
  readonly created: boolean;
  readonly canceled: boolean;
  /** The oldest revision that is left, if the requested one was compacted; else 0. */
  readonly compactRevision: number;
  readonly reason: string;
  /** True if the next answer continues this one. */
  readonly isFragment: boolean;
  /** The changes, in order. Version 0 marks a delete. */
  readonly changes: readonly KeyValue[];
}

export function decodeWatchAnswer(bytes: Bytes): WatchAnswer {
  let header = NO_HEADER;
  let watchId = 0;
  let created = false;
  let canceled = false;
  let compactRevision = 0;
  let reason = '';
  let isFragment = false;
  const changes: KeyValue[] = [];
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    const { field } = reader;
    if (field === 11) changes.push(changeIn(reader.message()));
    else if (field === 1) header = headerIn(reader.message());
    else if (field === 2) watchId = Number(reader.bigint());
    else if (field === 3) created = reader.bool();
    else if (field === 4) canceled = reader.bool();
    else if (field === 5) compactRevision = reader.number();
    else if (field === 6) reason = reader.text();
    else if (field === 7) isFragment = reader.bool();
    else reader.skip();
  }
  return { header, watchId, created, canceled, compactRevision, reason, isFragment, changes };
}

function headerIn(reader: ProtoReader): UpstreamHeader {
  let clusterId = 0n;
  let revision = 0;
  let term = 0;
  while (reader.next()) {
    if (reader.field === 1) clusterId = reader.uint64();
    else if (reader.field === 3) revision = reader.number();
    else if (reader.field === 4) term = reader.number();
    else reader.skip();
  }
  return { clusterId, revision, term };
}

const NOTHING: KeyValue = { key: '', createRevision: 0, modRevision: 0, version: 0, value: EMPTY_BYTES, lease: 0n };

function changeIn(reader: ProtoReader): KeyValue {
  let pair = NOTHING;
  while (reader.next()) {
    if (reader.field === 2) pair = pairIn(reader.message());
    else reader.skip();
  }
  return pair;
}

function pairIn(reader: ProtoReader): KeyValue {
  let { key, createRevision, modRevision, version, value, lease } = NOTHING;
  while (reader.next()) {
    const { field } = reader;
    if (field === 1) key = reader.key();
    else if (field === 2) createRevision = reader.number();
    else if (field === 3) modRevision = reader.number();
    else if (field === 4) version = reader.number();
    else if (field === 5) value = reader.bytes();
    else if (field === 6) lease = reader.bigint();
    else reader.skip();
  }
  return { key, createRevision, modRevision, version, value, lease };
}

/** Reads the leader from a member's status; 0n if there is none. */
export function decodeLeader(bytes: Bytes): bigint {
  let leader = 0n;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 4) leader = reader.uint64();
    else reader.skip();
  }
  return leader;
}

/** Returns a request to create a watcher with its watch id replaced. */
export function withWatchId(request: Bytes, id: number): Bytes {
  const reader = new ProtoReader(request);
  const writer = new ProtoWriter();
  while (reader.next()) {
    if (reader.field !== 1) {
      reader.skip();
      continue;
    }
    // If a field appears twice, the last one counts.
    const create = reader.bytes();
    const before = writer.length;
    writer.numberField(7, id);
    writer.raw(create);
    writer.messageField(1, before);
  }
  return joined(writer.finish());
}

export interface WatchAnswerHead {
  readonly watchId: number;
  readonly isCreated: boolean;
  readonly isCanceled: boolean;
  /** Set if the answer says that all watchers of the stream have received everything up to this revision. */
  readonly progress: number | undefined;
}

/** The watch_id of answers that are about all watchers of a stream. */
const ALL_WATCHERS = -1;

// Tags of a WatchResponse: proto/rpc.proto.
const HEADER_TAG = (1 << 3) | 2;
const FRAGMENT_TAG = 7 << 3;
const EVENT_TAG = (11 << 3) | 2;

/** Whether events follow the header at once, as in the replica's own answers. Decodes and copies nothing. */
export function beginsWithEvents(message: EncodedMessage): boolean {
  const headerBytes = byteAt(message, 1);
  if (byteAt(message, 0) !== HEADER_TAG || headerBytes >= 0x80) return false;
  const tag = byteAt(message, 2 + headerBytes);
  return tag === EVENT_TAG || tag === FRAGMENT_TAG;
}

/** 0 beyond the end. */
function byteAt(message: EncodedMessage, place: number): number {
  let at = place;
  for (const piece of piecesOf(message)) {
    if (at < piece.length) return piece[at] as number;
    at -= piece.length;
  }
  return 0;
}

/** Reads the fields of a watch answer that decide where it goes. */
export function readWatchAnswer(message: EncodedMessage): WatchAnswerHead {
  const { watchId, created, canceled, changes, header } = decodeWatchAnswer(joined(message));
  const isProgress = watchId === ALL_WATCHERS && !created && !canceled && changes.length === 0;
  return { watchId, isCreated: created, isCanceled: canceled, progress: isProgress ? header.revision : undefined };
}

/** Returns a progress answer with its revision replaced. */
export function progressUpTo(answer: EncodedMessage, revision: number): Bytes {
  const reader = new ProtoReader(joined(answer));
  const writer = new ProtoWriter();
  writer.bigintField(2, BigInt(ALL_WATCHERS));
  while (reader.next()) {
    if (reader.field !== 1) {
      reader.skip();
      continue;
    }
    const header = reader.bytes();
    const before = writer.length;
    writer.numberField(3, revision);
    writer.raw(header);
    writer.messageField(1, before);
  }
  return joined(writer.finish());
}
