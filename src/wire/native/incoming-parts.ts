/**
 * The parts of a large message that is passed on while it arrives, so that nobody holds all of it. The sender is paused
 * while parts wait for their reader.
 */

import { type Bytes, Fifo, Status } from '../../base/index.ts';
import { CallError } from '../call-status.ts';

const WAITING_BYTES_MAX = 256 * 1024;

export interface PartSender {
  pause(): void;
  resume(): void;
}

export class IncomingParts implements AsyncIterable<Bytes> {
  readonly #sender: PartSender;
  readonly #waiting = new Fifo<Bytes>();
  #waitingBytes = 0;
  #missingBytes: number;
  #isEnded = false;
  #wake: (() => void) | undefined;

  constructor(messageBytes: number, sender: PartSender) {
    this.#missingBytes = messageBytes;
    this.#sender = sender;
  }

  /** Returns false if the part exceeds the message. */
  add(part: Bytes): boolean {
    if (part.length > this.#missingBytes) return false;
    this.#missingBytes -= part.length;
    this.#waiting.push(part);
    this.#waitingBytes += part.length;
    if (this.#waitingBytes >= WAITING_BYTES_MAX) this.#sender.pause();
    this.#wake?.();
    return true;
  }

  /** No more parts come. If some are missing, the reader gets a CallError. */
  end(): void {
    this.#isEnded = true;
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Bytes> {
    while (this.#waiting.length > 0 || this.#missingBytes > 0) {
      const part = this.#waiting.shift();
      if (part !== undefined) {
        this.#waitingBytes -= part.length;
        yield part;
        continue;
      }
      if (this.#isEnded) throw new CallError({ code: Status.unavailable, message: 'the response has broken off' });
      this.#sender.resume();
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}
