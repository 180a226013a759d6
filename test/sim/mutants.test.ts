/**
 * The simulation must find what is broken on purpose. A few of the mutants, each by the seed written beside it in
 * mutants.ts.
 */

import { expect, test } from 'vitest';
import { firstFinding } from './campaign.ts';
import { mutantOf } from './mutants.ts';
import { seedsLike } from './settings.ts';

/** One mutant of each kind: a disk, a promise, a rejoin, a read, a snapshot, a watch, a replica. */
const REPEATED = [
  'ack-before-sync',
  'accept-before-persist',
  'emptied-disk-forgiven',
  'two-replacements-at-once',
  'read-not-applied',
  'restore-forgotten',
  'batch-ends-one-late',
  'replica-reads-early',
];
const MORE_SEEDS = 40;

test.each(REPEATED)('%s is found', async (name) => {
  const { foundBy } = mutantOf(name);
  // One seed needs only one process. A change of src may make it stand for another run. Then one with the same
  // equipment will do.
  const first =
    (await firstFinding(name, [foundBy])).first ?? (await firstFinding(name, seedsLike(foundBy, MORE_SEEDS))).first;
  expect(first?.violation).toBeDefined();
});
