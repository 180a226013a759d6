/**
 * Checks that no lease ends too early, and that every lease ends. A lease must live for its TTL from the moment at
 * which the last acknowledged keepalive (or the grant) was sent. Its end is proven when a watcher learns that its keys
 * were deleted, because nothing else deletes them. Both times are of one clock, so a late response cannot cause a false
 * alarm.
 *
 *     sent      granted   kept alive      kept alive (no response)
 *     must live |---TTL---|--------TTL--------|
 *     received                        "a deleted": too early      "a deleted": correct
 */

import { Findings } from '../report/index.ts';
import { type Check, check } from './check.ts';
import type { RevisionLog } from './revision-log.ts';

/** A lease that a client had, and that is no longer kept alive. */
export interface LeaseLife {
  readonly id: bigint;
  /**
   * Keys that were put once, together, with this lease, and that no client deletes. The put may not have been
   * acknowledged.
   */
  readonly keys: readonly string[];
  /** The lease must live until then. 0 if nothing was acknowledged. */
  readonly aliveUntil: number;
}

/** `left` has the leases that still exist when all should have ended. */
export function checkLeases(lives: readonly LeaseLife[], log: RevisionLog, left: ReadonlySet<bigint>): Check {
  const findings = new Findings();
  for (const { id, keys, aliveUntil } of lives) {
    const ends = new Set<number>();
    for (const key of keys) {
      const versions = log.versionsOf(key);
      if (versions.at(-1)?.value !== undefined) findings.add(`${key} is there, and its lease ${id} is over`);
      for (const { revision, value } of versions) if (value === undefined) ends.add(revision);
    }
    if (ends.size > 1) findings.add(`the keys of lease ${id} went at revisions ${[...ends].join(' and ')}`);
    for (const revision of ends) {
      const earlyMs = aliveUntil - log.receivedAt(revision);
      if (earlyMs > 0)
        findings.add(`lease ${id} ended at revision ${revision}, at least ${earlyMs.toFixed(0)} ms early`);
    }
    if (left.has(id)) findings.add(`lease ${id} is there, and nobody keeps it alive`);
  }
  return check('no lease expires early, and every lease expires', lives.length, findings);
}
