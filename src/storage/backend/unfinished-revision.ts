/**
 * The records of a large revision are written before the summary that counts them (batch-writer.ts). A note is in the
 * table meanwhile. A start that finds it deletes the records beyond the summary's revision, and the entry is applied
 * again. Without the note such records are corruption.
 */

import type { StoreMark } from '../../mvcc/index.ts';
import type { OrderedTable } from './ordered-table.ts';
import { noteKey, SUMMARY_KEY } from './record-encoding.ts';
import { RECORD_KEYS_TO, recordKey } from './record-key.ts';

export const UNFINISHED_REVISION_KEY: string = noteKey('unfinished-revision');

/** To be called when the table is opened, before anything else is written. */
export async function deleteUnfinishedRevision(table: OrderedTable, { currentRevision }: StoreMark): Promise<void> {
  const summary = table.get(SUMMARY_KEY);
  if (summary === undefined || table.get(UNFINISHED_REVISION_KEY) === undefined) return;
  const deleteAll = async (keys: readonly string[]): Promise<void> => {
    const batch = table.batch();
    for (const key of keys) batch.delete(key);
    // Every batch ends with a summary.
    batch.put(SUMMARY_KEY, summary);
    await batch.write();
  };
  for await (const rows of table.scan(recordKey(currentRevision + 1, 0), RECORD_KEYS_TO)) {
    await deleteAll(rows.map(([key]) => key));
  }
  await deleteAll([UNFINISHED_REVISION_KEY]);
}
