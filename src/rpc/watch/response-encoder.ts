/**
 * Encodes WatchResponses. Events that go to several watchers are encoded once:
 *
 *     [ header ] [ event ] [ event ] ... [ watch_id ]
 *     '------------- the body ---------'
 *
 * A put is sent to many streams, one after the other, so the last body is kept. Another response then costs only its
 * watch_id, and most have none (0 is left out). A large response is encoded in steps (large-events.ts). A watcher that
 * asked for fragments gets them: they are divided between events, and all but the last are marked.
 *
 * A batch of history that one watcher missed is up to a thousand events that few others read at that moment. It is
 * written to pooled memory, and not kept.
 */

import { type Bytes, EMPTY_BYTES } from '../../base/index.ts';
import {
  CHUNK_BYTES_MAX,
  type EncodedMessage,
  joined,
  lengthOf,
  ProtoWriter,
  type ResponseHeader,
  writeHeader,
} from '../../codec/index.ts';
import { type WatchResponse, watchIdOf } from '../../watch/index.ts';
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

/** Headers cached by revision: a revision is sent to many streams, and one stream gets several in a row. */
const KEPT_HEADERS = 64;

/** A response of this size to a single watcher is history. */
const HISTORY_BYTES_MIN = CHUNK_BYTES_MAX;

/** The last body, and what it was made of. */
interface KeptBody {
  readonly events: WatchResponse['events'];
  readonly prevKv: boolean;
  /** The encoded header at its beginning. */
  readonly head: Bytes;
  readonly whole: EncodedMessage;
}

interface KeptHeader {
  readonly revision: number;
  readonly term: number;
  readonly field: Bytes;
}

/** What all watchers of a response receive: one message without its watch_id, or several fragments. */
export type Body = readonly EncodedMessage[];

export class ResponseEncoder {
  #last: KeptBody | undefined;
  /** Kept as long as a watcher still has to receive them. */
  readonly #large = new WeakMap<WatchResponse['events'], LargeEvents>();
  readonly #largeWithPrevious = new WeakMap<WatchResponse['events'], LargeEvents>();
  readonly #from: HeaderSource;
  readonly #fragmentBytesMax: number;
  readonly #keptHeaders: (KeptHeader | undefined)[] = Array.from({ length: KEPT_HEADERS });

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
   * Encodes a large batch of history as one message. It is for one watcher only, because a response to several watchers
   * has a single revision. Undefined if the response must be sent as a body.
   */
  history({ watchers, events, revision, bytes }: WatchResponse): Message | undefined {
    const [watcher] = watchers;
    if (watcher === undefined || watcher.fragment || watchers.length > 1 || bytes < HISTORY_BYTES_MIN) return undefined;
    if (events[0]?.event.main === events.at(-1)?.event.main) return undefined;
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
    const { kind, watchers, events, revision, compactRevision } = response;
    const head = this.#headerField(revision);
    if (kind === 'compacted') return [[head, cancelledBy(compactRevision)]];
    const [watcher] = watchers;
    if (large === undefined) return [this.#whole(events, head, watcher?.prevKv === true)];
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

  #whole(events: WatchResponse['events'], head: Bytes, prevKv: boolean): EncodedMessage {
    const last = this.#last;
    if (last?.events === events && last.head === head && last.prevKv === prevKv) return last.whole;
    const writer = new ProtoWriter(head.length + copiedBytes(events, prevKv));
    writeEvents(writer, events, prevKv);
    writer.raw(head);
    const whole = writer.finish();
    this.#last = { events, prevKv, head, whole };
    return whole;
  }

  #headerField(revision: number): Bytes {
    const place = revision % KEPT_HEADERS;
    const kept = this.#keptHeaders[place];
    const { clusterId, memberId, term } = this.#from;
    if (kept?.revision === revision && kept.term === term) return kept.field;
    const writer = new ProtoWriter();
    writeHeader(writer, { clusterId, memberId, revision, term });
    const field = joined(writer.finish());
    this.#keptHeaders[place] = { revision, term, field };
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
