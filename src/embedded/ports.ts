/**
 * Free ports for servers. A member must name its addresses before it listens there. So a free port is found first, and
 * held until the member listens:
 *
 *     http://127.0.0.1:0   ->   http://127.0.0.1:41873
 */

import type { Server } from 'node:net';
import { type MemberUrl, parseUrls } from '../config/index.ts';
import { holdPort } from '../wire/index.ts';

const ANY_HOST: ReadonlySet<string> = new Set(['', '0.0.0.0', '::']);

export class HeldPorts {
  /** By URL. */
  readonly #held = new Map<string, Server>();

  /**
   * Returns the URLs with free ports in place of port 0. Rejects with a ValueError for a wrong URL, and with an Error
   * if a host is not on this machine.
   */
  async fill(urls: string | readonly string[]): Promise<string[]> {
    const filled: string[] = [];
    for (const url of parseUrls([urls].flat().join())) filled.push(url.port === 0 ? await this.#hold(url) : url.text);
    return filled;
  }

  /** Adds the held ports to the URLs, so that the listener at a URL takes over its port. */
  handOver(urls: readonly MemberUrl[]): MemberUrl[] {
    return urls.map((url) => {
      const held = this.#held.get(url.text);
      return held === undefined ? url : { ...url, held };
    });
  }

  /** Releases the ports. To be called when the servers have stopped, or will not start. */
  close(): void {
    for (const server of this.#held.values()) server.close();
    this.#held.clear();
  }

  async #hold({ text, scheme, host }: MemberUrl): Promise<string> {
    if (scheme.startsWith('unix')) return text;
    const { port, held } = await holdPort(host);
    const url = text.replace(/:0$/, `:${port}`);
    this.#held.set(url, held);
    return url;
  }
}

/** The URLs at which this machine reaches a server that listens at `urls`. */
export function reachable(urls: readonly string[]): string[] {
  return parseUrls(urls.join()).map(({ text, scheme, host, port }) =>
    ANY_HOST.has(host) ? `${scheme}://127.0.0.1:${port}` : text,
  );
}
