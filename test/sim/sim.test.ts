/**
 * Whole clusters with everything going wrong, by seed: some that stay the same, and some that nobody has run before. A
 * seed that fails is repeated, with its trace, by the command that is printed with it. How many:
 * WATCHRAFT_SIM_SEEDS=FIXED,FRESH; in CI many, else few. The fresh ones begin at test/support/fresh-seed.ts.
 */

import { expect, test } from 'vitest';
import { FRESH_SEED } from '../support/fresh-seed.ts';
import { campaign } from './campaign.ts';
import type { Report } from './protocol.ts';

const [FIXED = 0, FRESH = 0] = (process.env['WATCHRAFT_SIM_SEEDS'] ?? (process.env['CI'] === 'true' ? '40,80' : '12,3'))
  .split(',')
  .map(Number);

/** For all seeds of one test; they take half a second each, on as many cores as there are. */
const TIMEOUT_MS = 600_000;

async function failuresOf(seeds: readonly number[]): Promise<string[]> {
  const failures: string[] = [];
  const ended = ({ seed, violation, lines }: Report): boolean => {
    if (violation !== undefined) {
      failures.push([violation, ...lines, `to repeat it: npm run sim -- --seed ${seed} --trace`].join('\n'));
    }
    return true;
  };
  await campaign({ seeds, ended });
  return failures;
}

async function reportsOf(seeds: readonly number[]): Promise<readonly Report[]> {
  const reports: Report[] = [];
  await campaign({ seeds, ended: (report) => reports.push(report) > 0 });
  return reports;
}

test(
  `${FIXED} fixed seeds`,
  async () => {
    expect(await failuresOf(Array.from({ length: FIXED }, (_, i) => i + 1))).toEqual([]);
  },
  TIMEOUT_MS,
);

test(
  `${FRESH} fresh seeds`,
  async () => {
    expect(await failuresOf(Array.from({ length: FRESH }, (_, i) => FRESH_SEED + i))).toEqual([]);
  },
  TIMEOUT_MS,
);

test('the same seed gives the same trace', async () => {
  // Two seeds, because in one of ten the faults leave no time for a write. One has a replica, one an emptied disk.
  const reports = (await reportsOf([22, 22, 27, 27])).toSorted((a, b) => a.seed - b.seed);
  expect(reports.some(({ counts }) => (counts['acknowledged'] ?? 0) > 0)).toBe(true);
  expect([reports[1], reports[3]]).toEqual([reports[0], reports[2]]);
});
