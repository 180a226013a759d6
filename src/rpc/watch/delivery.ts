/**
 * Turns a response into messages: one for each of its watchers, or several fragments for a watcher that accepts them.
 * No other message of the stream may come in between, because a client joins fragments in the order of their arrival.
 *
 *     { watchers: [w1, w2], in two fragments }  ->  w1 first half, w1 second half, w2 first half, w2 second half
 *
 * A large revision is never in memory as a whole. Fragments are read from the store one at a time. Any other watcher
 * must get a single message, and gRPC puts the length first: one pass measures it, and a second one streams it.
 */

import { type Bytes, STEP_BYTES, Status } from '../../base/index.ts';
import { type EncodedMessage, fragmentsOf, lengthOf, streamedMessage } from '../../codec/index.ts';
import type { Scheduler } from '../../scheduler/index.ts';
import type { EventList, Watcher, WatchResponse } from '../../watch/index.ts';
import { CallError } from '../../wire/index.ts';
import { type EncodedChunk, FRAGMENT_FIELD, idField, type ResponseEncoder } from './response-encoder.ts';

/** Undefined stands for a step of work that has not completed a message. */
export type Messages = Generator<EncodedMessage | undefined, void, undefined>;

/** The measured part of a list. All streams that wait for it advance the same one. */
interface Measure {
  bytes: number;
  next: number | undefined;
}

/** Clients reconnect on Unavailable. They resume at the revision, and learn that it was compacted. */
const COMPACTED_MEANWHILE = {
  code: Status.unavailable,
  message: 'a large revision was compacted before this stream had read it',
};

export class Delivery {
  readonly #encoder: ResponseEncoder;
  readonly #scheduler: Scheduler;
  readonly #fragmentBytesMax: number;
  readonly #measures = new WeakMap<EventList, Measure>();
  readonly #measuresWithPrevious = new WeakMap<EventList, Measure>();

  /** `fragmentBytesMax`: the largest fragment, unless a single event is larger. */
  constructor(encoder: ResponseEncoder, scheduler: Scheduler, fragmentBytesMax: number) {
    this.#encoder = encoder;
    this.#scheduler = scheduler;
    this.#fragmentBytesMax = fragmentBytesMax;
  }

  /**
   * Sends nothing more to a watcher once it is revoked; a client drops the fragments that it has. The caller begins the
   * generator at once, and runs it to its end or calls its `return`.
   */
  *messages(response: WatchResponse, isRevoked: (watcher: Watcher) => boolean): Messages {
    try {
      for (const watcher of response.watchers) {
        if (isRevoked(watcher)) continue;
        if (!isChunked(response)) {
          yield this.#encoder.message(response, watcher.id);
          continue;
        }
        for (const message of watcher.fragment ? this.#fragments(response, watcher) : this.#whole(response, watcher)) {
          if (isRevoked(watcher)) break;
          yield message;
        }
      }
    } finally {
      response.list.large?.release();
    }
  }

  /** Fragments are divided between chunks. All but the last are marked. */
  *#fragments(response: WatchResponse, { id, prevKv }: Watcher): Messages {
    const header = this.#encoder.header(response.revision);
    const bytesMax = this.#fragmentBytesMax - lengthOf([header, idField(id), FRAGMENT_FIELD]);
    let events: Bytes[] = [];
    let bytes = 0;
    for (let position: number | undefined = 0; position !== undefined; ) {
      const chunk = this.#chunk(response, position, prevKv);
      position = chunk.next;
      if (bytes > 0 && chunk.bytes > 0 && bytes + chunk.bytes > bytesMax) {
        yield [header, ...events, idField(id), FRAGMENT_FIELD];
        events = [];
        bytes = 0;
      } else if (position !== undefined) yield;
      events.push(...fragmentsOf(chunk.events));
      bytes += chunk.bytes;
    }
    yield [header, ...events, idField(id)];
  }

  *#whole(response: WatchResponse, { id, prevKv }: Watcher): Messages {
    const header = this.#encoder.header(response.revision);
    const first = this.#chunk(response, 0, prevKv);
    const head = [header, ...fragmentsOf(first.events), idField(id)];
    if (first.next === undefined) {
      yield head;
      return;
    }
    const measures = prevKv ? this.#measuresWithPrevious : this.#measures;
    const measure = measures.get(response.list) ?? { bytes: first.bytes, next: first.next };
    measures.set(response.list, measure);
    while (measure.next !== undefined) {
      const { bytes, next } = this.#chunk(response, measure.next, prevKv);
      measure.bytes += bytes;
      measure.next = next;
      yield;
    }
    const bytes = header.length + idField(id).length + measure.bytes;
    yield streamedMessage(bytes, this.#parts(head, response, first.next, prevKv));
  }

  /** The wire pulls these under flow control. They share the time slice of the send loops. */
  async *#parts(
    head: EncodedMessage,
    response: WatchResponse,
    from: number,
    prevKv: boolean,
  ): AsyncGenerator<EncodedMessage> {
    yield head;
    for (let position: number | undefined = from; position !== undefined; ) {
      const at: number = position;
      const chunk = await this.#scheduler.call(() => this.#chunk(response, at, prevKv));
      position = chunk.next;
      yield chunk.events;
    }
  }

  #chunk(response: WatchResponse, position: number, prevKv: boolean): EncodedChunk {
    if (response.list.large?.isReadable === false) throw new CallError(COMPACTED_MEANWHILE);
    return this.#encoder.chunk(response.list, position, prevKv);
  }
}

/** Whether a response is encoded in chunks, rather than at once. */
export function isChunked(response: WatchResponse): boolean {
  return response.list.large !== undefined || (response.bytes > STEP_BYTES && response.watchers[0]?.fragment === true);
}
