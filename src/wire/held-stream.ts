/**
 * A stream whose messages can be paused. They are delivered in order, and the client is held back meanwhile.
 *
 *     hold()                a b end of messages | release(): a, b, end of messages
 *     before(a) a promise   a b                 | fulfilled: a, before(b), ...
 */

import { type Bytes, Fifo } from '../base/index.ts';
import type { EncodedMessage } from '../codec/index.ts';
import type { CallStatus, DuplexStream } from './port.ts';

export interface HeldStreamOptions {
  /** Called with each message. If it returns a promise, the message waits for it; a rejection ends the stream. */
  readonly before?: (message: Bytes) => Promise<void> | undefined;
  readonly ended?: () => void;
}

export class HeldStream implements DuplexStream {
  readonly #stream: DuplexStream;
  readonly #options: HeldStreamOptions;
  /** There are few: only those that had arrived before the client was held back. */
  readonly #waiting = new Fifo<Bytes>();
  #isHeld = false;
  #wantsPause = false;
  #isHalfClosed = false;
  #messageListener: ((message: Bytes) => void) | undefined;
  #halfCloseListener: (() => void) | undefined;

  constructor(stream: DuplexStream, options: HeldStreamOptions = {}) {
    this.#stream = stream;
    this.#options = options;
    stream.onMessage((message) => {
      this.#waiting.push(message);
      this.#deliver();
    });
    stream.onHalfClose(() => {
      this.#isHalfClosed = true;
      if (!this.#isHeld) this.#halfCloseListener?.();
    });
  }

  hold(): void {
    this.#isHeld = true;
    this.#stream.pause();
  }

  release(): void {
    this.#isHeld = false;
    this.#deliver();
    if (this.#isHeld) return;
    if (this.#isHalfClosed) this.#halfCloseListener?.();
    if (!this.#wantsPause) this.#stream.resume();
  }

  write(message: EncodedMessage): boolean {
    return this.#stream.write(message);
  }

  onWritable(listener: () => void): void {
    this.#stream.onWritable(listener);
  }

  end(status?: CallStatus): void {
    this.#options.ended?.();
    this.#stream.end(status);
  }

  fail(error: unknown): void {
    this.#options.ended?.();
    this.#stream.fail(error);
  }

  onMessage(listener: (message: Bytes) => void): void {
    this.#messageListener = listener;
  }

  onHalfClose(listener: () => void): void {
    this.#halfCloseListener = listener;
  }

  pause(): void {
    this.#wantsPause = true;
    this.#stream.pause();
  }

  resume(): void {
    this.#wantsPause = false;
    if (!this.#isHeld) this.#stream.resume();
  }

  #deliver(): void {
    while (!this.#isHeld) {
      const message = this.#waiting.shift();
      if (message === undefined) return;
      const ready = this.#options.before?.(message);
      if (ready === undefined) this.#messageListener?.(message);
      else this.#deliverAfter(ready, message);
    }
  }

  #deliverAfter(ready: Promise<void>, message: Bytes): void {
    this.hold();
    ready
      .then(() => {
        this.#messageListener?.(message);
        this.release();
      })
      .catch((error: unknown) => this.fail(error));
  }
}
