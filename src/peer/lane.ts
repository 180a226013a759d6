/**
 * Messages that wait for one peer, and the credit for sending them. Each peer has two lanes. Urgent messages never wait
 * behind bulk ones, and bulk is sent only as fast as the peer acknowledges it.
 *
 *     push -> | waiting, at most queueBytesMax | -> take -> | sent, at most unackedBytesMax | -> acknowledge
 */

import type { Bytes } from '../base/index.ts';

export interface LaneLimits {
  readonly queueBytesMax: number;
  readonly unackedBytesMax: number;
}

/** The overhead of a message. With it, many small messages count as well. */
const MESSAGE_COST_BYTES = 128;

const costOf = (message: Bytes): number => message.length + MESSAGE_COST_BYTES;

/** Messages that are sent together. */
export interface Load {
  readonly messages: readonly Bytes[];
  /** The credit that they use until they are acknowledged. */
  readonly cost: number;
}

export const NO_LOAD: Load = { messages: [], cost: 0 };

export class Lane {
  readonly #limits: LaneLimits;
  #waiting: Bytes[] = [];
  #waitingCost = 0;
  #unackedCost = 0;

  constructor(limits: LaneLimits) {
    this.#limits = limits;
  }

  /** The size of the waiting messages, with their overhead. */
  get waitingBytes(): number {
    return this.#waitingCost;
  }

  /** Returns false if there is no space; the message is then dropped. An empty lane accepts a message of any size. */
  push(message: Bytes): boolean {
    const cost = costOf(message);
    if (this.#waiting.length > 0 && this.#waitingCost + cost > this.#limits.queueBytesMax) return false;
    this.#waiting.push(message);
    this.#waitingCost += cost;
    return true;
  }

  /** Takes the next messages, up to `bytesMax` or one larger message, as far as the credit goes. */
  take(bytesMax: number): Load {
    if (this.#waiting.length === 0) return NO_LOAD;
    let count = 0;
    let cost = 0;
    for (const message of this.#waiting) {
      const next = cost + costOf(message);
      if (count > 0 && next > bytesMax) break;
      if (this.#unackedCost + cost > 0 && this.#unackedCost + next > this.#limits.unackedBytesMax) break;
      cost = next;
      count++;
    }
    this.#waitingCost -= cost;
    this.#unackedCost += cost;
    const messages = this.#waiting;
    this.#waiting = count === messages.length ? [] : messages.splice(count);
    return { messages, cost };
  }

  acknowledge(cost: number): void {
    this.#unackedCost -= cost;
  }

  /** Empties the lane and resets its credit. Returns how many messages were waiting. */
  clear(): number {
    const dropped = this.#waiting.length;
    this.#waiting = [];
    this.#waitingCost = 0;
    this.#unackedCost = 0;
    return dropped;
  }
}
