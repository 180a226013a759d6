/** How a call ends: the status that its client sees for an error of the handler, and the client's deadline. */

import { ERRORS, RequestError, Status } from '../base/index.ts';
import { ProtocolError } from '../codec/index.ts';
import type { CallStatus } from './port.ts';

export const OK: CallStatus = { code: Status.ok, message: 'OK' };

/** The status of calls that are ended because the server stops. Clients repeat them with another member. */
export const STOPPED: CallStatus = { code: ERRORS.stopped.status, message: ERRORS.stopped.text };

/** A call that ends with the status that another server gave. The client gets it unchanged. */
export class CallError extends Error {
  override readonly name = 'CallError';
  readonly status: CallStatus;

  constructor(status: CallStatus) {
    super(status.message);
    this.status = status;
  }
}

/**
 * The status for an error of the table, or for a request that cannot be read. Undefined for any other error, which is a
 * bug of the server.
 */
export function callStatusOf(error: unknown): CallStatus | undefined {
  if (error instanceof CallError) return error.status;
  if (error instanceof RequestError) return { code: error.status, message: error.message };
  if (error instanceof ProtocolError) {
    return { code: Status.internal, message: `grpc: error unmarshalling request: ${error.message}` };
  }
  return undefined;
}

/** What a client sees of a bug of the server. The log has the error itself. */
export const INTERNAL: CallStatus = { code: Status.internal, message: 'internal error' };

/** The status for any error. A bug of the server is passed to `onError`. */
export function reportedStatusOf(
  error: unknown,
  method: string,
  onError: (method: string, error: unknown) => void,
): CallStatus {
  const status = callStatusOf(error);
  if (status === undefined) onError(method, error);
  return status ?? INTERNAL;
}

const UNIT_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

/**
 * The header grpc-timeout, which the JSON gateway reads as well: '5S' means that the client waits for five seconds.
 * Returns milliseconds, or undefined if the text is not valid.
 */
export function timeoutMsOf(text: string): number | undefined {
  const [, digits = '', unit = ''] = /^(\d{1,8})([HMSmun])$/.exec(text) ?? [];
  const unitMs = UNIT_MS[unit];
  return unitMs === undefined ? undefined : Math.ceil(Number(digits) * unitMs);
}
