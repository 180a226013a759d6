/**
 * Checks that each watcher received exactly what the log has for it: everything, once and in order, whatever happened
 * to members and connections. Revisions may be missing only if the watch was cancelled because of a requested
 * compaction.
 *
 *     the log has for it     4  6  7  9
 *     it received            4  6     9            7 is lost
 *                            4  6  6  7  9         6 is doubled
 *                            4  7  6  9            6 is lost, and received out of order
 */

import { Findings } from '../report/index.ts';
import { type Check, check } from './check.ts';
import type { LoggedEvent, WatcherHistory } from './history.ts';
import { markOf, type RevisionLog } from './revision-log.ts';

/** `through`: the newest revision of the run. `compactedThrough`: the newest for which a compaction was requested. */
export function checkWatches(
  watchers: readonly WatcherHistory[],
  log: RevisionLog,
  through: number,
  compactedThrough: number,
): Check {
  const findings = new Findings();
  let count = 0;
  for (const notified of watchers) {
    const own = new Findings();
    if (notified.failure !== undefined) own.add(`its watch ended: ${notified.failure}`);
    checkGaps(notified, compactedThrough, own);
    checkOrder(notified, log, through, own);
    checkProgress(notified, own);
    checkPrevious(notified, log, compactedThrough, own);
    findings.addAll(own, notified.name);
    count += notified.revisions.length;
  }
  return check('every watcher received its events once and in order', count, findings);
}

function checkOrder(notified: WatcherHistory, log: RevisionLog, through: number, findings: Findings): void {
  let at = 0;
  let gap = 0;
  const surplus = (): void => {
    const revision = notified.revisions[at];
    const before = notified.revisions[at - 1] ?? 0;
    const how =
      revision === before ? 'twice' : revision !== undefined && revision < before ? 'out of order' : 'wrongly';
    findings.add(`received revision ${revision} ${how}`);
    at++;
  };
  for (let revision = notified.from; revision <= through; revision++) {
    while (revision >= (notified.gaps[gap]?.to ?? Infinity)) gap++;
    if (revision >= (notified.gaps[gap]?.from ?? Infinity)) continue;
    const events = (log.at(revision) ?? []).filter((event) => concerns(notified, event));
    if (events.length === 0) continue;
    while ((notified.revisions[at] ?? Infinity) < revision) surplus();
    if (notified.revisions[at] !== revision) findings.add(`never received revision ${revision}`);
    else if (notified.marks[at++] !== markOf(events)) findings.add(`received other events at revision ${revision}`);
  }
  while (at < notified.revisions.length) surplus();
}

export function concerns(notified: Pick<WatcherHistory, 'prefix' | 'without'>, { type, key }: LoggedEvent): boolean {
  return type !== notified.without && key.startsWith(notified.prefix);
}

function checkGaps(notified: WatcherHistory, compactedThrough: number, findings: Findings): void {
  for (const { from, to } of notified.gaps) {
    if (to <= from) findings.add(`was cancelled at ${from} for a compaction at ${to}, which does not concern it`);
    if (to > compactedThrough) findings.add(`was cancelled for a compaction at ${to}, which was never requested`);
  }
}

/**
 * After a progress notification no event at or below its revision may arrive, and it is never below an earlier event.
 */
function checkProgress(notified: WatcherHistory, findings: Findings): void {
  for (const { after, revision } of notified.progress) {
    const reached = notified.revisions[after - 1] ?? 0;
    if (revision < reached) findings.add(`got progress to revision ${revision} after an event of revision ${reached}`);
    const next = notified.revisions[after];
    if (next !== undefined && next <= revision) {
      findings.add(`got progress to revision ${revision}, and then an event of revision ${next}`);
    }
  }
}

/** What was there before an event, where it can still be read: it cannot when a compaction has come in between. */
function checkPrevious(notified: WatcherHistory, log: RevisionLog, compactedThrough: number, findings: Findings): void {
  for (const { revision, key, previous } of notified.previous) {
    const before = log.stateOf(key, revision - 1);
    const wanted = before?.value === undefined ? 0 : before.revision;
    if (previous === wanted || (previous === 0 && revision <= compactedThrough)) continue;
    findings.add(`received ${key} at revision ${revision} with the previous revision ${previous}, not ${wanted}`);
  }
}
