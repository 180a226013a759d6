/** Reports how calls go, without changing them. The audit log and the accounting are built on it. */

import { type Bytes, Status } from '../../base/index.ts';
import type { EncodedMessage } from '../../codec/index.ts';
import {
  type Call,
  type CallHandler,
  type CallResult,
  type CallStatus,
  callStatusOf,
  type DuplexStream,
  INTERNAL,
  OK,
} from '../../wire/index.ts';

/** Its methods must not throw. */
export interface StreamTap {
  received(message: Bytes): void;
  sent(message: EncodedMessage): void;
  /** Called once, and last. */
  ended(status: CallStatus): void;
}

const CANCELLED: CallStatus = { code: Status.canceled, message: 'context canceled' };

export const statusOfError = (error: unknown): CallStatus => callStatusOf(error) ?? INTERNAL;

/**
 * Handles unary calls. `finished` gets what `begin` returned. It runs before the response is sent, does not delay it,
 * and must not throw.
 */
export function tapUnary<T>(
  next: CallHandler,
  begin: (call: Call) => T,
  finished: (call: Call, begun: T, status: CallStatus, response?: EncodedMessage) => void,
): CallHandler {
  return (call) => {
    const begun = begin(call);
    let result: CallResult;
    try {
      result = next(call);
    } catch (error) {
      finished(call, begun, statusOfError(error));
      throw error;
    }
    if (result instanceof Promise) {
      result.then(
        (response) => finished(call, begun, OK, response),
        (error: unknown) => finished(call, begun, statusOfError(error)),
      );
    } else {
      finished(call, begun, OK, result);
    }
    return result;
  };
}

/** Handles streaming calls, each with a tap of its own. */
export function tapStreams(next: CallHandler, tapFor: (call: Call) => StreamTap): CallHandler {
  return (call) => {
    if (call.kind === 'unary') return next(call);
    // The handler of a server stream uses only the sending side.
    const stream = new TappedStream(call.stream as DuplexStream, tapFor(call));
    call.context.onCancelled(() => stream.report(CANCELLED));
    try {
      const result = next({ ...call, stream });
      if (result instanceof Promise) result.catch((error: unknown) => stream.report(statusOfError(error)));
      return result;
    } catch (error) {
      stream.report(statusOfError(error));
      throw error;
    }
  };
}

class TappedStream implements DuplexStream {
  readonly #stream: DuplexStream;
  /** Undefined after the end. */
  #tap: StreamTap | undefined;

  constructor(stream: DuplexStream, tap: StreamTap) {
    this.#stream = stream;
    this.#tap = tap;
  }

  report(status: CallStatus): void {
    this.#tap?.ended(status);
    this.#tap = undefined;
  }

  write(message: EncodedMessage): boolean {
    this.#tap?.sent(message);
    return this.#stream.write(message);
  }

  end(status?: CallStatus): void {
    this.report(status ?? OK);
    this.#stream.end(status);
  }

  fail(error: unknown): void {
    this.report(statusOfError(error));
    this.#stream.fail(error);
  }

  onMessage(listener: (message: Bytes) => void): void {
    this.#stream.onMessage((message) => {
      this.#tap?.received(message);
      try {
        listener(message);
      } catch (error) {
        this.report(statusOfError(error));
        throw error;
      }
    });
  }

  onWritable(listener: () => void): void {
    this.#stream.onWritable(listener);
  }

  onHalfClose(listener: () => void): void {
    this.#stream.onHalfClose(listener);
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }
}
