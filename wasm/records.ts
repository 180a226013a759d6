/**
 * Records in the blocks of LevelDB's table files (src/storage/level-block.ts, record-encoding.ts) and as rows of etcd's
 * bucket "key" (src/codec/etcd-buckets.ts): many with one call.
 */

import { crcAfter, decompress } from './blocks';

/** The key of a record in LevelDB: the letter r, 14 and 8 digits; then LevelDB's trailer. */
export const KEY_BYTES: u32 = 23;
const TRAILER_BYTES: u32 = 8;
/** Before a KeyValue: a flag and the CRC. */
export const HEAD_BYTES: usize = 5;

/** The last record's key. The next row may share its beginning, or be an older one of the same record. */
export const LAST_KEY: usize = 24576;

/** How many records are in the last result, the sum of their hashes, and where the result ends. */
export let records: u32 = 0;
export let hashSum: u32 = 0;
export let rowsEnd: usize = 0;

/** A copy element of 3 bytes gives 64. */
const RATIO_MAX: usize = 32;

/**
 * Writes the records of some blocks to `rows`, key and value of each end to end, and the lengths of both to `lengths`.
 * `places` has where each block begins and ends. The byte behind it says whether it is compressed; then it is
 * decompressed to `room`. False if anything is not as it was written.
 */
export function etcdRows(places: usize, blocks: u32, room: usize, rows: usize, lengths: usize): bool {
  records = 0;
  hashSum = 0;
  rowsEnd = rows;
  for (let i: u32 = 0; i < blocks; i++) {
    let at: usize = load<u32>(places + 8 * i);
    let end: usize = load<u32>(places + 8 * i, 4);
    const compression = load<u8>(end);
    if (compression > 1) return false;
    if (compression == 1) {
      const packed = end - at;
      const length: usize = varint(at);
      at = varintEnd;
      if (at > end || length > packed * RATIO_MAX || !decompress(at, end, room, length)) return false;
      at = room;
      end = room + length;
    }
    if (!rowsOfBlock(at, end, lengths)) return false;
  }
  return true;
}

function rowsOfBlock(from: usize, end: usize, lengths: usize): bool {
  if (end - from < 4) return false;
  const restarts: usize = load<u32>(end - 4);
  if (restarts >= (end - from) / 4) return false;
  const last = end - 4 - 4 * restarts;
  let at = from;
  while (at < last) {
    const shared = varint(at);
    const own = varint(varintEnd);
    const valueBytes: usize = varint(varintEnd);
    const value = varintEnd + own;
    if (shared + own != KEY_BYTES + TRAILER_BYTES || shared > KEY_BYTES + TRAILER_BYTES) return false;
    if (value > last || valueBytes > last - value) return false;
    at = value + valueBytes;
    if (isRepeated(varintEnd, shared, own) || load<u8>(LAST_KEY + KEY_BYTES) != 1) continue;
    if (valueBytes < HEAD_BYTES || !writeRow(value, at, lengths)) return false;
  }
  return true;
}

/** Completes the last key with the `own` bytes at `from`. Returns whether it is still the same record's. */
function isRepeated(from: usize, shared: u32, own: u32): bool {
  const a = load<u64>(LAST_KEY);
  const b = load<u64>(LAST_KEY, 8);
  const c = load<u64>(LAST_KEY, 15);
  for (let i: u32 = 0; i < own; i++) store<u8>(LAST_KEY + shared + i, load<u8>(from + i));
  return a == load<u64>(LAST_KEY) && b == load<u64>(LAST_KEY, 8) && c == load<u64>(LAST_KEY, 15);
}

/** Checks the record whose value is between `from` and `end`, and appends it. */
function writeRow(from: usize, end: usize, lengths: usize): bool {
  const high = eightDigits(LAST_KEY + 1) >>> 8;
  const low = eightDigits(LAST_KEY + 7);
  const sub = eightDigits(LAST_KEY + 15);
  const hash = hashOf(high, low, sub);
  const flag: u32 = load<u8>(from);
  const keyValue = from + HEAD_BYTES;
  if (flag > 1 || load<u32>(from, 1) != crcAfter(flag == 0 ? hash : ~hash, keyValue, end)) return false;
  const to = rowsEnd;
  store<u64>(to, bswap(((<u64>high) << 32) | low));
  store<u8>(to, 0x5f, 8);
  store<u64>(to, bswap(<u64>sub), 9);
  store<u8>(to, 0x74, 17);
  memory.copy(to + 17 + flag, keyValue, end - keyValue);
  store<u32>(lengths + 8 * records, 17 + flag);
  store<u32>(lengths + 8 * records, end - keyValue, 4);
  rowsEnd = to + 17 + flag + (end - keyValue);
  records++;
  hashSum += hash;
  return true;
}

/** The number of eight hexadecimal digits: all are turned at once, and then joined in pairs. */
function eightDigits(at: usize): u32 {
  const text = load<u64>(at);
  let digits = (text & 0x0f0f0f0f0f0f0f0f) + 9 * ((text >>> 6) & 0x0101010101010101);
  digits = ((digits << 4) | (digits >>> 8)) & 0x00ff00ff00ff00ff;
  digits = ((digits << 8) | (digits >>> 16)) & 0x0000ffff0000ffff;
  return <u32>((digits << 16) | (digits >>> 32));
}

/** The hash of a record's revision, as in src/storage/backend/record-hash.ts. */
export function hashOf(high: u32, low: u32, sub: u32): u32 {
  return mix(mix(mix(low ^ 0x9e3779b9) ^ high) ^ sub);
}

function mix(word: u32): u32 {
  let hash = word;
  hash = (hash ^ (hash >>> 16)) * 0x85ebca6b;
  hash = (hash ^ (hash >>> 13)) * 0xc2b2ae35;
  return hash ^ (hash >>> 16);
}

/** Behind the last number that was read. */
let varintEnd: usize = 0;

function varint(from: usize): u32 {
  let at = from;
  let byte: u32 = load<u8>(at++);
  let number = byte & 127;
  for (let shift: u32 = 7; byte >= 128 && shift < 32; shift += 7) {
    byte = load<u8>(at++);
    number |= (byte & 127) << shift;
  }
  varintEnd = at;
  return number;
}
