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
