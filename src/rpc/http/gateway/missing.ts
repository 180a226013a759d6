/** Responds to wrong paths and methods below /v3/ with an error in JSON, as the gateway's calls do. */

import { Status } from '../../../base/index.ts';
import type { CallStatus, HttpResponse } from '../../../wire/index.ts';
import { errorBody, httpStatusOf } from './http-status.ts';
import { GATEWAY_PATHS, isGatewayPath } from './paths.ts';

/** The response to an unknown path, or to a known one without POST. Undefined if the path is not the gateway's. */
export function gatewayMissing(path: string): HttpResponse | undefined {
  if (!isGatewayPath(path)) return undefined;
  const isKnown = GATEWAY_PATHS.has(path);
  const status: CallStatus = isKnown
    ? { code: Status.unimplemented, message: 'Method Not Allowed' }
    : { code: Status.notFound, message: 'Not Found' };
  const headers = { 'Content-Type': 'application/json', ...(isKnown ? { Allow: 'POST' } : {}) };
  return { status: httpStatusOf(status), headers, body: errorBody(status) };
}
