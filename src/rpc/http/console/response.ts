/** Protects the console against other sites: the security headers of its responses, and which requests it rejects. */

import { type HttpExchange, hostNameOf, isKnownHost, isOf } from '../../../wire/index.ts';

/** The page runs its own script and nothing else, talks to its own member alone, and cannot be framed. */
const HEADERS: Readonly<Record<string, string>> = {
  'Cache-Control': 'no-store',
  'Content-Security-Policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' data:",
    "font-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join('; '),
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Referrer-Policy': 'no-referrer',
  'X-Content-Type-Options': 'nosniff',
  'X-Frame-Options': 'DENY',
};

export function respond(
  exchange: HttpExchange,
  status: number,
  headers: Readonly<Record<string, string>>,
  body: string | Uint8Array,
): void {
  // Without TLS, browsers ignore this header and log a warning.
  const opener = exchange.isEncrypted ? { 'Cross-Origin-Opener-Policy': 'same-origin' } : {};
  const length = { 'Content-Length': String(Buffer.byteLength(body)) };
  exchange.begin(status, { ...HEADERS, ...opener, ...headers, ...length });
  if (exchange.method !== 'HEAD' && body.length > 0) exchange.write(body);
  exchange.end();
}

export interface HttpRejection {
  readonly status: number;
  /** For a person. */
  readonly reason: string;
}

export function respondRejected(exchange: HttpExchange, { status, reason }: HttpRejection): void {
  respond(exchange, status, { 'Content-Type': 'text/plain; charset=utf-8' }, `${reason}\n`);
}

/**
 * Which requests are the console's own. A page of another origin can make a visitor's browser send requests here, and a
 * member without TLS and users serves every client; so what did not come from a page of this very member is
 * rejected.
 *
 *     another site's script    Origin: https://evil.example          rejected: not the requested host
 *     another site's form      Content-Type: text/plain              rejected: the API takes only JSON
 *     a rebound DNS name       Host: evil.example, now 127.0.0.1     rejected: no name that this member goes by
 *     a link to the console    Sec-Fetch-Mode: navigate              served: the linking page learns nothing
 *
 * Why a request for a page is rejected, if it is. `hosts` are the names that this member goes by; '*' is any.
 */
export function rejectionOfName(exchange: HttpExchange, hosts: ReadonlySet<string>): HttpRejection | undefined {
  const host = exchange.header('host') ?? '';
  // Under TLS a browser has checked the certificate, which a rebound name does not have.
  if (exchange.isEncrypted || isKnownHost(host, hosts)) return undefined;
  const reason =
    `This member does not know itself as ${JSON.stringify(hostNameOf(host))}. Open the console by its IP address, ` +
    'or name the host in --host-whitelist or --advertise-client-urls.';
  return { status: 421, reason };
}

/** Why a call of the console's API is rejected, if it is. */
export function rejectionOfCall(exchange: HttpExchange, hosts: ReadonlySet<string>): HttpRejection | undefined {
  if (exchange.method !== 'POST') return { status: 405, reason: 'The console API takes POST only.' };
  if (!isOwnPage(exchange)) return { status: 403, reason: "The console API answers the console's own pages only." };
  if (!/^application\/json\s*(?:;|$)/i.test(exchange.header('content-type') ?? '')) {
    return { status: 415, reason: 'The console API takes Content-Type application/json only.' };
  }
  return rejectionOfName(exchange, hosts);
}

/** Whether the request comes from a page of this member, or from no page at all. */
function isOwnPage(exchange: HttpExchange): boolean {
  const site = exchange.header('sec-fetch-site');
  if (site !== undefined && site !== 'same-origin' && site !== 'none') return false;
  const origin = exchange.header('origin');
  return origin === undefined || isOf(exchange.header('host') ?? '', origin);
}
