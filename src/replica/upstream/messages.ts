/**
 * The messages that a replica exchanges with its upstream. Requests use the generated codecs. Responses that carry keys
 * are decoded by hand, because every change of the cluster passes through here. The decoders of responses throw
 * MalformedResponseError.
 */

import { type Bytes, bytesOf, EMPTY_BYTES, KEY_INFINITY, type KeyRange } from '../../base/index.ts';
import { encodeMessage, ProtocolError, ProtoReader } from '../../codec/index.ts';
import { etcdserverpb as pb } from '../../gen/etcd.js';
import { decodeKeyValue, type KeyValue } from '../../mvcc/index.ts';
import { decodeResponse } from './connection.ts';

export interface UpstreamHeader {
  readonly clusterId: bigint;
  readonly revision: number;
  readonly term: number;
}

export interface RangeRequest {
  readonly range: KeyRange;
  readonly limit?: number;
  readonly revision?: number;
  readonly serializable?: boolean;
  readonly countOnly?: boolean;
  readonly keysOnly?: boolean;
}

export interface UpstreamRange {
  readonly header: UpstreamHeader;
  readonly kvs: readonly KeyValue[];
  readonly more: boolean;
  /** The keys in the range, regardless of the limit. */
  readonly count: number;
}

/** The consecutive events of one revision in a WatchResponse, still encoded. */
export interface EventSpan {
  readonly revision: number;
  readonly bytes: Bytes;
  readonly count: number;
}

/** A WatchResponse whose events are not decoded. */
export interface ParsedWatchResponse {
  readonly revision: number;
  readonly watchId: number;
  readonly created: boolean;
  readonly canceled: boolean;
  /** The oldest revision that is left, if the requested one was compacted; else 0. */
  readonly compactRevision: number;
  readonly reason: string;
  /** True if the next response continues this one. */
  readonly isFragment: boolean;
  readonly spans: readonly EventSpan[];
}

export const EVERYTHING: KeyRange = { key: '\0', end: KEY_INFINITY };
const NO_HEADER: UpstreamHeader = { clusterId: 0n, revision: 0, term: 0 };

function rangeFields({ key, end }: KeyRange): object {
  return { key: bytesOf(key), range_end: end === undefined ? undefined : bytesOf(end === KEY_INFINITY ? '\0' : end) };
}

export function encodeRangeRequest({ range, countOnly, keysOnly, ...rest }: RangeRequest): Bytes {
  return encodeMessage(pb.RangeRequest, { ...rangeFields(range), ...rest, count_only: countOnly, keys_only: keysOnly });
}

/** Requests a watch of all keys from a revision on. */
export function encodeWatchCreate(from: number): Bytes {
  const create = { ...rangeFields(EVERYTHING), start_revision: from, progress_notify: true, fragment: true };
  return encodeMessage(pb.WatchRequest, { create_request: create });
}

/** Decodes the header of any response that has it as its first field. Nearly all do. */
export const decodeHeader = (bytes: Bytes): UpstreamHeader => decodeResponse({ decode: parseHeader }, bytes);

export const decodeRangeResponse = (bytes: Bytes): UpstreamRange => decodeResponse({ decode: parseRange }, bytes);

export const decodeWatchResponse = (bytes: Bytes): ParsedWatchResponse => decodeResponse({ decode: parseWatch }, bytes);

function parseHeader(bytes: Bytes): UpstreamHeader {
  const reader = new ProtoReader(bytes);
  return reader.next() && reader.field === 1 ? readHeader(reader.message()) : NO_HEADER;
}

function parseRange(bytes: Bytes): UpstreamRange {
  const response = { header: NO_HEADER, kvs: [] as KeyValue[], more: false, count: 0 };
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) response.header = readHeader(reader.message());
    else if (reader.field === 2) response.kvs.push(decodeKeyValue(reader.bytes()));
    else if (reader.field === 3) response.more = reader.bool();
    else if (reader.field === 4) response.count = reader.number();
    else reader.skip();
  }
  return response;
}

function parseWatch(bytes: Bytes): ParsedWatchResponse {
  const spans: { revision: number; from: number; to: number; count: number }[] = [];
  const head = { revision: 0, watchId: 0, created: false, canceled: false, compactRevision: 0, reason: '' };
  let isFragment = false;
  const reader = new ProtoReader(bytes);
  for (let from = 0; reader.next(); from = reader.position) {
    const { field } = reader;
    if (field === 11) {
      const revision = revisionOfEvent(reader.message());
      let span = spans.at(-1);
      if (span?.revision !== revision) spans.push((span = { revision, from, to: from, count: 0 }));
      span.to = reader.position;
      span.count++;
    } else if (field === 1) head.revision = readHeader(reader.message()).revision;
    else if (field === 2) head.watchId = Number(reader.bigint());
    else if (field === 3) head.created = reader.bool();
    else if (field === 4) head.canceled = reader.bool();
    else if (field === 5) head.compactRevision = reader.number();
    else if (field === 6) head.reason = reader.text();
    else if (field === 7) isFragment = reader.bool();
    else reader.skip();
  }
  return {
    ...head,
    isFragment,
    spans: spans.map(({ revision, from, to, count }) => ({ revision, count, bytes: bytes.subarray(from, to) })),
  };
}

/** Decodes events one at a time. Version 0 marks a delete. */
export function* decodeEvents(spans: readonly EventSpan[]): Generator<KeyValue, void, undefined> {
  for (const { bytes } of spans) {
    const reader = new ProtoReader(bytes);
    while (reader.next()) {
      if (reader.field !== 11) {
        reader.skip();
        continue;
      }
      const event = reader.message();
      yield decodeKeyValue(seek(event, 2) ? event.bytes() : EMPTY_BYTES);
    }
  }
}

/**
 * Event { type = 1, kv = 2 { mod_revision = 3, version = 4 } }. It reads the whole KeyValue, so that a malformed one is
 * found before a part of its revision is stored.
 */
function revisionOfEvent(event: ProtoReader): number {
  let [isDelete, revision, version] = [false, 0, 0];
  let kv: ProtoReader | undefined;
  while (event.next()) {
    if (event.field === 1) isDelete = event.bool();
    else if (event.field === 2 && kv === undefined) kv = event.message();
    else event.skip();
  }
  while (kv?.next() === true) {
    if (kv.field === 3) revision = kv.number();
    else if (kv.field === 4) version = kv.number();
    else if (kv.field === 2) kv.number();
    else if (kv.field === 1 || kv.field === 5) kv.bytes();
    else if (kv.field === 6) kv.bigint();
    else throw new ProtocolError(`a KeyValue with the unknown field ${kv.field}`);
  }
  if (isDelete ? version !== 0 : version < 1) {
    throw new ProtocolError(`a ${isDelete ? 'delete' : 'put'} with version ${version}`);
  }
  return revision;
}

/** Advances to a field. Returns false if the message does not have it. */
function seek(reader: ProtoReader, field: number): boolean {
  while (reader.next()) {
    if (reader.field === field) return true;
    reader.skip();
  }
  return false;
}

function readHeader(reader: ProtoReader): UpstreamHeader {
  const header = { ...NO_HEADER };
  while (reader.next()) {
    if (reader.field === 1) header.clusterId = reader.uint64();
    else if (reader.field === 3) header.revision = reader.number();
    else if (reader.field === 4) header.term = reader.number();
    else reader.skip();
  }
  return header;
}
