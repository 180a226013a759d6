/**
 * Outgoing messages, and the rule of durability (thesis 3.8): a server writes to disk before it responds.
 *
 * Some messages promise something about this member's disk: a granted vote, a request for votes, an accepted append.
 * They wait until every write that was due at that time is on disk. Others are sent at once, above all appends, so that
 * the followers write at the same time as the leader (10.2.1). A candidate's vote for itself is such a promise as well.
 * It is a message to itself.
 *
 *     step: append 8..9   ->  hold [accepted 9]
 *     ready               ->  write 4 = {entries 8..9}, messages []
 *     persisted(4)        ->  release [accepted 9]
 *     ready               ->  messages [accepted 9]
 *
 * Why a request for votes waits: it states how long the log is. Suppose that a candidate sent it first, lost the end of
 * its log in a crash, came back in the earlier term, and stood again in the same term. It would be elected by votes
 * that were given to the longer log.
 */

import type { Message } from './message.ts';

interface BlockedMessage {
  readonly message: Message;
  /** The write it waits for; undefined while that write is still being batched. */
  write: number | undefined;
}

export class Outbox {
  #free: Message[] = [];
  /** In the order they were made, so in the order of their writes. */
  #blocked: BlockedMessage[] = [];

  get hasFree(): boolean {
    return this.#free.length > 0;
  }

  /** Whether a blocked message does not know its write yet. */
  get hasUntagged(): boolean {
    return this.#blocked.at(-1)?.write === undefined && this.#blocked.length > 0;
  }

  send(message: Message): void {
    this.#free.push(message);
  }

  hold(message: Message): void {
    this.#blocked.push({ message, write: undefined });
  }

  /** The messages blocked so far wait for write `number`. */
  tag(number: number): void {
    for (const blocked of this.#blocked) blocked.write ??= number;
  }

  /** The messages that waited for write `number` or one before it. */
  release(number: number): Message[] {
    let count = 0;
    for (const blocked of this.#blocked) {
      if (blocked.write === undefined || blocked.write > number) break;
      count++;
    }
    return this.#blocked.splice(0, count).map((blocked) => blocked.message);
  }

  takeFree(): Message[] {
    const free = this.#free;
    this.#free = [];
    return free;
  }
}
