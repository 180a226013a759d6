/**
 * Encodes WatchResponses. Events that go to several watchers are encoded once:
 *
 *     [ header ] [ event ] [ event ] ... [ watch_id ]
 *     '------------- the body ---------'
 *
 * A put is sent to many streams, one after the other, so recent bodies are kept. Another response then costs only its
 * watch_id, and most have none (0 is left out). A large response is encoded in steps (large-events.ts). A watcher that
 * asked for fragments gets them: they are divided between events, and all but the last are marked.
 *
 * A batch of history is up to a thousand events, mostly for one watcher. It is written to pooled memory, and not kept.
 * If it comes a second time, several streams share it, and it is encoded like any other response.
 */

import { type Bytes, EMPTY_BYTES, Recent } from '../../base/index.ts';
import {
  CHUNK_BYTES_MAX,
  type EncodedMessage,
  joined,
  lengthOf,
  ProtoWriter,
  type ResponseHeader,
  writeHeader,
} from '../../codec/index.ts';
import { SHARED_BYTES_MAX, SHARED_RESPONSES_MAX, type WatchResponse, watchIdOf } from '../../watch/index.ts';
import type { Message } from '../../wire/index.ts';
import { copiedBytes, LargeEvents, RUN_BYTES_MAX, RUN_EVENTS_MAX, writeEvents } from './large-events.ts';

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

// Field numbers of WatchResponse: proto/rpc.proto.
const WATCH_ID = 2;
const CREATED = 3;
const CANCELED = 4;
const COMPACT_REVISION = 5;
const CANCEL_REASON = 6;
const FRAGMENT = 7;

/** fragment: true */
const FRAGMENT_MARK: Bytes = Uint8Array.of(FRAGMENT << 3, 1);

/** The encoded field watch_id is cached for ids below this. Most are. */
const KEPT_IDS = 1024;
const keptIds: (Bytes | undefined)[] = [];

function idField(watchId: number): Bytes {
  if (watchId === 0) return EMPTY_BYTES;
  const kept = watchId > 0 && watchId < KEPT_IDS ? keptIds[watchId] : undefined;
  if (kept !== undefined) return kept;
  const writer = new ProtoWriter();
  writer.numberField(WATCH_ID, watchId);
  const field = Uint8Array.from(joined(writer.finish()));
  if (watchId > 0 && watchId < KEPT_IDS) keptIds[watchId] = field;
  return field;
}

/** A response of this size to a single watcher is history. */
const HISTORY_BYTES_MIN = CHUNK_BYTES_MAX;

type Events = WatchResponse['events'];

/** Something encoded, and the fields of the header in it that change. */
interface Kept<T> {
  readonly revision: number;
  readonly term: number;
  readonly encoded: T;
}

/** What all watchers of a response receive: one message without its watch_id, or several fragments. */
export type Body = readonly EncodedMessage[];

export class ResponseEncoder {
  readonly #bodies = new Recent<Events, Kept<Body>>(SHARED_RESPONSES_MAX, SHARED_BYTES_MAX);
  readonly #bodiesWithPrevious = new Recent<Events, Kept<Body>>(SHARED_RESPONSES_MAX, SHARED_BYTES_MAX);
  /** Kept as long as a watcher still has to receive them. */
  readonly #large = new WeakMap<Events, LargeEvents>();
  readonly #largeWithPrevious = new WeakMap<Events, LargeEvents>();
  /** The batches of history that have been encoded for one watcher. */
  readonly #histories = new WeakSet<Events>();
  readonly #from: HeaderSource;
  readonly #fragmentBytesMax: number;
  #header: Kept<Bytes> | undefined;

  /** `fragmentBytesMax`: the largest fragment, unless a single event is larger. */
  constructor(from: HeaderSource, fragmentBytesMax: number) {
    this.#from = from;
    this.#fragmentBytesMax = fragmentBytesMax;
  }

