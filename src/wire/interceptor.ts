/**
 * Interceptors: code that runs around the handler of a method of any kind.
 *
 *     const timed: Interceptor = (next, method) => async (call) => {
 *       const begun = clock.now();
 *       try {
 *         return await next(call);
 *       } finally {
 *         record(method.name, clock.now() - begun);
 *       }
 *     };
 *     methods.set(name, intercept(name, method, timed, guard));
 *
 * An interceptor sees the request in `call.request`, and the response or error as the result of `next`. To see the
 * messages and the status of a stream, it passes on a call with a stream of its own: `next({ ...call, stream })`.
 */

import { assert, type Bytes, unreachable } from '../base/index.ts';
import type { EncodedMessage } from '../codec/index.ts';
import { HeldStream } from './held-stream.ts';
import type { CallContext, DuplexStream, Method, SendStream } from './port.ts';

/** The arguments of a handler of any kind. */
export type Call = { readonly context: CallContext } & (
  | { readonly kind: 'unary'; readonly request: Bytes; readonly stream: undefined }
  | { readonly kind: 'serverStream'; readonly request: Bytes; readonly stream: SendStream }
  | { readonly kind: 'duplex'; readonly request: undefined; readonly stream: DuplexStream }
);

/** The response of a unary call. A streaming call has none, and may outlive its handler. */
export type CallResult = EncodedMessage | undefined | Promise<EncodedMessage | undefined>;

/** Handles a call. An error, thrown or as a rejection, becomes the call's status. */
export type CallHandler = (call: Call) => CallResult;

/** Runs once per method, when the server is built. It returns `next` for a method that it has nothing to do for. */
export type Interceptor = (
  next: CallHandler,
  method: { readonly name: string; readonly kind: Method['kind'] },
) => CallHandler;

/** Wraps a method in interceptors. The first one is the outermost. */
export function intercept(name: string, method: Method, ...interceptors: readonly Interceptor[]): Method {
  const { kind } = method;
  const handler = interceptors.reduceRight((next, interceptor) => interceptor(next, { name, kind }), handlerOf(method));
  return methodOf(kind, handler);
}

export function handlerOf(method: Method): CallHandler {
  return (call) => {
    if (call.kind === 'unary' && method.kind === 'unary') return method.handler(call.request, call.context);
    if (call.kind === 'serverStream' && method.kind === 'serverStream') {
      return method.handler(call.request, call.stream, call.context) as CallResult;
    }
    assert(call.kind === 'duplex' && method.kind === 'duplex', 'a call is of the kind of its method');
    return method.handler(call.stream, call.context) as CallResult;
  };
}

export function methodOf(kind: Method['kind'], handle: CallHandler): Method {
  type Done = undefined | Promise<undefined>;
  switch (kind) {
    case 'unary':
      return {
        kind,
        handler: (request, context) =>
          handle({ context, kind, request, stream: undefined }) as EncodedMessage | Promise<EncodedMessage>,
      };
    case 'serverStream':
      return { kind, handler: (request, stream, context) => handle({ context, kind, request, stream }) as Done };
    case 'duplex':
      return { kind, handler: (stream, context) => handle({ context, kind, request: undefined, stream }) as Done };
    default:
      return unreachable(kind);
  }
}

/**
 * Passes the call on when `ready` resolves, or synchronously if it is undefined. Messages that the client sends
 * meanwhile are kept. If `ready` rejects, so does the call.
 */
export function whenReady(ready: Promise<unknown> | undefined, call: Call, handle: CallHandler): CallResult {
  if (ready === undefined) return handle(call);
  if (call.kind !== 'duplex') return ready.then(() => handle(call));
  const stream = new HeldStream(call.stream);
  stream.hold();
  return ready.then(() => {
    const result = handle({ ...call, stream });
    stream.release();
    return result;
  });
}
