/** The two things that a handler needs in order to serve one part of a stream: a context, and a source of requests. */

import { type Bytes, Fifo } from '../../base/index.ts';
import type { CallContext, CallMetadata } from '../../wire/index.ts';

/** A call that is cancelled with its parent, and can be cancelled alone. */
export class NestedCall implements CallContext {
  cancelled: boolean;
  readonly #parent: CallContext;
  #listeners: (() => void)[] | undefined;

  /** The owner calls cancel() when the parent is cancelled. */
  constructor(parent: CallContext) {
    this.#parent = parent;
    this.cancelled = parent.cancelled;
  }

  get method(): string {
    return this.#parent.method;
  }

  get metadata(): CallMetadata {
    return this.#parent.metadata;
  }

  get peer(): string {
    return this.#parent.peer;
  }

  get commonName(): string | undefined {
    return this.#parent.commonName;
  }

  onCancelled(listener: () => void): void {
    if (this.cancelled) queueMicrotask(listener);
    else (this.#listeners ??= []).push(listener);
  }

  onEnded(listener: () => void): void {
    this.#parent.onEnded(listener);
  }

  cancel(): void {
    this.cancelled = true;
    for (const listener of this.#listeners?.splice(0) ?? []) listener();
  }
}

const HALF_CLOSE = 'halfClose';

/** The receiving half of a DuplexStream. Requests wait while the handler has paused it. */
export abstract class RequestSource {
  isPaused = false;
  #waiting: Fifo<Bytes | typeof HALF_CLOSE> | undefined;
  #onMessage: ((message: Bytes) => void) | undefined;
  #onHalfClose: (() => void) | undefined;

  /** Called when `isPaused` may have changed. The owner holds back the client, which bounds the queue. */
  protected abstract pauseChanged(): void;

  /** Passes a request to the handler. */
  protected send(request: Bytes | typeof HALF_CLOSE): void {
    if (this.isPaused || this.#waiting !== undefined) (this.#waiting ??= new Fifo()).push(request);
    else this.#deliver(request);
  }

  onMessage(listener: (message: Bytes) => void): void {
    this.#onMessage = listener;
  }

  onHalfClose(listener: () => void): void {
    this.#onHalfClose = listener;
  }

  pause(): void {
    this.isPaused = true;
    this.pauseChanged();
  }

  resume(): void {
    this.isPaused = false;
    while (!this.isPaused && this.#waiting !== undefined) {
      const request = this.#waiting.shift();
      if (request === undefined) this.#waiting = undefined;
      else this.#deliver(request);
    }
    this.pauseChanged();
  }

  #deliver(request: Bytes | typeof HALF_CLOSE): void {
    if (request === HALF_CLOSE) this.#onHalfClose?.();
    else this.#onMessage?.(request);
  }
}
