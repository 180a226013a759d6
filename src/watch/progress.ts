/**
 * Progress notifications: responses without events, which say that everything up to their revision was delivered.
 *
 * A client requests progress for all watchers of its stream. If all are synced, one response with id -1 covers them.
 * Otherwise each synced watcher gets its own at once, each other one when it has caught up, and the response for all
 * follows when it is true:
 *
 *     w1 synced, w2 behind    request    w1: progress 9    (w2 catches up)    w2: progress 11    all: progress 11
 *
 * Requests wait while a revision is notified in steps, and while watchers are moved after a snapshot.
 *
 * A watcher that starts in the future counts as behind until the revision before its start: a client may resume from a
 * progress notification, and must not be led below its start. A notification is queued after all events that it covers,
 * and its revision never decreases.
 */

import type { Clock, Timer } from '../base/index.ts';
import { Watcher, type WatcherStream } from './watcher.ts';
import type { WatcherStates } from './watcher-states.ts';

/** Whether a progress notification at the present revision is true and useful for the watcher. */
function isUpToDate(states: WatcherStates, watcher: Watcher): boolean {
  return watcher.state === 'synced' && watcher.minRev <= states.rev + 1;
}

/**
 * A progress notification for one watcher: now, or when it has caught up. A watcher that starts in the future gets none
 * below its start.
 */
export function progress(states: WatcherStates, watcher: Watcher): void {
  if (watcher.state === 'compacted') return;
  if (states.isProgressDeferred) {
    states.deferredProgress.add(watcher);
    return;
  }
  if (isUpToDate(states, watcher)) watcher.stream.queueProgress(watcher, states.rev);
  else if (watcher.state !== 'synced') watcher.progressWanted = true;
}

/** One iteration over the watchers of a stream. */
interface ProgressRound {
  readonly left: Iterator<Watcher>;
  /** Another request has come. Watchers that were visited before it need another round. */
  isRequestedAgain: boolean;
}

/** Requests for all watchers of a stream. There may be very many, so they get their own notifications in steps. */
export class ProgressRequests {
  readonly #states: WatcherStates;
  readonly #clock: Clock;
  readonly #visitedMax: number;
  /** Served round-robin. */
  readonly #rounds = new Map<WatcherStream, ProgressRound>();
  #nextStep: Timer | undefined = undefined;

  constructor(states: WatcherStates, clock: Clock, visitedMax: number) {
    this.#states = states;
    this.#clock = clock;
    this.#visitedMax = visitedMax;
  }

  /** Responds for all watchers of the stream. Returns whether that was possible at once. */
  progressAll(stream: WatcherStream): boolean {
    const states = this.#states;
    if (states.isProgressDeferred) {
      states.deferredProgress.add(stream);
      return false;
    }
    stream.progressAwaited = true;
    if (states.settleProgress(stream)) return true;
    states.progressStreams.add(stream);
    const round = this.#rounds.get(stream);
    if (round === undefined) this.#beginRound(stream);
    else round.isRequestedAgain = true;
    this.#visitSome();
    return false;
  }

  /**
   * Progress notifications need not wait any more. Handles the requests that came meanwhile, and resumes the rounds.
   */
  resume(): void {
    const deferred = Array.from(this.#states.deferredProgress);
    this.#states.deferredProgress.clear();
    for (const each of deferred) {
      if (each instanceof Watcher) progress(this.#states, each);
      else this.progressAll(each);
    }
    this.#visitSome();
  }

  #beginRound(stream: WatcherStream): void {
    this.#rounds.set(stream, { left: stream.watchers()[Symbol.iterator](), isRequestedAgain: false });
  }

  #visitSome(): void {
    if (this.#nextStep !== undefined || this.#states.isProgressDeferred) return;
    let left = this.#visitedMax;
    for (const [stream, round] of this.#rounds) {
      this.#rounds.delete(stream);
      // The stream has ended, or has its notification for all watchers.
      if (!stream.progressAwaited) continue;
      for (let next = round.left.next(); next.done !== true; next = round.left.next()) {
        progress(this.#states, next.value);
        if (--left > 0) continue;
        this.#rounds.set(stream, round);
        this.#nextStep = this.#clock.after(0, () => {
          this.#nextStep = undefined;
          this.#visitSome();
        });
        return;
      }
      if (round.isRequestedAgain) this.#beginRound(stream);
    }
  }
}
