import { expect, test } from 'vitest';
import { AutoCompaction, type AutoCompactionMode } from '../../src/node/maintenance/auto-compaction.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

/** A store that gains ten revisions a minute, and the revisions that are compacted to, with the minute of each. */
function compactions(
  mode: AutoCompactionMode,
  minutes: number,
  isLeader = true,
): readonly (readonly [number, number])[] {
  const clock = new SimulatedClock();
  const seen: [number, number][] = [];
  const auto = new AutoCompaction({
    clock,
    mode,
    currentRevision: () => 1 + Math.floor(clock.now() / MINUTE) * 10,
    compactRevision: () => seen.at(-1)?.[1] ?? -1,
    isLeader: () => isLeader,
    compact: (revision) => seen.push([clock.now() / MINUTE, revision]),
  });
  auto.start();
  clock.advance(minutes * MINUTE);
  auto.stop();
  clock.advance(HOUR);
  return seen;
}

test('by revision: every five minutes, keeping the last N', () => {
  expect(compactions({ mode: 'revision', keepRevisions: 60 }, 20)).toEqual([
    [10, 41],
    [15, 91],
    [20, 141],
  ]);
});

test('periodic, ten hours: the first after ten hours, then hourly, each to the revision of ten hours before', () => {
  const seen = compactions({ mode: 'periodic', retentionMs: 10 * HOUR }, 12 * 60);
  expect(seen).toEqual([
    [600, 1],
    [660, 601],
    [720, 1201],
  ]);
});

test('periodic, ten minutes: the first after ten minutes, then every ten', () => {
  const seen = compactions({ mode: 'periodic', retentionMs: 10 * MINUTE }, 30);
  expect(seen).toEqual([
    [10, 1],
    [20, 101],
    [30, 201],
  ]);
});

test('only the leader compacts', () => {
  expect(compactions({ mode: 'revision', keepRevisions: 1 }, 60, false)).toEqual([]);
});

test('a compaction that has failed is tried again, even if nothing was written since', () => {
  const clock = new SimulatedClock();
  const requested: number[] = [];
  new AutoCompaction({
    clock,
    mode: { mode: 'revision', keepRevisions: 10 },
    currentRevision: () => 100,
    compactRevision: () => requested[1] ?? -1,
    isLeader: () => true,
    compact: (revision) => requested.push(revision),
  }).start();
  clock.advance(HOUR);
  expect(requested).toEqual([90, 90]);
});
