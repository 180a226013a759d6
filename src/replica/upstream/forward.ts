/**
 * Forwards calls to the upstream unchanged, with the caller's token, and returns its answers and errors unchanged. When
 * the caller cancels or the deadline passes, the upstream call is cancelled too.
 *
 * The answer to a write waits until the write has arrived in the copy, so that any later read here sees it. The answer
 * to a compaction waits likewise.
 */

import { type Bytes, Status } from '../../base/index.ts';
import {
  type CallContext,
  CallError,
  type CallListener,
  type CallStatus,
  type DuplexStream,
  type Method,
  type SendStream,
} from '../../wire/index.ts';
import type { Identity } from '../auth/identity.ts';
import { type Connection, type ConnectionCall, callOn, type Link } from './link.ts';
import { decodeHeader } from './messages.ts';

export interface ForwardOptions {
  readonly link: Link;
  readonly identity: Identity;
  /** Resolves when the copy has the revision. */
  readonly reached: (revision: number) => Promise<void>;
  /** Resolves when the copy is compacted as the upstream is. */
  readonly compacted: () => Promise<void>;
}

const COMPACT = '/etcdserverpb.KV/Compact';
/** Methods that may change keys. The header of their answers has the revision after the change. */
const WRITES: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Put',
  '/etcdserverpb.KV/DeleteRange',
  '/etcdserverpb.KV/Txn',
  '/etcdserverpb.Lease/LeaseRevoke',
  '/v3lockpb.Lock/Lock',
  '/v3lockpb.Lock/Unlock',
  '/v3electionpb.Election/Campaign',
  '/v3electionpb.Election/Proclaim',
  '/v3electionpb.Election/Resign',
]);

export function forwarded(options: ForwardOptions, name: string, kind: Method['kind']): Method {
  switch (kind) {
    case 'unary':
      return { kind, handler: (request, call) => forwardUnary(options, name, request, call) };
    case 'serverStream':
      return {
        kind,
        handler: (request, stream, call) => {
          connect(options, name, call, stream, (upstream) => {
            upstream.write(request);
            upstream.end();
          });
        },
      };
    case 'duplex':
      return { kind, handler: (stream, call) => forwardDuplex(options, name, stream, call) };
    default:
      return kind satisfies never;
  }
}

async function forwardUnary(options: ForwardOptions, name: string, request: Bytes, call: CallContext): Promise<Bytes> {
  const { link } = options;
  const connection = link.current ?? (await link.connection());
  const answer = await answerOf(connection, options, name, request, call);
  if (WRITES.has(name)) await options.reached(decodeHeader(answer).revision);
  else if (name === COMPACT) await options.compacted();
  return answer;
}

function answerOf(
  connection: Connection,
  { identity }: ForwardOptions,
  name: string,
  request: Bytes,
  call: CallContext,
): Promise<Bytes> {
  return new Promise((resolve, reject) => {
    let answer: Bytes | undefined;
    const listener: CallListener = {
      message: (bytes) => {
        answer = bytes;
      },
      ended: (status) => {
        if (status.code === Status.ok && answer !== undefined) resolve(answer);
        else reject(new CallError(identity.statusFor(call, status)));
      },
    };
    const upstream = callOn(connection, name, listener, identity.metadataOf(call));
    upstream.write(request);
    upstream.end();
    call.onCancelled(() => {
      upstream.cancel();
      reject(new CallError(GIVEN_UP));
    });
  });
}

/** The status of a call that its caller has cancelled. The caller does not receive it. */
const GIVEN_UP: CallStatus = { code: Status.canceled, message: 'the caller has given up' };

function forwardDuplex(options: ForwardOptions, name: string, stream: DuplexStream, call: CallContext): void {
  let upstream: ConnectionCall | undefined;
  stream.onMessage((message) => {
    if (upstream?.write(message) === false) stream.pause();
  });
  stream.onHalfClose(() => upstream?.end());
  // Until the upstream call begins, the client is held back.
  stream.pause();
  connect(
    options,
    name,
    call,
    stream,
    (begun) => {
      upstream = begun;
      stream.resume();
    },
    () => stream.resume(),
  );
}

/** Opens the call upstream and passes its messages to the client, as fast as the client reads them. */
function connect(
  { link, identity }: ForwardOptions,
  name: string,
  call: CallContext,
  stream: SendStream,
  begun: (upstream: ConnectionCall) => void,
  writable?: () => void,
): void {
  const begin = (connection: Connection): void => {
    if (call.cancelled) return;
    const upstream: ConnectionCall = callOn(
      connection,
      name,
      {
        message: (bytes) => {
          if (!stream.write(bytes)) upstream.pause();
        },
        ended: (status) => stream.end(identity.statusFor(call, status)),
        ...(writable === undefined ? {} : { writable }),
      },
      identity.metadataOf(call),
    );
    stream.onWritable(() => upstream.resume());
    call.onCancelled(() => upstream.cancel());
    begun(upstream);
  };
  link
    .connection()
    .then(begin)
    .catch((error: unknown) => {
      stream.end(error instanceof CallError ? error.status : { code: Status.unavailable, message: String(error) });
    });
}
