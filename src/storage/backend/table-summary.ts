/** What the backend does when it opens a table: it reads the summary, and deletes the records that are beyond it. */

import { present } from '../../base/index.ts';
import type { StoreMark } from '../../mvcc/index.ts';
import { BackendCorruptError, DataDirectoryError } from './backend.ts';
import type { OrderedTable } from './ordered-table.ts';
import { BACKEND_FORMAT, decodeSummary, noteKey, SUMMARY_KEY, type Summary } from './record-encoding.ts';
import { RECORD_KEYS_TO, recordKey } from './record-key.ts';

const AFTER_ALL_KEYS = '\u007f';

export const EMPTY_SUMMARY: Summary = {
  applied: { index: 0, term: 0 },
  mark: { currentRevision: 1, compactRevision: -1, finishedCompactRevision: -1 },
  count: 0,
  hashSum: 0,
  bytes: 0,
};

/**
 * EMPTY_SUMMARY for an empty table. Rejects with BackendCorruptError, or with DataDirectoryError if the table is of
 * another format.
 */
export async function readSummary(table: Pick<OrderedTable, 'path' | 'get' | 'scan'>): Promise<Summary> {
  const value = table.get(SUMMARY_KEY);
  if (value === undefined) {
    for await (const rows of table.scan('', AFTER_ALL_KEYS)) {
      const [key] = present(rows[0], 'a row of a chunk');
      throw new BackendCorruptError(table.path, `there is no summary, but there is "${key}"`);
    }
    return EMPTY_SUMMARY;
  }
  const summary = decodeSummary(value);
  if (summary === undefined) throw new BackendCorruptError(table.path, 'the summary is not as it was written');
  if ('otherFormat' in summary) {
    throw new DataDirectoryError(
      table.path,
      `it is of format ${summary.otherFormat}; this version reads ${BACKEND_FORMAT}`,
    );
  }
  return summary;
}

/**
 * The records of a large revision are written before the summary that counts them (batch-writer.ts). A note is in the
 * table meanwhile. A start that finds it deletes the records beyond the summary's revision, and the entry is applied
 * again. Without the note such records are corruption.
 */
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
