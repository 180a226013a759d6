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
  type Interceptor,
  OK,
} from '../../wire/index.ts';

/** Its methods must not throw. */
export interface StreamTap {
  received(message: Bytes): void;
  sent(message: EncodedMessage): void;
  /** Called once, and last. */
  ended(status: CallStatus): void;
}

/** Observes the unary calls of a method. Its methods must not throw. */
export interface UnaryTap<T> {
  begin(call: Call): T;
  /** Gets what `begin` returned. It runs before the response is sent, and does not delay it. */
  finished(call: Call, begun: T, status: CallStatus, response?: EncodedMessage): void;
}

/** Observes the calls of a method of any kind. */
export interface MethodTap<T> extends UnaryTap<T> {
  /** Called for each streaming call. */
  readonly tapStream: (call: Call) => StreamTap;
}

/** Runs once for each method, with its full name. */
type TapFactory<T> = (method: string) => MethodTap<T>;

const CANCELLED: CallStatus = { code: Status.canceled, message: 'context canceled' };

export const statusOfError = (error: unknown): CallStatus => callStatusOf(error) ?? INTERNAL;

/**
 * To be put outside of the guards, so that the taps see their rejections. Two taps share one interceptor, because a
 * second promise for each call would cost 2 % of the throughput.
 */
export function tapping<A, B>(first: TapFactory<A>, second?: TapFactory<B>): Interceptor {
  return (next, { name, kind }) => {
    const [outer, inner] = [first(name), second?.(name)];
    if (kind === 'unary') return tapUnary(next, outer, inner);
    return tapStreams(inner === undefined ? next : tapStreams(next, inner.tapStream), outer.tapStream);
  };
}

export function tapUnary<A, B>(next: CallHandler, first: UnaryTap<A>, second?: UnaryTap<B>): CallHandler {
  const finished = (call: Call, a: A, b: B, status: CallStatus, response?: EncodedMessage): void => {
    first.finished(call, a, status, response);
    second?.finished(call, b, status, response);
  };
  return (call) => {
    const a = first.begin(call);
    const b = second?.begin(call) as B;
    let result: CallResult;
    try {
      result = next(call);
    } catch (error) {
      finished(call, a, b, statusOfError(error));
      throw error;
    }
    if (result instanceof Promise) {
      result.then(
        (response) => finished(call, a, b, OK, response),
        (error: unknown) => finished(call, a, b, statusOfError(error)),
      );
    } else {
      finished(call, a, b, OK, result);
    }
    return result;
  };
}

function tapStreams(next: CallHandler, tapFor: (call: Call) => StreamTap): CallHandler {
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
