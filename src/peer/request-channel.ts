/**
 * Questions to one peer, on a connection of their own. They are small and a caller waits for each answer, so they must
 * not wait behind other data. After a failure the next question opens a new connection.
 */

import type { Bytes } from '../base/index.ts';
import type { ClientConnection } from '../wire/index.ts';
import type { OpenChannel } from './channel.ts';
import { ASK_METHOD } from './hello.ts';
import { REQUESTS_IN_FLIGHT_MAX, RESPONSE_MS_MAX } from './limits.ts';

export class RequestChannel {
  readonly #openChannel: OpenChannel;
  #url: string | undefined;
  #channel: ClientConnection | undefined;
  #open = 0;

  constructor(openChannel: OpenChannel) {
    this.#openChannel = openChannel;
  }

  /** Rejects with an Error if there is no answer, or if the URL is invalid. */
  async ask(url: string, question: Bytes): Promise<Bytes> {
    if (this.#open >= REQUESTS_IN_FLIGHT_MAX) throw new Error('too many questions are open');
    if (url !== this.#url || this.#channel?.isOpen === false) this.close();
    this.#url = url;
    const channel = (this.#channel ??= this.#openChannel(url));
    this.#open++;
    try {
      return await channel.ask(ASK_METHOD, question, RESPONSE_MS_MAX);
    } catch (error) {
      if (channel === this.#channel) this.close();
      throw error;
    } finally {
      this.#open--;
    }
  }

  /** Takes no more questions. Pending ones may still be answered. */
  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }
}
