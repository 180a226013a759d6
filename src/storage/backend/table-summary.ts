/** Reads the summary of a table when the backend opens it. */

import { present } from '../../base/index.ts';
import { BackendCorruptError, DataDirectoryError } from './backend.ts';
import type { OrderedTable } from './ordered-table.ts';
import { BACKEND_FORMAT, decodeSummary, SUMMARY_KEY, type Summary } from './record-encoding.ts';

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
