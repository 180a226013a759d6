/** Records in blocks of table files as rows for etcd. wasm/records.ts does the work, for many blocks with one call. */

import type { Bytes } from '../base/index.ts';
import type { TakeRecord } from './backend/backend.ts';
import { RECORD_KEY_BYTES } from './backend/record-key.ts';
import { compiled, compiledMemory, FREE_FROM, SLACK_BYTES } from './compiled.ts';
import type { LevelRows } from './level-block.ts';
import { BLOCK_BYTES_MAX, BLOCKS_BYTES_MAX, type Blocks } from './level-table-file.ts';

/** A block may become so many times as long when it is decompressed. */
const RATIO_MAX = 32;
/** The shortest row: three lengths, LevelDB's part of the key, and the head of a record. */
const ROW_BYTES_MIN = 16;
/** A row for etcd is hardly longer than the one in the block, which may have 15 bytes besides the value. */
const ROWS_BYTES_MAX: number = 2 * RATIO_MAX * BLOCKS_BYTES_MAX;
const LENGTHS_BYTES_MAX: number = (8 * RATIO_MAX * BLOCKS_BYTES_MAX) / ROW_BYTES_MIN;

/** Addresses of the blocks' places, of a decompressed block, and of the result. The blocks are at FREE_FROM. */
const PLACES: number = FREE_FROM + BLOCKS_BYTES_MAX + BLOCK_BYTES_MAX + SLACK_BYTES;
const ROOM: number = PLACES + BLOCKS_BYTES_MAX;
const LENGTHS: number = ROOM + RATIO_MAX * BLOCK_BYTES_MAX + SLACK_BYTES;
const ROWS: number = LENGTHS + LENGTHS_BYTES_MAX;

export interface EtcdRows {
  readonly rows: Bytes;
  /** The lengths of each row's key and value. */
  readonly lengths: Uint32Array;
  readonly count: number;
  /** The sum of the records' hashes (record-hash.ts). */
  readonly hashSum: number;
}

/** The key of a delete is a byte longer than that of a put. */
const PUT_KEY_BYTES = 17;

/** The main revision of the row that begins at `at`. */
export function mainOfRow(rows: Bytes, at: number): number {
  return mainAt(new DataView(rows.buffer, rows.byteOffset, rows.length), at);
}

const mainAt = (view: DataView, at: number): number => view.getUint32(at) * 2 ** 32 + view.getUint32(at + 4);

/** The CRC of what came before and of the rows, which must still be valid. */
export function crcOfRows(rows: Bytes, before: number): number {
  return compiled().crcAfter(before, rows.byteOffset, rows.byteOffset + rows.length) >>> 0;
}

/** Gives `take` each of the rows as a record. */
export function takeEachRow({ rows, lengths }: Pick<EtcdRows, 'rows' | 'lengths'>, take: TakeRecord): void {
  const view = new DataView(rows.buffer, rows.byteOffset, rows.length);
  let at = 0;
  for (let i = 0; i < lengths.length; i += 2) {
    const keyBytes = lengths[i] as number;
    const end = at + keyBytes + (lengths[i + 1] as number);
    take(mainAt(view, at), view.getUint32(at + 13), keyBytes !== PUT_KEY_BYTES, rows, at + keyBytes, end);
    at = end;
  }
}

/** `last` has the key before the blocks, and gets their last one. Undefined if a record is corrupt. */
export function etcdRows({ bytes, places }: Blocks, last: LevelRows): EtcdRows | undefined {
  const memory = compiledMemory(ROWS + ROWS_BYTES_MAX - FREE_FROM);
  const code = compiled();
  const lastKey = memory.subarray(code.LAST_KEY.value, code.LAST_KEY.value + RECORD_KEY_BYTES);
  if (last.keyBytes === RECORD_KEY_BYTES) lastKey.set(last.key.subarray(0, RECORD_KEY_BYTES));
  else lastKey.fill(0);
  const [from = 0] = places;
  // One byte more says how the last one is compressed.
  memory.set(bytes.subarray(from, (places.at(-1) ?? 0) + 1), FREE_FROM);
  new Uint32Array(memory.buffer, PLACES, places.length).set(places.map((place) => FREE_FROM + place - from));
  if (!code.etcdRows(PLACES, places.length / 2, ROOM, ROWS, LENGTHS)) return undefined;
  last.key.set(lastKey);
  last.keyBytes = RECORD_KEY_BYTES;
  const count = code.records.value;
  return {
    rows: memory.subarray(ROWS, code.rowsEnd.value),
    lengths: new Uint32Array(memory.buffer, LENGTHS, 2 * count),
    count,
    hashSum: code.hashSum.value,
  };
}
