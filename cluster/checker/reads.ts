/**
 * Checks every response against the log. A response has a revision, so it can be compared with the log at that
 * revision:
 *
 *     a read at revision r returned the key as it was at r
 *     and r is not below any revision that was acknowledged to anyone before the read was sent
 *
 * The second condition makes a read linearizable, so serializable reads are exempt. Writes must meet it, too: their
 * revision is above all that were acknowledged before.
 */

import { Findings } from '../report/index.ts';
import { type Check, check } from './check.ts';
import { type Operation, tookEffect } from './history.ts';
import type { RevisionLog } from './revision-log.ts';

export function checkReads(operations: readonly Operation[], log: RevisionLog): Check {
  const findings = new Findings();
  const completed = operations.filter(({ outcome }) => outcome === 'ok');
  const acknowledged = new Acknowledged(completed);
  let count = 0;
  for (const operation of completed) {
    const { kind, key, revision, invokedAt } = operation;
    if (!(kind === 'read' && operation.serializable)) {
      const before = acknowledged.before(invokedAt);
      const stale = tookEffect(operation) ? revision <= before : revision < before;
      if (stale) findings.add(`a ${kind} of ${key} is of revision ${revision}, after ${before} was acknowledged`);
    }
    if (!looked(operation)) continue;
    count++;
    const there = log.stateOf(key, revision)?.value;
    const saw = operation.kind === 'delete' ? undefined : operation.seen;
    if (there !== saw) findings.add(`a ${kind} of ${key} at revision ${revision} saw ${saw}, where there is ${there}`);
  }
  return check('every response matches its revision, and none is stale', count, findings);
}

/** Whether the response has the key's value at its revision. That of a successful swap or delete has not. */
function looked(operation: Operation): operation is Extract<Operation, { kind: 'read' | 'swap' | 'delete' }> {
  if (operation.kind === 'read') return true;
  if (operation.kind === 'swap') return !operation.swapped;
  return operation.kind === 'delete' && !operation.found;
}

/** The highest revision that anyone knew at a time. */
class Acknowledged {
  readonly #times: readonly number[];
  readonly #highest: readonly number[];

  constructor(completed: readonly Operation[]) {
    // A serializable read counts, too: a member had applied its revision, so it was committed.
    const inOrder = completed.toSorted((a, b) => a.completedAt - b.completedAt);
    this.#times = inOrder.map(({ completedAt }) => completedAt);
    let highest = 0;
    this.#highest = inOrder.map(({ revision }) => {
      highest = Math.max(highest, revision);
      return highest;
    });
  }

  before(time: number): number {
    let low = 0;
    let high = this.#times.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#times[middle] ?? 0) < time) low = middle + 1;
      else high = middle;
    }
    return this.#highest[low - 1] ?? 0;
  }
}
