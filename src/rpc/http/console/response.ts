/** Sends the console's responses, with its security headers. */

import type { HttpExchange } from '../../../wire/index.ts';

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
