/**
 * Frames that are sent and not acknowledged. An acknowledgement costs as much as a frame, so few frames request one. It
 * counts for all frames before it too:
 *
 *     quiet quiet quiet ACK? quiet quiet ...      the fourth is acknowledged: credit for four
 *
 * A frame requests one if, since the last frame that did,
 *
 * - ACK_REQUEST_SHARE of a lane's credit has been used, so that new credit comes while there is some left; or
 * - ACK_REQUEST_MS have passed, to notice a peer that is gone and to measure the round trip.
 *
 * A frame without messages always requests one: it is sent for that alone.
 */

import { ACK_REQUEST_MS, ACK_REQUEST_SHARE, BULK_UNACKED_BYTES_MAX, URGENT_UNACKED_BYTES_MAX } from './limits.ts';

/** The credit of each lane that frames use until they are acknowledged. */
export interface FrameCost {
  readonly urgent: number;
  readonly bulk: number;
}

interface UnackedFrame {
  readonly number: number;
  readonly sentAt: number;
  /** Includes the quiet frames before it. */
  readonly cost: FrameCost;
}

export class UnackedFrames {
  /** Oldest first. */
  #pending: UnackedFrame[] = [];
  #ackRequestedAt = 0;
  /** The cost of the quiet frames after the last request for an acknowledgement. */
  #urgent = 0;
  #bulk = 0;

  /** When an acknowledgement was last requested. */
  get ackRequestedAt(): number {
    return this.#ackRequestedAt;
  }

  /** Since when an acknowledgement is pending; undefined if none is. */
  get owedSince(): number | undefined {
    return this.#pending[0]?.sentAt;
  }

  /** Adds a frame that is about to be sent. Returns whether it must request an acknowledgement. */
  add(number: number, cost: FrameCost, now: number): boolean {
    this.#urgent += cost.urgent;
    this.#bulk += cost.bulk;
    const requestsAck =
      cost.urgent + cost.bulk === 0 ||
      this.#urgent >= ACK_REQUEST_SHARE * URGENT_UNACKED_BYTES_MAX ||
      this.#bulk >= ACK_REQUEST_SHARE * BULK_UNACKED_BYTES_MAX ||
      now - this.#ackRequestedAt >= ACK_REQUEST_MS;
    if (!requestsAck) return false;
    this.#pending.push({ number, sentAt: now, cost: { urgent: this.#urgent, bulk: this.#bulk } });
    this.#ackRequestedAt = now;
    this.#urgent = 0;
    this.#bulk = 0;
    return true;
  }

  /**
   * The cost of the frames that frame `number` acknowledges, and when the last of them was sent. Undefined if it
   * acknowledges nothing new.
   */
  acknowledged(number: number): { readonly cost: FrameCost; readonly sentAt: number } | undefined {
    let urgent = 0;
    let bulk = 0;
    let sentAt: number | undefined;
    while (this.#pending[0] !== undefined && this.#pending[0].number <= number) {
      ({ sentAt } = this.#pending[0]);
      urgent += this.#pending[0].cost.urgent;
      bulk += this.#pending[0].cost.bulk;
      this.#pending.shift();
    }
    return sentAt === undefined ? undefined : { cost: { urgent, bulk }, sentAt };
  }

  clear(): void {
    this.#pending = [];
    this.#urgent = 0;
    this.#bulk = 0;
  }
}
