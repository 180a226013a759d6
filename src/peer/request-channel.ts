/**
 * Requests to one peer, on a connection of their own. They are small and a caller waits for each response, so they must
 * not wait behind other data. After a failure the next request opens a new connection.
 */

import type { Bytes } from '../base/index.ts';
import type { ClientConnection } from '../wire/index.ts';
import type { OpenChannel } from './channel.ts';
import { REQUEST_METHOD } from './hello.ts';
import { REQUESTS_IN_FLIGHT_MAX, RESPONSE_MS_MAX } from './limits.ts';

export class RequestChannel {
  readonly #openChannel: OpenChannel;
  #url: string | undefined;
  #channel: ClientConnection | undefined;
  #open = 0;

  constructor(openChannel: OpenChannel) {
    this.#openChannel = openChannel;
  }

  /** Rejects with an Error if there is no response, or if the URL is invalid. */
  async request(url: string, body: Bytes): Promise<Bytes> {
    if (this.#open >= REQUESTS_IN_FLIGHT_MAX) throw new Error('too many questions are open');
    if (url !== this.#url || this.#channel?.isOpen === false) this.close();
    this.#url = url;
    const channel = (this.#channel ??= this.#openChannel(url));
    this.#open++;
    try {
      return await channel.unary(REQUEST_METHOD, body, RESPONSE_MS_MAX);
    } catch (error) {
      if (channel === this.#channel) this.close();
      throw error;
    } finally {
      this.#open--;
    }
  }

  /** Takes no more requests. Pending ones may still get a response. */
  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }
}
