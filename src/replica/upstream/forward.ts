/**
 * Forwards calls to the upstream unchanged, with the caller's token, and returns its responses and errors unchanged.
 * When the caller cancels or the deadline passes, the upstream call is cancelled too. A unary call that the member has
 * certainly not processed is sent again, to the next member if that one was left.
 *
 * The response to a write waits until the write has arrived in the copy, so that any later read here sees it. The
 * response to a compaction waits likewise. A large response is passed on while it arrives.
 */

import { type Bytes, Status } from '../../base/index.ts';
import type { EncodedMessage } from '../../codec/index.ts';
import { mayRetry } from '../../failover/index.ts';
import {
  type Call,
  type CallContext,
  CallError,
  type CallListener,
  type CallStatus,
  type Method,
  methodOf,
} from '../../wire/index.ts';
import type { CallerIdentity } from '../auth/identity.ts';
import { type ConnectionCall, callOn, type UpstreamConnection } from './connection.ts';
import type { Link } from './link.ts';
import { decodeHeader } from './messages.ts';

export interface ForwardOptions {
  readonly link: Link;
  readonly identity: CallerIdentity;
  /** Resolves when the copy has the revision. */
  readonly reached: (revision: number) => Promise<void>;
  /** Resolves when the copy is compacted as the upstream is. */
  readonly compacted: () => Promise<void>;
}

const COMPACT = '/etcdserverpb.KV/Compact';
/** Methods that may change keys. The header of their responses has the revision after the change. */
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

const ATTEMPTS_MAX = 3;

/** The status of a call that its caller has cancelled. The caller does not receive it. */
const CANCELLED: CallStatus = { code: Status.canceled, message: 'the caller has given up' };

export function forwarded(options: ForwardOptions, name: string, kind: Method['kind']): Method {
  return methodOf(kind, (call) =>
    call.kind === 'unary'
      ? forwardUnary(options, name, call.request, call.context)
      : forwardStream(options, name, call),
  );
}

interface UpstreamResponse {
  readonly message: EncodedMessage;
  /** Its first bytes, which have the header. */
  readonly head: Bytes;
  /** Stops what is still arriving. */
  readonly cancel: () => void;
}

async function forwardUnary(
  options: ForwardOptions,
  name: string,
  request: Bytes,
  call: CallContext,
): Promise<EncodedMessage> {
  const { message, head, cancel } = await withRetries(options, name, request, call);
  try {
    if (WRITES.has(name)) await options.reached(decodeHeader(head).revision);
    else if (name === COMPACT) await options.compacted();
  } catch (error) {
    cancel();
    throw error;
  }
  return message;
}

async function withRetries(
  options: ForwardOptions,
  name: string,
  request: Bytes,
  call: CallContext,
): Promise<UpstreamResponse> {
  const { link } = options;
  for (let attempt = 1; ; attempt++) {
    const connection = link.current ?? (await link.connection());
    try {
      return await unary(connection, options, name, request, call);
    } catch (error) {
      if (!(error instanceof CallError) || attempt === ATTEMPTS_MAX) throw error;
      if (!mayRetry({ status: error.status.code, message: error.message }, 'unsent')) throw error;
    }
  }
}

function unary(
  connection: UpstreamConnection,
  { identity }: ForwardOptions,
  name: string,
  request: Bytes,
  call: CallContext,
): Promise<UpstreamResponse> {
  return new Promise((resolve, reject) => {
    // The caller may have given up while the call waited for a connection.
    if (call.cancelled) throw new CallError(CANCELLED);
    let response: Bytes | undefined;
    const cancel = (): void => upstream.cancel();
    const listener: CallListener = {
      message: (bytes) => {
        response = bytes;
      },
      streamed: (message, head) => resolve({ message, head, cancel }),
      ended: (status) => {
        if (status.code === Status.ok && response !== undefined) resolve({ message: response, head: response, cancel });
        else reject(new CallError(identity.statusFor(call, status)));
      },
    };
    const upstream = callOn(connection, name, listener, identity.metadataOf(call));
    upstream.write(request);
    upstream.end();
    call.onCancelled(() => {
      upstream.cancel();
      reject(new CallError(CANCELLED));
    });
  });
}

type StreamCall = Exclude<Call, { kind: 'unary' }>;

/** Passes messages both ways, each as fast as its receiver reads. */
function forwardStream({ link, identity }: ForwardOptions, name: string, call: StreamCall): undefined {
  const { context, stream } = call;
  let upstream: ConnectionCall | undefined;
  const resumeClient = (): void => (call.kind === 'duplex' ? call.stream.resume() : undefined);
  if (call.kind === 'duplex') {
    call.stream.onMessage((message) => {
      if (upstream?.write(message) === false) call.stream.pause();
    });
    call.stream.onHalfClose(() => upstream?.end());
    // The client's messages wait until the upstream call begins.
    call.stream.pause();
  }
  const listener: CallListener = {
    message: (bytes) => {
      if (!stream.write(bytes)) upstream?.pause();
    },
    ended: (status) => stream.end(identity.statusFor(context, status)),
    writable: resumeClient,
  };
  const begin = (connection: UpstreamConnection): void => {
    if (context.cancelled) return;
    const begun = callOn(connection, name, listener, identity.metadataOf(context));
    upstream = begun;
    stream.onWritable(() => begun.resume());
    context.onCancelled(() => begun.cancel());
    if (call.kind === 'duplex') return resumeClient();
    begun.write(call.request);
    return begun.end();
  };
  link
    .connection()
    .then(begin)
    .catch((error: unknown) => {
      stream.end(error instanceof CallError ? error.status : { code: Status.unavailable, message: String(error) });
    });
}
