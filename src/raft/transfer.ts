/**
 * Leadership transfer (thesis 3.10). The leader stops accepting proposals, completes the target's log, and sends it
 * timeoutNow, which makes it begin an election at once. If the target does not lead within an election timeout, the
 * leader continues as before.
 *
 *     leader                    target
 *        | -- append ... ------>  |
 *        | <- accepted, all ----  |
 *        | -- timeoutNow ------>  |  term + 1, votes requested with `transfer` set
 */

import type { MemberId } from './configuration.ts';
import type { LeaderState, RaftState } from './state.ts';

/**
 * Begun here, or forwarded to the leader. Or rejected: there is no leader, the target has no vote, or it leads already.
 */
export type TransferResult = 'begun' | 'forwarded' | 'noLeader' | 'notVoter' | 'isLeader';

/** Requests the transfer on this member, whatever its role. A second request replaces the first. */
export function transferLeadership(state: RaftState, target: MemberId): TransferResult {
  const { standing, leader } = state;
  if (standing.role === 'leader') return beginTransfer(state, standing, target);
  if (leader === undefined) return 'noLeader';
  if (leader === target) return 'isLeader';
  state.send(leader, { kind: 'transferLeadership', target });
  return 'forwarded';
}

export function beginTransfer(state: RaftState, leadership: LeaderState, target: MemberId): TransferResult {
  if (target === state.id) return 'isLeader';
  if (!state.configuration.voters.includes(target)) return 'notVoter';
  if (leadership.transfer?.target === target) return 'begun';
  leadership.transfer = { target, elapsed: 0, isTriggered: false };
  return 'begun';
}

/** Sends timeoutNow to the target as soon as its log is complete. Called before each Ready. */
export function offerLeadership(state: RaftState, leadership: LeaderState): void {
  const { transfer, progress } = leadership;
  if (transfer === undefined || transfer.isTriggered) return;
  if (progress.get(transfer.target)?.match !== state.log.lastIndex) return;
  transfer.isTriggered = true;
  state.send(transfer.target, { kind: 'timeoutNow' });
}

export function tickTransfer(state: RaftState, leadership: LeaderState): void {
  const { transfer } = leadership;
  if (transfer === undefined) return;
  transfer.elapsed++;
  if (transfer.elapsed >= state.limits.electionTicks) leadership.transfer = undefined;
}
