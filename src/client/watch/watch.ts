/**
 * A watch as its reader sees it: batches of events in order, until it is cancelled or fails. Lost connections do not
 * end it.
 *
 *     for await (const event of client.watch('/debian/', { prefix: true, startRevision: 1 })) …
 *     for await (const batch of watch.batches()) …          the events of whole revisions together, and progress
 *
 * Events that are not read yet wait in a buffer of limited size. When it is full, the watch pauses its stream, and with
 * it all other watches of the stream.
 *
 * `nextRevision` is where the watch resumes after its stream was lost. It follows the events, and the batches without
 * events. It does not follow the header of a response with events, because that has the server's newest revision, and
 * earlier events may still be to come.
 */

import type { Keyspace, WireRange } from '../kv/keyspace.ts';
import type { WatchEvent } from '../message.ts';

/** A response to a watch. */
export interface WatchBatch {
  /** The revision of the store when it sent the response. */
  readonly revision: number;
  /** The events of one or several whole revisions, in order. Empty: all events up to `revision` have been delivered. */
  readonly events: readonly WatchEvent[];
}

/** Events that a watch leaves out: writes or deletions. */
export type WatchFilter = 'noPut' | 'noDelete';

/** The fields of the request that creates a watch. */
export interface WatchPlan {
  /** The keys that the reader sees. */
  readonly space: Keyspace;
  readonly range: WireRange;
  readonly filters: readonly WatchFilter[];
  readonly prevKv: boolean;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
}

/** The stream, as its watches see it. */
export interface WatchHost {
  /** The buffer of a watch is full, or has free space again. */
  setFull(watch: Watch, full: boolean): void;
  /** The reader has left the watch. */
  cancel(watch: Watch): void;
}

interface Buffered {
  readonly batch: WatchBatch;
  readonly bytes: number;
}

/** The approximate overhead of a batch beside its bytes. */
const BATCH_BYTES = 200;

/** A watch. Made by `client.watch(key)`. `for await` over it gives the events. */
export class Watch implements AsyncIterable<WatchEvent> {
  readonly plan: WatchPlan;
  /**
   * Resolves to the store's revision when the server has confirmed the watch for the first time. Rejects if the watch
   * ends before.
   */
  readonly created: Promise<number>;
  readonly #host: WatchHost;
  readonly #bufferBytesMax: number;
  #confirm: (revision: number) => void = () => {};
  #rejectCreated: (error: Error) => void = () => {};
  #nextRevision: number;
  #buffer: Buffered[] = [];
  #bufferBytes = 0;
  #full = false;
  #isConfirmed = false;
  #ended: { readonly error: Error | undefined } | undefined;
  #wake: (() => void) | undefined;
  #finished: () => void = () => {};

  constructor(host: WatchHost, plan: WatchPlan, startRevision: number, bufferBytesMax: number) {
    this.#host = host;
    this.plan = plan;
    this.#nextRevision = startRevision;
    this.#bufferBytesMax = bufferBytesMax;
    this.created = new Promise((resolve, reject) => {
      this.#confirm = resolve;
      this.#rejectCreated = reject;
    });
    // A caller that does not wait for this gets the error by reading.
    this.created.catch(() => {});
  }

  /**
   * The revision to resume from: all events before it have been received. 0 until the server has confirmed the watch.
   */
  get nextRevision(): number {
    return this.#nextRevision;
  }

  /**
   * Whether a server has confirmed the watch.
   * @internal
   */
  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /** Whether the watch has ended. */
  get ended(): boolean {
    return this.#ended !== undefined;
  }

  /** Ends the watch. Events that were received before can still be read. May be called again. */
  cancel(): void {
    if (this.#ended !== undefined) return;
    this.#host.cancel(this);
    this.finish(undefined);
  }

  [Symbol.asyncIterator](): AsyncGenerator<WatchEvent, void, undefined> {
    return cancellable(this.#events(), () => this.cancel());
  }

  /**
   * Iterates over the responses, for one reader. Ends after `cancel`. If the watch fails, it throws a CompactedError, a
   * WatchCanceledError, a ClientError or the reason of `signal`. Leaving the loop cancels the watch.
   */
  batches(): AsyncGenerator<WatchBatch, void, undefined> {
    return cancellable(this.#batches(), () => this.cancel());
  }

  /** For the stream: the server has confirmed the watch. */
  confirm(revision: number): void {
    if (this.#nextRevision === 0) this.#nextRevision = revision + 1;
    this.#isConfirmed = true;
    this.#confirm(revision);
  }

  /**
   * For the stream: a complete response, which took `bytes` on the wire. All events up to the revision `through` have
   * been delivered with it.
   */
  deliver(
    batch: WatchBatch,
    bytes: number,
    through: number = batch.events.at(-1)?.kv.modRevision ?? batch.revision,
  ): void {
    if (this.#ended !== undefined) return;
    this.#nextRevision = Math.max(this.#nextRevision, through + 1);
    this.#buffer.push({ batch, bytes: bytes + BATCH_BYTES });
    this.#bufferBytes += bytes + BATCH_BYTES;
    if (!this.#full && this.#bufferBytes >= this.#bufferBytesMax) {
      this.#full = true;
      this.#host.setFull(this, true);
    }
    this.#awaken();
  }

  /** For the stream: what is to be done when the watch has ended. */
  onFinish(finished: () => void): void {
    this.#finished = finished;
  }

  /** For the stream: nothing follows. */
  finish(error: Error | undefined): void {
    if (this.#ended !== undefined) return;
    this.#ended = { error };
    this.#finished();
    this.#rejectCreated(error ?? new Error('the watch was cancelled before it was created'));
    if (this.#full) this.#host.setFull(this, false);
    this.#awaken();
  }

  async *#events(): AsyncGenerator<WatchEvent, void, undefined> {
    for await (const batch of this.#batches()) yield* batch.events;
  }

  async *#batches(): AsyncGenerator<WatchBatch, void, undefined> {
    for (;;) {
      const next = this.#take();
      if (next !== undefined) {
        yield next;
      } else if (this.#ended !== undefined) {
        if (this.#ended.error !== undefined) throw this.#ended.error;
        return;
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }

  #take(): WatchBatch | undefined {
    const next = this.#buffer.shift();
    if (next === undefined) return undefined;
    this.#bufferBytes -= next.bytes;
    if (this.#full && this.#bufferBytes <= this.#bufferBytesMax / 2) {
      this.#full = false;
      this.#host.setFull(this, false);
    }
    return next.batch;
  }

  #awaken(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }
}

/** For messages of the wire. */
export const FILTERS: Readonly<Record<WatchFilter, number>> = { noPut: 0, noDelete: 1 };

/**
 * Lets a reader leave a generator that waits for its next value, which may never come. A generator looks at `return`
 * only then. So `leave` is called first, and must end what the generator waits for.
 */
export function cancellable<T>(
  generator: AsyncGenerator<T, void, undefined>,
  leave: () => void,
): AsyncGenerator<T, void, undefined> {
  const end = generator.return.bind(generator);
  const fail = generator.throw.bind(generator);
  generator.return = (value) => {
    leave();
    return end(value);
  };
  generator.throw = (error) => {
    leave();
    return fail(error);
  };
  return generator;
}
