/** Compresses long responses for clients that accept gzip: Prometheus gets 187 kB of metrics as 13 kB. */

import { promisify } from 'node:util';
import type { HttpResponse } from './route.ts';

export interface SentResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Buffer;
}

/** Shorter responses fit into a few packets as they are. */
const BYTES_MIN = 8 * 1024;
/** The fastest. Higher levels take twice as long for a few percent. */
const LEVEL = 1;

/** Runs in Node's thread pool. `accepted` is the request's Accept-Encoding. */
export async function compressed(response: Required<HttpResponse>, accepted = ''): Promise<SentResponse> {
  if (response.body.length < BYTES_MIN || !/\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/i.test(accepted)) return response;
  // Loaded only here: few members send so much.
  const { gzip } = process.getBuiltinModule('node:zlib');
  const body = await promisify(gzip)(response.body, { level: LEVEL });
  const vary = [response.headers['Vary'], 'Accept-Encoding'].filter(Boolean).join(', ');
  const headers = { 'Content-Encoding': 'gzip', 'Content-Length': String(body.length), Vary: vary };
  return { status: response.status, headers: { ...response.headers, ...headers }, body };
}
