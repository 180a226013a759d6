/** The size that a backup reserves for the records is never too small, whatever was deleted unseen. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RecordBackend } from '../../src/storage/index.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { UNBATCHED } from '../support/unbatched.ts';

const STEP = fc.oneof(
  { weight: 6, arbitrary: fc.record({ kind: fc.constant('put' as const), bytes: fc.constantFrom(0, 7, 100, 5000) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('delete' as const), which: fc.nat() }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom('backup' as const, 'backup', 'restart', 'defragment') }) },
);

type Step = typeof STEP extends fc.Arbitrary<infer S> ? S : never;

/** Resolves with the number of backups that used a bound although sizes had been guessed. */
async function run(steps: readonly Step[]): Promise<number> {
  const table = new MemoryTable();
  // Nothing stays in the cache once it is written.
  const open = () => RecordBackend.open(table.open(), { ...UNBATCHED, cacheBytes: 0, onFailure: () => undefined });
  let backend = await open();
  const records: { readonly main: number; readonly bytes: number }[] = [];
  let [main, compactRevision, loose] = [1, -1, 0];
  let mustBeExact = true;
  for (const step of steps) {
    if (step.kind === 'put') {
      records.push({ main: ++main, bytes: step.bytes });
      backend.putRecord(main, 0, false, new Uint8Array(step.bytes));
    } else if (step.kind === 'delete') {
      for (const record of records.splice(step.which % Math.max(1, records.length), 1)) {
        backend.deleteRecord(record.main, 0);
        [compactRevision, mustBeExact] = [1, false];
      }
    } else if (step.kind === 'backup') {
      const snapshot = await backend.snapshot();
      const reserved = await snapshot.recordBytesMax();
      if (snapshot.contents.valueBytesMax === undefined) backend.measured(snapshot, reserved);
      snapshot.close();
      const surplus = reserved - records.reduce((sum, { bytes }) => sum + bytes, 0);
      expect(surplus).toBeGreaterThanOrEqual(0);
      if (mustBeExact) expect(surplus).toBeLessThanOrEqual(2);
      if (surplus > 2) loose++;
    } else {
      await (step.kind === 'restart' ? backend.close() : backend.defragment());
      if (step.kind === 'restart') backend = await open();
      mustBeExact = true;
    }
    backend.putStoreMark({ currentRevision: main, compactRevision, finishedCompactRevision: -1 });
    backend.commit({ index: main, term: 1 });
    await backend.checkpoint();
  }
  return loose;
}

test('the bound holds, and is exact after a restart or a defragmentation', async () => {
  let loose = 0;
  await fc.assert(
    fc.asyncProperty(fc.array(STEP, { minLength: 60, maxLength: 80 }), async (steps) => {
      loose += await run(steps);
    }),
    { seed: 31, numRuns: 40 },
  );
  expect(loose).toBeGreaterThan(10);
});
