/** Figures of a snapshot. It is read and checked whole, without making a store of it. */

import { type Bytes } from '../base/index.ts';
import { quickCrc32c } from '../codec/index.ts';
import { SnapshotCorruptError } from './backend/backend.ts';
import { decodeSummary } from './backend/record-encoding.ts';
import { SnapshotReader } from './snapshot-encoding.ts';

export interface SnapshotSummary {
  /** The newest revision. */
  readonly revision: number;
  /** Puts and deletes in the history. */
  readonly records: number;
  /** CRC-32C of the rows, each key and each value. */
  readonly crc: number;
}

/** Rejects with SnapshotCorruptError, DataDirectoryError (another format), or what `chunks` throw. */
export async function summarize(chunks: AsyncIterable<Bytes>): Promise<SnapshotSummary> {
  const reader = new SnapshotReader();
  const encoder = new TextEncoder();
  let crc = 0;
  for await (const chunk of chunks) {
    for (const [key, value] of reader.push(chunk)) crc = quickCrc32c(value, quickCrc32c(encoder.encode(key), crc));
  }
  const content = decodeSummary(reader.finish());
  if (content === undefined || 'otherFormat' in content)
    throw new SnapshotCorruptError('the summary is not as it was written');
  return { revision: content.mark.currentRevision, records: content.count, crc };
}
