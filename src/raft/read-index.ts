/**
 * ReadIndex: linearizable reads without log entries (thesis 6.4). The leader notes its commit index and confirms by a
 * round of heartbeats that it still leads. Then the read may be served on any member that has applied this index.
 *
 * One round serves every waiting read. Rounds are numbered. Each heartbeat has the newest number, and each response
 * repeats it:
 *
 *     reads a b c -> round 7, at commit 120         reads d e arrive meanwhile and wait
 *     responses: voter 2 says 7, voter 3 says 6     a quorum has confirmed 7: a b c get 120
 *     reads d e   -> round 8, at commit 125 ...
 *
 * The round that a quorum has confirmed is computed like the index that a quorum has reached (quorum.ts). After a lost
 * heartbeat, the next regular one has the same round.
 */

import type { MemberId } from './configuration.ts';
import type { RequestId } from './message.ts';
import { quorumIndex, type Voters } from './quorum.ts';

/** The requester: this member, or another one that has forwarded the read. */
export interface WaitingRead {
  readonly from: MemberId;
  readonly requestId: RequestId;
}

/** Reads that share a round, and so an index. */
export interface ReadBatch {
  readonly round: number;
  readonly index: number;
  readonly reads: readonly WaitingRead[];
}

export class ReadRounds {
  readonly #readsMax: number;
  #round = 0;
  /** Reads that are not in a round yet. */
  #waiting: WaitingRead[] = [];
  /** In progress, oldest first. */
  #begun: ReadBatch[] = [];
  /** The newest round that each member has confirmed. */
  readonly #confirmed = new Map<MemberId, number>();

  /** At most `readsMax` reads wait at a time; more are rejected. */
  constructor(readsMax: number) {
    this.#readsMax = readsMax;
  }

  /** The newest round, for heartbeats. */
  get round(): number {
    return this.#round;
  }

  get count(): number {
    return this.#begun.reduce((sum, batch) => sum + batch.reads.length, this.#waiting.length);
  }

  /** Adds a read. Returns false if too many are waiting. */
  add(read: WaitingRead): boolean {
    if (this.count >= this.#readsMax) return false;
    this.#waiting.push(read);
    return true;
  }

  /** Whether reads are waiting and a new round may begin. */
  get ready(): boolean {
    return this.#waiting.length > 0 && this.#begun.length === 0;
  }

  /** Begins a round for all waiting reads, at the leader's commit index. The leader confirms it itself. */
  begin(commit: number, leader: MemberId): void {
    this.#round++;
    this.#begun.push({ round: this.#round, index: commit, reads: this.#waiting });
    this.#waiting = [];
    this.confirm(leader, this.#round);
  }

  /** `id` has responded to a heartbeat of this round: it knew of no later leader then. */
  confirm(id: MemberId, round: number): void {
    this.#confirmed.set(id, Math.max(round, this.#confirmed.get(id) ?? 0));
  }

  /** Removes and returns the batches that a quorum has confirmed. */
  takeConfirmed(voters: Voters): ReadBatch[] {
    if (this.#begun.length === 0) return [];
    const round = quorumIndex(voters, (id) => this.#confirmed.get(id) ?? 0);
    const confirmed = this.#begun.filter((batch) => batch.round <= round);
    if (confirmed.length > 0) this.#begun = this.#begun.slice(confirmed.length);
    return confirmed;
  }

  /** Every waiting read, for when leadership is lost. */
  all(): WaitingRead[] {
    return [...this.#begun.flatMap((batch) => batch.reads), ...this.#waiting];
  }
}
