/** After a start with a saved index, the records are checked while the member serves. */

import { readdir, readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { present, SILENT_LOGGER } from '../../src/base/index.ts';
import { type CheckedBackend, RecordCheck } from '../../src/node/maintenance/record-check.ts';
import { LevelDatabase, RecordBackend } from '../../src/storage/index.ts';
import { openFilesIn } from '../support/open-files.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { UNGATHERED } from '../support/ungathered.ts';

const RECORDS = 12_000;

/** Checks the store as a member does, and resolves with the error, or 'whole'. Adds to `ways` how it was read. */
async function checked(path: string, ways: string[]): Promise<unknown> {
  const backend = await RecordBackend.open(await LevelDatabase.open(path), {
    ...UNGATHERED,
    onFailure: () => undefined,
  });
  const clock = new SimulatedClock();
  const found = await new Promise((resolve) => {
    const watched: CheckedBackend = {
      totals: backend.totals,
      snapshot: async (staysHere) => {
        ways.push('LevelDB');
        return await backend.snapshot(staysHere);
      },
      files: async (staysHere) => {
        ways.push('files');
        const files = present(await backend.files(staysHere), 'files of LevelDB');
        return {
          place: files.place,
          close: async () => {
            await files.close();
            // If damage was found, LevelDB is asked next.
            setImmediate(() => ways.includes('LevelDB') || resolve('whole'));
          },
        };
      },
    };
    new RecordCheck({ clock, logger: SILENT_LOGGER, damaged: resolve }).begin(watched);
    clock.advance(2000);
  });
  await backend.close();
  expect(await openFilesIn(path)).toEqual([]);
  return found;
}

test('damage is found, and named by its place in the store', async () => {
  await withTemporaryDirectory(async (directory) => {
    const path = `${directory}/db`;
    const backend = await RecordBackend.open(await LevelDatabase.open(path), {
      ...UNGATHERED,
      onFailure: () => undefined,
    });
    for (let main = 2; main < RECORDS + 2; main++) backend.putRecord(main, 0, false, new Uint8Array(50).fill(main));
    backend.commit({ index: 1, term: 1 });
    await backend.checkpoint();
    await backend.close();

    const ways: string[] = [];
    expect(await checked(path, ways)).toBe('whole');
    expect(ways).toEqual(['files']);

    for (const name of await readdir(path)) {
      if (!name.endsWith('.ldb')) continue;
      const bytes = await readFile(`${path}/${name}`);
      await writeFile(`${path}/${name}`, bytes.fill(0x55, 1000, 1200));
    }
    const error = await checked(path, ways);
    expect(ways).toEqual(['files', 'files', 'LevelDB']);
    expect(String(error)).toContain(path);
    expect(String(error)).not.toContain('reading');
  });
});
