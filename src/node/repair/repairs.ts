/**
 * Starts the repairs that a running member checks for periodically. Each is off unless its flag is given.
 *
 *     --auto-promote-learners    learner-promotion.ts
 *     --auto-recover-space       space-recovery.ts, space-planner.ts
 *     --auto-rejoin              rejoin-rules.ts; rejoin.ts on the member without data, rejoin-service.ts on the others
 */

import { InvariantError, messageOf, type Timer } from '../../base/index.ts';
import type { RepairSettings } from '../node-parts.ts';
import { LearnerPromotion } from './learner-promotion.ts';
import type { Repair } from './repair-journal.ts';
import { SpaceRecovery, type SpaceRecoveryOptions } from './space-recovery.ts';

/** How often the space is measured. */
const SPACE_CHECK_MS = 100;
/** The least pause after a check that has failed. */
const RETRY_MS = 1000;

export interface RepairsOptions extends Omit<SpaceRecoveryOptions, 'minHistory'> {
  readonly settings: RepairSettings;
  readonly electionMs: number;
}

/** Returns the function that stops them. */
export function startRepairs(options: RepairsOptions): () => void {
  const { clock, electionMs, node, reports, settings } = options;
  const timers = new Map<Repair, Timer>();
  let isStopped = false;
  const repeat = (repair: Repair, everyMs: number, work: () => Promise<void>, delayMs = everyMs): void => {
    const failed = (error: unknown): void => {
      // The member's stop ends whatever is in flight.
      if (isStopped) return;
      if (error instanceof InvariantError) return node.failed(error);
      node.repairs.blocked(repair, messageOf(error));
      repeat(repair, everyMs, work, Math.max(everyMs, RETRY_MS));
    };
    const check = (): void => void work().then(() => repeat(repair, everyMs, work), failed);
    if (!isStopped) timers.set(repair, clock.after(delayMs, check));
  };
  if (settings.rejoin || settings.promoteLearners) {
    const promotion = new LearnerPromotion(node, reports, settings.promoteLearners);
    repeat('promote', electionMs, () => promotion.check());
  }
  if (settings.recoverSpace) {
    const recovery = new SpaceRecovery({ ...options, minHistory: settings.minHistory });
    repeat('space', SPACE_CHECK_MS, () => recovery.check());
    repeat('defragment', SPACE_CHECK_MS, () => recovery.defragment());
    node.backpressure = () => recovery.backpressure();
  }
  return () => {
    isStopped = true;
    for (const timer of timers.values()) timer.cancel();
  };
}
