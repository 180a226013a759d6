/**
 * The console on the client port: a page for people, served by every member.
 *
 *     GET  /                     a browser is sent to /console/, anybody else gets one line of text
 *     GET  /console/...          the page: one document and its assets
 *     POST /console/api/...      the page's calls; served to its own pages only (response.ts)
 */

import { WATCHRAFT_VERSION } from '../../../base/index.ts';
import type { ExchangeHandler, HttpExchange } from '../../../wire/index.ts';
import { ConsoleFiles } from './files.ts';
import { rejectionOfCall, rejectionOfName, respond, respondRejected } from './response.ts';

export interface ConsoleSiteOptions {
  /** The directory of the built pages. */
  readonly directory: string;
  /** The API, by what comes after /console/api/. */
  readonly calls: ReadonlyMap<string, ExchangeHandler>;
  /** Names that the member goes by. */
  readonly hosts: ReadonlySet<string>;
  readonly onError: (path: string, error: unknown) => void;
}

const PAGES = '/console/';
const CALLS = '/console/api/';

/** Returns the handler of a path, if it is the console's. */
export function consoleSite(options: ConsoleSiteOptions): (path: string) => ExchangeHandler | undefined {
  const files = new ConsoleFiles(options.directory);
  const page: ExchangeHandler = (exchange) => {
    servePage(exchange, files, options.hosts).catch((error: unknown) => {
      options.onError(exchange.path, error);
      respondRejected(exchange, {
        status: 500,
        reason: 'The console could not be read from the disk; the log says why.',
      });
    });
  };
  const call: ExchangeHandler = (exchange) => {
    const handler = options.calls.get(exchange.path.slice(CALLS.length));
    const rejection = rejectionOfCall(exchange, options.hosts);
    if (rejection !== undefined) respondRejected(exchange, rejection);
    else if (handler === undefined) respondRejected(exchange, { status: 404, reason: 'The console has no such call.' });
    else handler(exchange);
  };
  return (path) => {
    if (path === '/') return greet;
    if (path.startsWith(CALLS)) return call;
    return path.startsWith(PAGES) || path === '/console' ? page : undefined;
  };
}

const greet: ExchangeHandler = (exchange) => {
  if (exchange.header('accept')?.includes('text/html') === true) return redirect(exchange);
  const text = `watchraft ${WATCHRAFT_VERSION}: a key-value store, wire-compatible with etcd v3. In a browser: /console/\n`;
  return respond(exchange, 200, { 'Content-Type': 'text/plain; charset=utf-8' }, text);
};

async function servePage(exchange: HttpExchange, files: ConsoleFiles, hosts: ReadonlySet<string>): Promise<void> {
  const { method, path } = exchange;
  if (method !== 'GET' && method !== 'HEAD')
    return respondRejected(exchange, { status: 405, reason: 'Method Not Allowed' });
  const rejection = rejectionOfName(exchange, hosts);
  if (rejection !== undefined) return respondRejected(exchange, rejection);
  if (path === '/console') return redirect(exchange);
  const file = await files.find(path.slice(PAGES.length) || 'index.html', exchange);
  if (file === undefined) return respondRejected(exchange, { status: 404, reason: 'The console has no such page.' });
  return respond(exchange, 200, file.headers, file.body);
}

function redirect(exchange: HttpExchange): void {
  respond(exchange, 302, { Location: PAGES }, '');
}
