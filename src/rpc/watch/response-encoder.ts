/**
 * Encodes WatchResponses. Events that go to several watchers are encoded once:
 *
 *     [ header ] [ event ] [ event ] ... [ watch_id ]
 *     '------------- the body ---------'
 *
 * A put is sent to many streams, one after the other, so recent bodies are cached. Another message then costs only its
 * watch_id, and most have none (0 is left out). Responses that are sent in chunks (delivery.ts) share those likewise.
 */

import { type Bytes, EMPTY_BYTES, Recent } from '../../base/index.ts';
import {
  CHUNK_BYTES_MAX,
  type EncodedMessage,
  joined,
  lengthOf,
  PART_BYTES_MIN,
  ProtoWriter,
  type ResponseHeader,
  writeHeader,
} from '../../codec/index.ts';
import { CHANNEL_RESPONSES_MAX, type EventList, type SharedEvent, type WatchResponse } from '../../watch/index.ts';

/** This member's current header fields. */
export type HeaderSource = Readonly<Omit<ResponseHeader, 'revision'>>;

/** Fields of a WatchResponse without events. */
export interface Control {
  readonly watchId: number | bigint;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compactRevision?: number;
  readonly reason?: string;
}

export interface EncodedChunk {
  readonly events: EncodedMessage;
  readonly bytes: number;
  readonly next: number | undefined;
}

// Field numbers of WatchResponse and of mvccpb.Event: proto/rpc.proto, proto/kv.proto.
const WATCH_ID = 2;
const CREATED = 3;
const CANCELED = 4;
const COMPACT_REVISION = 5;
const CANCEL_REASON = 6;
const FRAGMENT = 7;
const EVENTS = 11;
const EVENT_TYPE = 1;
const EVENT_KV = 2;
const EVENT_PREV_KV = 3;
const TYPE_DELETE = 1;

/** The approximate size of an event without its KeyValues. */
const EVENT_HEAD_BYTES = 16;

/** fragment: true */
export const FRAGMENT_FIELD: Bytes = Uint8Array.of(FRAGMENT << 3, 1);

/**
 * A stream sends all that waits before the next one begins, so the cache covers a full channel. With less, a server
 * that falls behind would encode for each stream, and fall further behind.
 */
const CACHED_BODIES_MAX = 2 * CHANNEL_RESPONSES_MAX;
const CACHED_BODY_BYTES_MAX = 2 * 1024 * 1024;

/** Streams that are further apart in a large revision read it separately. */
const CACHED_CHUNKS_MAX = 4096;
const CACHED_CHUNK_BYTES_MAX = 8 * 1024 * 1024;

/** The encoded field watch_id is cached for ids below this. Most are. */
const CACHED_IDS = 1024;
const idFields: (Bytes | undefined)[] = [EMPTY_BYTES];

export function idField(watchId: number): Bytes {
  const isCached = watchId >= 0 && watchId < CACHED_IDS;
  const cached = isCached ? idFields[watchId] : undefined;
  if (cached !== undefined) return cached;
  const writer = new ProtoWriter();
  writer.numberField(WATCH_ID, watchId);
  const field = Uint8Array.from(joined(writer.finish()));
  if (isCached) idFields[watchId] = field;
  return field;
}

/** Something encoded, and the fields of the header in it that change. */
interface Cached<T> {
  readonly revision: number;
  readonly term: number;
  readonly encoded: T;
}

