import { expect, test } from 'vitest';
import { CatchUpTracker } from '../../src/node/repair/learner-promotion.ts';
import { MemoryCluster, NO_REPAIRS } from '../support/memory-cluster.ts';

/** The checks at which the learner is ready. 100 entries are committed between two; undefined: no response. */
function readyAt(applied: readonly (number | undefined)[]): number[] {
  const tracker = new CatchUpTracker();
  return applied.flatMap((index, at) =>
    tracker.check(100 * (at + 1), new Map(index === undefined ? [] : [[1n, index]])).map(() => at),
  );
}

test('a learner is ready after it has kept up three times in a row', () => {
  expect(readyAt([0, 100, 200, 300])).toEqual([3]);
  expect(readyAt([0, 99, 199, 299, 399])).toEqual([]);
  expect(readyAt([0, 100, 200, 299, 400, 500, 600])).toEqual([6]);
  expect(readyAt([0, 100, 200, undefined, 400, 500, 600, 700])).toEqual([7]);
});

test.each([
  ['--auto-promote-learners promotes it', { promoteLearners: true }, false],
  ['--auto-rejoin leaves it a learner', { rejoin: true }, true],
])('an operator adds a learner: %s', async (_, flags, staysLearner) => {
  const cluster = new MemoryCluster(3, { settings: { repair: { ...NO_REPAIRS, ...flags } } });
  await cluster.start();
  const { node } = await cluster.leader();
  const added = await cluster.settled(node.changes.add(['http://new:2380'], true));
  const learner = await cluster.join(added);
  await cluster.until(() => node.members().every(({ name }) => name !== ''));
  // Its log is complete, but it is gone.
  cluster.isolate(learner);
  await cluster.pass(10_000);
  expect(node.members().find(({ id }) => id === added.id)?.isLearner).toBe(true);
  cluster.isolate(learner, false);
  await cluster.pass(10_000);
  expect(learner.node.isLearner).toBe(staysLearner);
  expect(node.repairs.status.counts.promote).toBe(staysLearner ? 0 : 1);
  await cluster.end();
});
