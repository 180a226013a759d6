/** Reads the outcome of a call from response headers: gRPC's status, or why this is not a gRPC response. */

import { Status } from '../../base/index.ts';
import type { CallStatus } from '../port.ts';
import type { HeaderField } from './header-table.ts';

export const NO_STATUS: CallStatus = {
  code: Status.unknown,
  message: 'the server has ended the call without a status',
};

/** Undefined if the response has only begun. `fields` is undefined if the headers were too large. */
export function responseStatus(fields: readonly HeaderField[] | undefined, isEnd: boolean): CallStatus | undefined {
  if (fields === undefined) return { code: Status.internal, message: 'an answer with too many headers' };
  const headers = new Map(fields.map(({ name, value }) => [name, value]));
  const http = headers.get(':status') ?? '200';
  const code = headers.get('grpc-status');
  if (code === undefined) {
    if (http !== '200') return { code: Status.unknown, message: `the server answers with the status ${http} of HTTP` };
    return isEnd ? NO_STATUS : undefined;
  }
  const status = Object.values(Status).find((one) => String(one) === code) ?? Status.unknown;
  return { code: status, message: decoded(headers.get('grpc-message') ?? '') };
}

/** gRPC writes a byte that is not printable ASCII as %XX. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch (error) {
    // gRPC requires that an invalid encoding is passed on as it is.
    if (error instanceof URIError) return text;
    throw error;
  }
}