export class ResponseEncoder {
  readonly #bodies = new Recent<EventList, Cached<EncodedMessage>>(CACHED_BODIES_MAX, CACHED_BODY_BYTES_MAX);
  readonly #bodiesWithPrevious = new Recent<EventList, Cached<EncodedMessage>>(
    CACHED_BODIES_MAX,
    CACHED_BODY_BYTES_MAX,
  );
  /** By the id of the list, prev_kv and the position. */
  readonly #chunks = new Recent<string, EncodedChunk>(CACHED_CHUNKS_MAX, CACHED_CHUNK_BYTES_MAX);
  /** The batches of history that have been encoded for one watcher. */
  readonly #histories = new WeakSet<EventList>();
  readonly #from: HeaderSource;
  #header: Cached<Bytes> | undefined;

  constructor(from: HeaderSource) {
    this.#from = from;
  }

  control(revision: number, control: Control): EncodedMessage {
    const { watchId, created = false, canceled = false, compactRevision = 0, reason = '' } = control;
    const writer = new ProtoWriter();
    if (reason !== '') writer.bytesField(CANCEL_REASON, Buffer.from(reason));
    writer.numberField(COMPACT_REVISION, compactRevision);
    writer.boolField(CANCELED, canceled);
    writer.boolField(CREATED, created);
    writer.bigintField(WATCH_ID, BigInt(watchId));
    writer.raw(this.header(revision));
    return writer.finish();
  }

  /** The whole response as one message to one of its watchers. Its events must be in memory. */
  message(response: WatchResponse, watchId: number): EncodedMessage {
    const { kind, revision, compactRevision, list } = response;
    if (kind === 'compacted') return this.control(revision, { watchId, canceled: true, compactRevision });
    if (kind === 'progress') return [this.header(revision), idField(watchId)];
    const prevKv = response.watchers[0]?.prevKv === true;
    if (this.#isUnsharedHistory(response)) {
      const writer = new ProtoWriter(response.bytes, true);
      writer.numberField(WATCH_ID, watchId);
      writeEvents(writer, list.events, prevKv);
      writer.raw(this.header(revision));
      return writer.finish();
    }
    const body = this.#body(response, prevKv);
    if (watchId === 0) return body;
    return body instanceof Uint8Array ? [body, idField(watchId)] : [...body, idField(watchId)];
  }

  /** The events of the chunk at a position, as fields of a WatchResponse. */
  chunk(list: EventList, position: number, prevKv: boolean): EncodedChunk {
    const key = `${list.id} ${prevKv} ${position}`;
    const cached = this.#chunks.get(key);
    if (cached !== undefined) return cached;
    const { events, next } = list.chunk(position, prevKv);
    const writer = new ProtoWriter(copiedBytes(events, prevKv));
    writeEvents(writer, events, prevKv);
    const encoded = writer.finish();
    const chunk = { events: encoded, bytes: lengthOf(encoded), next };
    this.#chunks.set(key, chunk, chunk.bytes);
    return chunk;
  }

  header(revision: number): Bytes {
    const cached = this.#header;
    const { clusterId, memberId, term } = this.#from;
    if (cached?.revision === revision && cached.term === term) return cached.encoded;
    const writer = new ProtoWriter();
    writeHeader(writer, { clusterId, memberId, revision, term });
    const encoded = joined(writer.finish());
    this.#header = { revision, term, encoded };
    return encoded;
  }

  /**
   * A batch of history is large and mostly for one watcher, so it is written to pooled memory and not cached. If it
   * comes a second time, several streams share it, and it is encoded like any other response.
   */
  #isUnsharedHistory({ watchers, list, bytes }: WatchResponse): boolean {
    if (bytes <= CHUNK_BYTES_MAX || watchers.length > 1 || list.firstRevision === list.lastRevision) return false;
    if (this.#histories.has(list)) return false;
    this.#histories.add(list);
    return true;
  }

  #body({ list, revision, bytes }: WatchResponse, prevKv: boolean): EncodedMessage {
    const bodies = prevKv ? this.#bodiesWithPrevious : this.#bodies;
    const cached = bodies.get(list);
    const { term } = this.#from;
    if (cached?.revision === revision && cached.term === term) return cached.encoded;
    const header = this.header(revision);
    const writer = new ProtoWriter(header.length + copiedBytes(list.events, prevKv));
    writeEvents(writer, list.events, prevKv);
    writer.raw(header);
    const encoded = writer.finish();
    bodies.set(list, { revision, term, encoded }, bytes);
    return encoded;
  }
}

/** The bytes of the events that a writer copies. It sends large KeyValues from where they are. */
function copiedBytes(events: readonly SharedEvent[], prevKv: boolean): number {
  let bytes = 0;
  for (const event of events) {
    const size = event.sizeBytes(prevKv);
    bytes += size < PART_BYTES_MIN ? size : EVENT_HEAD_BYTES;
  }
  return bytes;
}

/** Last event first: a writer writes from back to front. */
function writeEvents(writer: ProtoWriter, events: readonly SharedEvent[], prevKv: boolean): void {
  for (let i = events.length - 1; i >= 0; i--) {
    const { event, previous } = events[i] as SharedEvent;
    const end = writer.length;
    if (prevKv && previous !== undefined) writer.bytesField(EVENT_PREV_KV, previous);
    writer.bytesField(EVENT_KV, event.kv);
    if (event.type === 'delete') writer.numberField(EVENT_TYPE, TYPE_DELETE);
    writer.messageField(EVENTS, end);
  }
}