  control(revision: number, control: Control): Message {
    const { watchId, created = false, canceled = false, compactRevision = 0, reason = '' } = control;
    const writer = new ProtoWriter();
    if (reason !== '') writer.bytesField(CANCEL_REASON, Buffer.from(reason));
    writer.numberField(COMPACT_REVISION, compactRevision);
    writer.boolField(CANCELED, canceled);
    writer.boolField(CREATED, created);
    writer.bigintField(WATCH_ID, BigInt(watchId));
    const { clusterId, memberId, term } = this.#from;
    writeHeader(writer, { clusterId, memberId, revision, term });
    return writer.finish();
  }

  /**
   * Encodes a large batch of history for a single watcher as one message. Undefined if the response must be sent as a
   * body.
   */
  history({ watchers, events, revision, bytes }: WatchResponse): Message | undefined {
    const [watcher] = watchers;
    if (watcher === undefined || watcher.fragment || watchers.length > 1 || bytes < HISTORY_BYTES_MIN) return undefined;
    if (events[0]?.event.main === events.at(-1)?.event.main) return undefined;
    if (this.#histories.has(events)) return undefined;
    this.#histories.add(events);
    const writer = new ProtoWriter(bytes, true);
    writer.numberField(WATCH_ID, watchIdOf(watcher));
    writeEvents(writer, events, watcher.prevKv);
    writer.raw(this.#headerField(revision));
    return writer.finish();
  }

  /**
   * The events of a response that is too large to be encoded at once; otherwise undefined. All watchers share the
   * result.
   */
  large({ watchers, events, bytes }: WatchResponse): LargeEvents | undefined {
    if (bytes <= RUN_BYTES_MAX && events.length <= RUN_EVENTS_MAX) return undefined;
    const prevKv = watchers[0]?.prevKv === true;
    const kept = prevKv ? this.#largeWithPrevious : this.#large;
    let large = kept.get(events);
    if (large === undefined) kept.set(events, (large = new LargeEvents(events, prevKv)));
    return large;
  }

  /** Encodes a response that was taken from a stream. `large`: its events, if they are large. */
  body(response: WatchResponse, large?: LargeEvents): Body {
    const { kind, watchers, revision, compactRevision } = response;
    if (kind === 'compacted') return [[this.#headerField(revision), cancelledBy(compactRevision)]];
    const watcher = watchers[0];
    if (large === undefined) return this.#whole(response, watcher?.prevKv === true);
    const head = this.#headerField(revision);
    const marked = [head, FRAGMENT_MARK];
    const bytesMax = watcher?.fragment === true ? this.#fragmentBytesMax - lengthOf(marked) : Number.POSITIVE_INFINITY;
    const parts = large.inParts(bytesMax);
    return parts.map((part, i) => [...(i < parts.length - 1 ? marked : [head]), ...part]);
  }

  /** The message to one of the watchers. */
  message(fragment: EncodedMessage, watchId: number): Message {
    if (watchId === 0) return fragment;
    return fragment instanceof Uint8Array ? [fragment, idField(watchId)] : [...fragment, idField(watchId)];
  }

  /** The body as one message. */
  #whole({ events, revision, bytes }: WatchResponse, prevKv: boolean): Body {
    const bodies = prevKv ? this.#bodiesWithPrevious : this.#bodies;
    const kept = bodies.get(events);
    const { term } = this.#from;
    if (kept?.revision === revision && kept.term === term) return kept.encoded;
    const head = this.#headerField(revision);
    const writer = new ProtoWriter(head.length + copiedBytes(events, prevKv));
    writeEvents(writer, events, prevKv);
    writer.raw(head);
    const body = [writer.finish()];
    bodies.set(events, { revision, term, encoded: body }, bytes);
    return body;
  }

  #headerField(revision: number): Bytes {
    const kept = this.#header;
    const { clusterId, memberId, term } = this.#from;
    if (kept?.revision === revision && kept.term === term) return kept.encoded;
    const writer = new ProtoWriter();
    writeHeader(writer, { clusterId, memberId, revision, term });
    const field = joined(writer.finish());
    this.#header = { revision, term, encoded: field };
    return field;
  }
}

/** canceled: true, compact_revision */
function cancelledBy(compactRevision: number): Bytes {
  const writer = new ProtoWriter();
  writer.numberField(COMPACT_REVISION, compactRevision);
  writer.boolField(CANCELED, true);
  return joined(writer.finish());
}
