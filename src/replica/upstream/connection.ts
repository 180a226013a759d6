/** A connection to the upstream as the rest of the replica sees it, and the ways to make a call on it. */

import { type Bytes, type Clock, messageOf, Status } from '../../base/index.ts';
import { CallError, type CallListener, type CallMetadata, type ClientCall } from '../../wire/index.ts';

export const STATUS_METHOD = '/etcdserverpb.Maintenance/Status';
export const NO_METADATA: CallMetadata = new Map();
export const REQUIRE_LEADER: CallMetadata = new Map([['hasleader', 'true']]);
/** etcd gives a proposal 5 s and two elections. */
export const RESPONSE_MS_MAX = 7000;

export interface UpstreamConnection {
  /** Whether calls can begin. */
  readonly isOpen: boolean;
  call(path: string, listener: CallListener, metadata?: CallMetadata): ConnectionCall;
}

export type ConnectionCall = Pick<ClientCall, 'write' | 'end' | 'cancel' | 'pause' | 'resume'>;

/** One HTTP/2 connection. The simulation implements it without a network. */
export interface WireConnection extends UpstreamConnection {
  /** The server's limit of concurrent calls, if it has one. */
  readonly streamsMax?: number;
  close(): void;
}

/** Connects to an endpoint. Calls `onOpen` at the server's first frame, and `onClosed` once when it is over. */
export type OpenUpstream = (
  endpoint: string,
  events: { readonly onOpen: () => void; readonly onClosed: (problem: string) => void },
) => WireConnection;

/** Whether the upstream cannot respond now but may later. */
export function isUnavailable(error: CallError): boolean {
  const { code } = error.status;
  return code === Status.unavailable || code === Status.deadlineExceeded;
}

/** A call was given up because its response took too long. */
export class NoResponseError extends CallError {
  constructor(timeoutMs: number) {
    super({ code: Status.unavailable, message: `the upstream has not answered in ${timeoutMs} ms` });
  }
}

/** A message that no member would send. It counts as unavailable, because another endpoint may be sound. */
export class MalformedResponseError extends CallError {
  constructor(problem: string) {
    super({ code: Status.unavailable, message: `the upstream has sent a malformed message: ${problem}` });
  }
}

/** Decodes a message of the upstream. Throws MalformedResponseError. */
export function decodeResponse<T>(type: { decode(bytes: Bytes): T }, bytes: Bytes): T {
  try {
    return type.decode(bytes);
  } catch (error) {
    throw new MalformedResponseError(messageOf(error));
  }
}

/** Begins a call. Throws a CallError if the connection has closed since it was handed out. */
export function callOn(
  connection: UpstreamConnection,
  path: string,
  listener: CallListener,
  metadata: CallMetadata,
): ConnectionCall {
  if (!connection.isOpen) throw new CallError({ code: Status.unavailable, message: 'the connection is gone' });
  return connection.call(path, listener, metadata);
}

export interface UpstreamCallOptions {
  readonly metadata: CallMetadata;
  readonly clock: Clock;
  readonly timeoutMs: number;
}

/** Makes a unary call on this connection. Rejects with a CallError that has the server's status. */
export function callUnary(
  connection: UpstreamConnection,
  path: string,
  request: Bytes,
  options: UpstreamCallOptions,
): Promise<Bytes> {
  const { metadata, clock, timeoutMs } = options;
  return new Promise((resolve, reject) => {
    let response: Bytes | undefined;
    const listener: CallListener = {
      message: (bytes) => {
        response = bytes;
      },
      ended: (status) => {
        timer.cancel();
        if (status.code === Status.ok && response !== undefined) resolve(response);
        else reject(new CallError(status));
      },
    };
    const call = callOn(connection, path, listener, metadata);
    const timer = clock.after(timeoutMs, () => {
      call.cancel();
      reject(new NoResponseError(timeoutMs));
    });
    call.write(request);
    call.end();
  });
}
