/**
 * Releases victims whose channels have drained. A victim that kept a batch hands it over. One that kept nothing has to
 * read its events again first. So only as many of these are released as the channel has free slots, and none before the
 * channel would accept the response that it rejected last.
 */

import { VICTIMS_PER_PASS_MAX } from './limits.ts';
import type { WatcherStream } from './watcher.ts';
import type { WatcherStates } from './watcher-states.ts';

export interface Moved {
  /** How many watchers are no longer victims. */
  readonly moved: number;
  /** The pass ended at its limit; there may be more to do at once. */
  readonly more: boolean;
}

/** Runs one pass over the streams with victims, round-robin. */
export function moveVictims(states: WatcherStates): Moved {
  const { victimStreams } = states;
  let moved = 0;
  // The set changes during the loop.
  for (const stream of Array.from(victimStreams)) {
    if (moved >= VICTIMS_PER_PASS_MAX) return { moved, more: true };
    const movedHere = moveVictimsOf(states, stream);
    moved += movedHere;
    // A stream that was served goes to the end of the queue.
    if (movedHere > 0 && victimStreams.delete(stream)) victimStreams.add(stream);
  }
  return { moved, more: false };
}

function moveVictimsOf(states: WatcherStates, stream: WatcherStream): number {
  let moved = 0;
  for (let freeSlots = stream.freeSlots; freeSlots > 0; freeSlots--) {
    const watcher = stream.victims.first;
    if (watcher === undefined) break;
    // The cursor is just after the batch, so the revision before the cursor is the right header.
    const mayGo =
      watcher.unsent === undefined ? stream.acceptsRejected : watcher.send(watcher.unsent, watcher.minRev - 1);
    if (!mayGo) break;
    states.advance(watcher, watcher.minRev);
    moved++;
  }
  return moved;
}
