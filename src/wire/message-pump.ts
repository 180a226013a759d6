/**
 * Sends the streamed messages of one call (codec/proto-writer.ts), and keeps the order of all that the handler writes
 * meanwhile:
 *
 *     write(streamed) write(a) end()      part, part, ... part | a | status
 */

import { Fifo } from '../base/index.ts';
import { type EncodedMessage, isStreamed, type StreamedMessage } from '../codec/index.ts';
import type { CallContext, CallStatus, SendStream } from './port.ts';

/** The call, as the pump uses it. `write` and `end` are called only while the pump is idle. */
export interface PumpTarget extends Pick<SendStream, 'write' | 'end'> {
  /** Sends all parts at the client's pace. Resolves early if the call ends. */
  stream(message: StreamedMessage): Promise<void>;
  /** The parts of a message could not be produced. */
  fail(error: unknown): void;
  /** Everything is handed over: the handler may write again. */
  drained(): void;
}

export class MessagePump {
  readonly #target: PumpTarget;
  /** Few: the handler is under backpressure. */
  readonly #waiting = new Fifo<EncodedMessage>();
  #status: CallStatus | undefined;
  #isBusy = false;

  constructor(target: PumpTarget) {
    this.#target = target;
  }

  /** Whether a streamed message is in flight. Then messages and the status must go through the pump. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Takes a streamed message, or any message while it is busy. Always applies backpressure. */
  write(message: EncodedMessage): false {
    if (this.#status !== undefined) return false;
    this.#waiting.push(message);
    if (!this.#isBusy) this.#run().catch((error: unknown) => this.#target.fail(error));
    return false;
  }

  /** Ends the call after the messages. Only while it is busy. */
  end(status: CallStatus): void {
    this.#status ??= status;
  }

  async #run(): Promise<void> {
    for (let message = this.#waiting.shift(); message !== undefined; message = this.#waiting.shift()) {
      if (!isStreamed(message)) {
        this.#target.write(message);
        continue;
      }
      this.#isBusy = true;
      await this.#target.stream(message);
      this.#isBusy = false;
    }
    if (this.#status === undefined) this.#target.drained();
    else this.#target.end(this.#status);
  }
}

/** The sending side of a call, with promises. */
export class Writable {
  readonly #stream: SendStream;
  readonly #call: CallContext;
  #wake: (() => void) | undefined;

  constructor(stream: SendStream, call: CallContext) {
    this.#stream = stream;
    this.#call = call;
    const wake = (): void => this.#wake?.();
    stream.onWritable(wake);
    call.onCancelled(wake);
  }

  /** Resolves to true when more may be written, and to false when the client is gone. */
  async write(message: Parameters<SendStream['write']>[0]): Promise<boolean> {
    if (!this.#call.cancelled && !this.#stream.write(message) && !this.#call.cancelled) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    return !this.#call.cancelled;
  }
}
