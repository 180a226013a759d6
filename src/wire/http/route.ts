/** The services' handlers over HTTP/1, as plain functions without sockets. */

export interface HttpRequest {
  readonly method: string;
  /** Without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string;
}

export type HttpHandler = (request: HttpRequest) => HttpResponse | Promise<HttpResponse>;

/** Handlers by path. The whole path must match. */
export type HttpRoutes = ReadonlyMap<string, HttpHandler>;

/** An error in plain text, worded and ended as Go's net/http does, because scripts for etcd read it. */
export function plainError(status: number, text: string, headers: Readonly<Record<string, string>> = {}): HttpResponse {
  return {
    status,
    headers: { ...headers, 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    body: `${text}\n`,
  };
}

/** Lets only GET through to the handler, and HEAD, which load balancers and `wget --spider` use. */
export function getOnly(handler: HttpHandler): HttpHandler {
  return (request) =>
    request.method === 'GET' || request.method === 'HEAD'
      ? handler(request)
      : plainError(405, 'Method Not Allowed', { Allow: 'GET, HEAD' });
}

/** '//v3/./kv/range' -> '/v3/kv/range'. A slash at the end stays. */
export function cleanPath(path: string): string {
  if (!path.startsWith('/') || !/\/(?:\/|\.\.?(?:\/|$))/.test(path)) return path;
  const names: string[] = [];
  for (const name of path.split('/')) {
    if (name === '..') names.pop();
    else if (name !== '' && name !== '.') names.push(name);
  }
  return `/${names.join('/')}${path.endsWith('/') && names.length > 0 ? '/' : ''}`;
}

/**
 * Clients whose endpoint ends in a slash request '//v3/kv/range'. The server redirects them to the clean path, as Go's
 * servers do. Status 307 makes a client repeat the method and the body.
 */
export function redirect(path: string, query: string): HttpResponse {
  // Browsers read a backslash as a slash, and two slashes at the beginning as the name of another server.
  const safe = path.replaceAll('\\', '%5C');
  return { status: 307, headers: { Location: query === '' ? safe : `${safe}?${query}` }, body: '' };
}
