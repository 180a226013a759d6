/**
 * The operations of the clients and their responses, as data for the checkers. Every put has a unique value, so each
 * read shows which write it saw.
 *
 *     outcome    ok        it succeeded; `revision` is from the response
 *                failed    it certainly had no effect, and never will
 *                unknown   there was no response; it may have had an effect, or have one later
 *
 * Times are in milliseconds of one clock. An operation without a response has completedAt Infinity.
 */

export type Outcome = 'ok' | 'failed' | 'unknown';

interface Timed {
  readonly key: string;
  readonly outcome: Outcome;
  readonly invokedAt: number;
  readonly completedAt: number;
  /** From the header of the response; 0 without a response. */
  readonly revision: number;
}

export interface Put extends Timed {
  readonly kind: 'put';
  readonly value: string;
}

/** One transaction that puts the same value to two keys. It is in the history of both. */
export interface PairPut extends Timed {
  readonly kind: 'pair';
  readonly other: string;
  readonly value: string;
}

export interface Delete extends Timed {
  readonly kind: 'delete';
  /** Whether a key was deleted. */
  readonly found: boolean;
}

/** Replaces the value of a key if it is the expected one; otherwise reads it. */
export interface Swap extends Timed {
  readonly kind: 'swap';
  readonly expected: string;
  readonly value: string;
  readonly swapped: boolean;
  /** The value that was found instead, if it was not replaced; undefined if there was none. */
  readonly seen: string | undefined;
}

export interface Read extends Timed {
  readonly kind: 'read';
  readonly seen: string | undefined;
  /** Whether the read was serializable, that is, served by the member without asking the others. */
  readonly serializable: boolean;
}

export type Write = Put | PairPut | Delete | Swap;
export type Operation = Write | Read;

export interface LoggedEvent {
  readonly type: 'put' | 'delete';
  readonly key: string;
  /** Empty for a delete. */
  readonly value: string;
}

/** Revisions in [from, to) that a watcher did not receive because they had been compacted. */
export interface Gap {
  readonly from: number;
  readonly to: number;
}

/** The previous key-value in an event; 0 if there was none. */
export interface Previous {
  readonly revision: number;
  readonly key: string;
  readonly previous: number;
}

/**
 * A progress notification: everything up to a revision has been delivered. `after` is the number of revisions received
 * before it.
 */
export interface Progress {
  readonly after: number;
  readonly revision: number;
}

/** What a watcher received, in order: at each index a revision and the mark of its events. */
export interface WatcherHistory {
  readonly name: string;
  readonly prefix: string;
  readonly without: 'put' | 'delete' | undefined;
  /** The first revision that it should receive. */
  readonly from: number;
  readonly revisions: readonly number[];
  readonly marks: readonly number[];
  readonly gaps: readonly Gap[];
  readonly progress: readonly Progress[];
  /** For watchers with prevKv. */
  readonly previous: readonly Previous[];
  /** The error that ended its watch, if one did. */
  readonly failure: string | undefined;
}

/** Whether the operation changed the store, as far as its client knows. */
export function tookEffect(operation: Operation): operation is Write {
  if (operation.outcome !== 'ok') return false;
  switch (operation.kind) {
    case 'put':
    case 'pair':
      return true;
    case 'delete':
      return operation.found;
    case 'swap':
      return operation.swapped;
    case 'read':
      return false;
    default:
      return operation satisfies never;
  }
}
