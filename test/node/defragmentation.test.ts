import { expect, test, vi } from 'vitest';
import { SILENT_LOGGER } from '../../src/base/index.ts';
import { Defragmentation } from '../../src/node/maintenance/defragmentation.ts';
import { RecordBackend } from '../../src/storage/index.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { UNBATCHED } from '../support/unbatched.ts';
import { UNOBSERVED } from '../support/unobserved-node.ts';

test('if a snapshot replaces the store meanwhile, the new one is defragmented', async () => {
  const [old, next] = [new MemoryTable(), new MemoryTable()];
  const options = { ...UNBATCHED, onFailure: () => undefined };
  let backend = await RecordBackend.open(old, options);
  vi.spyOn(old, 'compact').mockImplementation(async () => {
    await backend.close();
    backend = await RecordBackend.open(next, options);
  });
  const compact = vi.spyOn(next, 'compact');
  await new Defragmentation({
    clock: new SimulatedClock(),
    logger: SILENT_LOGGER,
    observer: UNOBSERVED,
    backend: () => backend,
    compacted: () => Promise.resolve(),
  }).run();
  expect(compact).toHaveBeenCalled();
});
