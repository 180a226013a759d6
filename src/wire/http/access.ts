/**
 * Which browsers may call the server over HTTP. A page in a user's browser can reach servers that the page's author
 * cannot reach. Two lists block such pages:
 *
 *     hosts     the names under which this server may be called without TLS (the Host header). A name of the page's
 *               author that resolves to this server (DNS rebinding) is not one of them.
 *     origins   the pages, besides the server's own, that may call it and read the responses (CORS)
 *
 * If the lists are empty and the server knows its own names, it takes browsers only under these names and from its own
 * pages. Programs that are not browsers are not restricted, because no page can make them send a request.
 */

import type { IncomingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { type HttpResponse, plainError } from './route.ts';

const CORS_HEADERS: Readonly<Record<string, string>> = {
  'Access-Control-Allow-Headers': 'accept, content-type, authorization',
  'Access-Control-Allow-Methods': 'POST, GET, OPTIONS, PUT, DELETE',
};

/** Pages below this path show the names of keys. Other pages have only numbers, and may be read under any name. */
const DEBUG_PATH = '/debug/';

/** Names that nobody can register in the public DNS. So no foreign page can be served under them. */
const PRIVATE_NAME = /^[^.]+$|\.(?:localhost|internal|home\.arpa|svc|cluster\.local)$/;

type Allowed = ReadonlySet<string> | 'any' | 'own';

export class HttpAccess {
  readonly #hosts: Allowed;
  readonly #origins: Allowed;
  readonly #names: ReadonlySet<string>;

  /**
   * An empty list means the server's own names if `names` is given, else all. '*' in a list means all. An origin has
   * the form 'https://host' or 'https://host:port'.
   */
  constructor(hosts: readonly string[] = [], origins: readonly string[] = [], names?: ReadonlySet<string>) {
    const none = names === undefined ? 'any' : 'own';
    this.#hosts = allowed(hosts, none, (host) => host.toLowerCase());
    this.#origins = allowed(origins, none, originOf);
    this.#names = names ?? new Set();
  }

  /** Whether the headers of a request decide about it. */
  get isRestricted(): boolean {
    return typeof this.#hosts === 'object' || typeof this.#origins === 'object';
  }

  /** The response to a request that must not pass; undefined if it may. */
  rejection(headers: IncomingHttpHeaders, path: string, isSecure: boolean): HttpResponse | undefined {
    const { host = '', origin } = headers;
    if (!isSecure && !this.#isHostAllowed(headers, path)) {
      const hint = 'if it should be, add the name to --host-whitelist, or use TLS';
      return plainError(421, `This server is not known as ${JSON.stringify(hostNameOf(host))}: ${hint}.`);
    }
    if (origin === undefined || this.#allows(origin) || isOf(host, origin)) return undefined;
    return plainError(403, `Pages of ${origin} may not call this server: if they should, add it to --cors.`);
  }

  headersFor(origin: string | undefined): Readonly<Record<string, string>> {
    if (this.#origins === 'any') return { ...CORS_HEADERS, 'Access-Control-Allow-Origin': '*' };
    if (origin === undefined || !this.#allows(origin)) return { Vary: 'Origin' };
    return { ...CORS_HEADERS, 'Access-Control-Allow-Origin': origin, Vary: 'Origin' };
  }

  #isHostAllowed(headers: IncomingHttpHeaders, path: string): boolean {
    const { host = '' } = headers;
    if (this.#hosts === 'any') return true;
    if (this.#hosts === 'own') return !isFromPage(headers, path) || isKnownHost(host, this.#names);
    return this.#hosts.has(hostNameOf(host));
  }

  #allows(origin: string): boolean {
    return this.#origins === 'any' || (this.#origins !== 'own' && this.#origins.has(originOf(origin)));
  }
}

/** Whether the Host header has one of these names ('*' is any), an address, or a name that is not in the public DNS. */
export function isKnownHost(host: string, names: ReadonlySet<string>): boolean {
  const name = hostNameOf(host);
  return isIP(name) !== 0 || PRIVATE_NAME.test(name) || names.has(name) || names.has('*');
}

/** 'Example.com:2379' -> 'example.com', '[::1]:2379' -> '::1' */
export function hostNameOf(host: string): string {
  const name = /^\[([^\]]*)\]/.exec(host)?.[1] ?? host.replace(/:\d*$/, '');
  return name.toLowerCase().replace(/\.$/, '');
}

/** Whether a page was loaded from this server. Hosts are compared and schemes are not, because a proxy may end TLS. */
export const isOf = (host: string, origin: string): boolean => URL.canParse(origin) && new URL(origin).host === host;

/**
 * Whether a script in a page may have sent the request. Browsers name the page's origin, except for reads from the
 * server that the page came from. Such a read still has Accept-Language, which no script can remove. Node's fetch sends
 * that too, but with Sec-Fetch-Mode, which browsers send only together with Sec-Fetch-Site.
 */
function isFromPage(headers: IncomingHttpHeaders, path: string): boolean {
  if (headers.origin !== undefined || headers['sec-fetch-site'] !== undefined) return true;
  const isScriptable = headers['accept-language'] !== undefined && headers['sec-fetch-mode'] === undefined;
  return isScriptable && path.startsWith(DEBUG_PATH);
}

function allowed(texts: readonly string[], none: 'any' | 'own', normal: (text: string) => string): Allowed {
  if (texts.includes('*')) return 'any';
  return texts.length === 0 ? none : new Set(texts.map(normal));
}

/**
 * 'https://a.example:443' becomes 'https://a.example'. A text that is not a URL ('null' for a local page) stays as it
 * is.
 */
function originOf(text: string): string {
  return URL.canParse(text) ? new URL(text).origin : text;
}
