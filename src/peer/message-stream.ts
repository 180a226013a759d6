/** One stream of frames to a peer, from opening it to its end. */

import { type Bytes, Status } from '../base/index.ts';
import { decodePeerAck } from '../codec/index.ts';
import type { ClientCall, ClientConnection } from '../wire/index.ts';
import type { OpenChannel } from './channel.ts';
import { exclusionOf, MESSAGES_METHOD } from './hello.ts';
import type { Exclusion } from './transport.ts';

export interface MessageStreamEvents {
  acknowledged(number: number): void;
  /** The last event, exactly once. Not called after `cut`. */
  ended(problem: StreamProblem): void;
}

export interface StreamProblem {
  readonly text: string;
  readonly rejected: boolean;
  /** The connection was closed, or could not be opened. */
  readonly isDown?: boolean;
  /** Set if the peer excludes this member for good. */
  readonly exclusion?: Exclusion | undefined;
}

export class MessageStream {
  readonly url: string;
  readonly #channel: ClientConnection;
  readonly #call: ClientCall;
  readonly #events: MessageStreamEvents;
  #over = false;

  /** Throws a TypeError for an invalid URL. */
  constructor(url: string, openChannel: OpenChannel, events: MessageStreamEvents) {
    this.url = url;
    this.#events = events;
    this.#channel = openChannel(url);
    this.#call = this.#channel.call(MESSAGES_METHOD, {
      message: (bytes) => this.#onMessage(bytes),
      ended: ({ code, message }) =>
        this.#end({
          text: code === Status.ok ? 'the peer has ended the stream' : message,
          rejected: code === Status.failedPrecondition,
          isDown: code === Status.unavailable,
          exclusion: exclusionOf(code),
        }),
    });
  }

  /** Unacknowledged frames are kept in buffers; the caller limits them. */
  write(frame: Bytes): void {
    this.#call.writeNow(frame);
  }

  /** Ends this side. The peer acknowledges what it has, then the stream ends. */
  finish(): void {
    this.#call.end();
  }

  /** Ends the stream at once. */
  cut(): void {
    if (this.#over) return;
    this.#over = true;
    this.#call.cancel();
    this.#channel.close();
  }

  #onMessage(bytes: Bytes): void {
    let number: number;
    try {
      number = decodePeerAck(bytes);
    } catch (error) {
      this.#end({ text: `an acknowledgement that is none: ${String(error)}`, rejected: false });
      return;
    }
    this.#events.acknowledged(number);
  }

  #end(problem: StreamProblem): void {
    if (this.#over) return;
    this.cut();
    this.#events.ended(problem);
  }
}
