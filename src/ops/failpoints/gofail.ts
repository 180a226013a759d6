/**
 * gofail's HTTP endpoint. It shows and arms the failpoints of a running process.
 *
 *     GET    /              name=terms, a line for each; the terms are empty if it is off
 *     GET    /name          its terms
 *     GET    /name/count    how often it was executed since it was armed
 *     PUT    /name          arms it with the terms in the body; 400 if they are invalid
 *     PUT    /failpoints    name=terms;name=terms: all of them, or none if one is invalid
 *     DELETE /name          turns it off
 *
 * As in gofail, there is no access control: it is for tests. An unknown name: 404.
 */

import { once } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { FAILPOINTS, type Failpoints, type Logger } from '../../base/index.ts';
import { ArmedFailpoints } from './armed-failpoints.ts';
import { TermsError } from './terms.ts';

/** Not by an import: see wire/http/server.ts. */
const { createServer } = process.getBuiltinModule('node:http');

const BODY_BYTES_MAX = 64 * 1024;

interface Reply {
  readonly status: number;
  readonly text?: string;
}

const NOT_THERE: Reply = { status: 404, text: 'failpoint: failpoint does not exist\n' };

export class FailpointServer {
  readonly #failpoints: ArmedFailpoints;
  readonly #server: Server;

  private constructor(failpoints: ArmedFailpoints, logger: Logger) {
    this.#failpoints = failpoints;
    this.#server = createServer((request, response) => {
      this.#serve(request, response).catch((error: unknown) => {
        logger.error('answering a failpoint request failed', { error });
        response.destroy();
      });
    });
    // The server alone does not keep the process running.
    this.#server.unref();
  }

  /** `address`: host:port. Rejects if it cannot listen there. */
  static async listen(address: string, failpoints: ArmedFailpoints, logger: Logger): Promise<FailpointServer> {
    const { hostname, port } = new URL(`http://${address}`);
    const server = new FailpointServer(failpoints, logger);
    server.#server.listen(Number(port), hostname.replace(/^\[|\]$/g, ''));
    await once(server.#server, 'listening');
    return server;
  }

  /** The port in use, also if the system has chosen it. */
  get port(): number {
    const address = this.#server.address();
    return address === null || typeof address === 'string' ? 0 : address.port;
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await bodyOf(request);
    const { status, text = '' } =
      body === undefined
        ? { status: 413, text: 'too long\n' }
        : this.#reply(request.method ?? '', (request.url ?? '/').slice(1), body);
    response.writeHead(status, { 'Content-Type': 'text/plain; charset=utf-8' });
    response.end(text);
  }

  #reply(method: string, path: string, body: string): Reply {
    switch (method) {
      case 'GET':
        return this.#get(path);
      case 'PUT':
        return this.#put(path, body);
      case 'DELETE':
        if (!ArmedFailpoints.isName(path)) return NOT_THERE;
        this.#failpoints.disarm(path);
        return { status: 204 };
      default:
        return { status: 405, text: 'Method not allowed\n' };
    }
  }

  #get(path: string): Reply {
    const failpoints = this.#failpoints;
    if (path === '') {
      const lines = [...FAILPOINTS].sort().map((name) => `${name}=${failpoints.terms(name)?.text ?? ''}\n`);
      return { status: 200, text: lines.join('') };
    }
    const name = path.replace(/\/count$/, '');
    if (!ArmedFailpoints.isName(name)) return NOT_THERE;
    const armed = failpoints.terms(name);
    return { status: 200, text: path === name ? `${armed?.text ?? ''}\n` : String(armed?.count ?? 0) };
  }

  #put(path: string, body: string): Reply {
    try {
      if (path === 'failpoints') this.#failpoints.armAll(body);
      else if (ArmedFailpoints.isName(path)) this.#failpoints.arm(path, body);
      else return NOT_THERE;
      return { status: 204 };
    } catch (error) {
      if (!(error instanceof TermsError)) throw error;
      return { status: 400, text: `fail to set failpoint: ${error.message}\n` };
    }
  }
}

/** Undefined if it is too long. */
async function bodyOf(request: IncomingMessage): Promise<string | undefined> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > BODY_BYTES_MAX) return undefined;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

export interface Gofail {
  /** Undefined if neither variable is set. */
  readonly failpoints: Failpoints | undefined;
  close(): void;
}

const NONE: Gofail = { failpoints: undefined, close: () => {} };

/**
 * Arms failpoints by gofail's environment variables. Without these there are no failpoints.
 *
 *     GOFAIL_HTTP=127.0.0.1:22381                     an endpoint for arming them
 *     GOFAIL_FAILPOINTS='walBeforeSync=sleep(10)'     armed from the start
 *
 * Rejects if a variable is invalid, or if the address is in use.
 */
export async function openGofail(env: Readonly<Record<string, string | undefined>>, logger: Logger): Promise<Gofail> {
  const { GOFAIL_HTTP: address = '', GOFAIL_FAILPOINTS: list = '' } = env;
  if (address === '' && list === '') return NONE;
  const failpoints = new ArmedFailpoints(logger);
  failpoints.armAll(list);
  if (address === '') return { failpoints, close: () => {} };
  const server = await FailpointServer.listen(address, failpoints, logger);
  return { failpoints, close: () => server.close() };
}
