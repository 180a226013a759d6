/**
 * LevelDB's log files: what a crash or a bad disk has left of them, before LevelDB reads them.
 *
 * LevelDB does not sync its logs. So a power failure may take any part of them, also from the middle, or the end of one
 * log but not the next. When LevelDB opens, it replays what it can read, skips the rest without a word, and deletes the
 * logs. Rows would then be missing for good. Yet nothing need be lost: what is in these logs is in the write-ahead log,
 * too. So each log is truncated after the last batch before which nothing is missing. LevelDB then opens as it was
 * after that batch, and the rest is applied again.
 *
 *     000004.log    batches 1..7  8..9  -        the end is lost: truncated after 9
 *     000006.log    batches 12..14  15           12 does not follow: truncated to nothing
 *
 * The format (LevelDB's doc/log_format.md): blocks of 32 KiB, in them fragments of records:
 *
 *     CRC 4   length 2   type 1   bytes          CRC-32C of type and bytes, rotated right by 15 and a constant added
 *                                                type 1 whole record, 2 first, 3 middle, 4 last fragment; 0 none
 *
 * A record is a batch: the number of its first write (8 bytes), how many there are (4 bytes), and these. LevelDB's
 * manifest has the same format, with other records.
 */

import { readdir, readFile } from 'node:fs/promises';
import { type Bytes } from '../../base/index.ts';
import { quickCrc32c } from '../../codec/index.ts';
import { errorCode } from '../disk/disk.ts';

const BLOCK_BYTES = 32 * 1024;
const HEADER_BYTES = 7;
const CRC_MASK = 0xa282ead8;
const WHOLE = 1;
const FIRST = 2;
const LAST = 4;
const BATCH_HEAD_BYTES = 12;

/** The part of a log that LevelDB must not read. */
export interface LevelLogRest {
  readonly file: string;
  /** Where it begins. */
  readonly offset: number;
  readonly bytes: number;
}

/** Finds what must be truncated from the logs in a LevelDB directory. Changes nothing. */
export async function restsOfLevelLogs(directory: string): Promise<readonly LevelLogRest[]> {
  try {
    return await restsIn(directory);
  } catch (error) {
    // There is no directory, or another process has the database open and removes its logs.
    if (errorCode(error) === 'ENOENT') return [];
    throw error;
  }
}

async function restsIn(directory: string): Promise<readonly LevelLogRest[]> {
  const names = (await readdir(directory)).filter((name) => /^\d+\.log$/.test(name));
  names.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
  const rests: LevelLogRest[] = [];
  let next: number | undefined;
  for (const [number, name] of names.entries()) {
    const file = `${directory}/${name}`;
    const log = await readFile(file);
    let offset = 0;
    for (const { parts, end } of recordsIn(log)) {
      const head = Buffer.concat(parts, BATCH_HEAD_BYTES);
      const first = Number(head.readBigUInt64LE());
      const isOldest = number === 0 && offset === 0;
      if (!isOldest && first !== next) break;
      next = first + head.readUInt32LE(8);
      offset = end;
    }
    if (offset < log.length) rests.push({ file, offset, bytes: log.length - offset });
  }
  return rests;
}

/** The records of a log, up to the first byte that is not as it was written. */
export function levelLogRecords(log: Bytes): readonly Buffer[] {
  return Array.from(recordsIn(log), ({ parts }) => Buffer.concat(parts));
}

interface LogRecord {
  readonly parts: readonly Bytes[];
  /** Where the next record begins, or the rest of the block. */
  readonly end: number;
}

function* recordsIn(log: Bytes): Iterable<LogRecord> {
  const view = new DataView(log.buffer, log.byteOffset, log.length);
  let parts: Bytes[] = [];
  for (let at = 0; at + HEADER_BYTES <= log.length; ) {
    const blockEnd = at - (at % BLOCK_BYTES) + BLOCK_BYTES;
    if (at + HEADER_BYTES > blockEnd) {
      at = blockEnd;
      continue;
    }
    const end = at + HEADER_BYTES + view.getUint16(at + 4, true);
    const type = log[at + 6] as number;
    if (type === 0 || end > log.length || view.getUint32(at, true) !== maskedCrc(log.subarray(at + 6, end))) return;
    if (type === WHOLE || type === FIRST) parts = [];
    parts.push(log.subarray(at + HEADER_BYTES, end));
    if (type === WHOLE || type === LAST) yield { parts, end };
    at = end;
  }
}

/** LevelDB's form of a CRC-32C: rotated right by 15 bits, and a constant added. */
function maskedCrc(bytes: Bytes): number {
  const crc = quickCrc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + CRC_MASK) >>> 0;
}
