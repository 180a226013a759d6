/**
 * The rows of the backend's state. table-layout.ts decides where they are stored.
 *
 *     key                              value
 *     r 0000000000002a 00000000        flag, CRC, mvccpb.KeyValue      record (42, 0): main and sub in hexadecimal
 *     state/alarms                     CRC, bytes                      the value of putState
 *     state/lease/0000000000000007     CRC, bytes                      the value of putItem
 *     store-note/index                 CRC, bytes                      the value of putNote, in no snapshot
 *     summary                          CRC, format and numbers         after the last batch: see Summary
 *
 * LevelDB checks nothing that it returns, and may silently lose a part of a corrupt file. So each value has a CRC-32C,
 * which begins with a hash of its key and so covers the key too. The summary, written with every batch, has the number
 * of records and the sum of their keys' hashes. A record that is lost, or that reappears, changes both.
 */

import { assert, type Bytes, copyBytes, EMPTY_BYTES, Slab } from '../../base/index.ts';
import { quickCrc32c } from '../../codec/index.ts';
import type { ScannedRecord, StoreMark } from '../../mvcc/index.ts';
import { mainOfKey, mix, recordHash, subOfKey } from './record-key.ts';
import type { AppliedPosition } from './record-source.ts';

/** Must be raised with every change that an older reader would misunderstand. */
export const BACKEND_FORMAT = 1;

export const SUMMARY_KEY = 'summary';
export const STATE_KEYS_FROM = 'state/';
export const STATE_KEYS_TO = 'state0';

/** Names are ASCII, so that the order of strings is the order of their bytes. */
export function stateKey(name: string): string {
  assert(/^[!-~]+$/.test(name), 'the name of a state is of visible ASCII characters');
  return `${STATE_KEYS_FROM}${name}`;
}

/**
 * Like every other key, it sorts behind the records. A file of LevelDB spans all keys between its first and its last.
 * With a key before the records it would span them all, and LevelDB would rewrite the whole store to merge it.
 */
export function noteKey(name: string): string {
  return `store-note/${name}`;
}

export function itemKey(kind: string, name: string): string {
  return stateKey(`${kind}/${name}`);
}

/** The range of keys of all items of a kind. */
export function itemKeys(kind: string): readonly [from: string, to: string] {
  // '0' is the next character after '/'.
  return [`${STATE_KEYS_FROM}${kind}/`, `${STATE_KEYS_FROM}${kind}0`];
}

/** A record's value: flag and CRC before the KeyValue. */
export const RECORD_HEAD_BYTES = 5;
const FLAG_PUT = 0;
const FLAG_TOMBSTONE = 1;

/** The KeyValue is in `bytes`, between `from` and `to`. */
const recordCrc = (hash: number, flag: number, bytes: Bytes, from: number, to: number): number =>
  quickCrc32c(bytes, flag === FLAG_PUT ? hash : ~hash >>> 0, from, to);

/** Writes a record's value at `at`: the head of RECORD_HEAD_BYTES, and the KeyValue between `from` and `to`. */
export function writeRecordValue(
  target: Bytes,
  at: number,
  hash: number,
  tombstone: boolean,
  bytes: Bytes,
  from = 0,
  to: number = bytes.length,
): void {
  const flag = tombstone ? FLAG_TOMBSTONE : FLAG_PUT;
  target[at] = flag;
  writeUint32(target, at + 1, recordCrc(hash, flag, bytes, from, to));
  copyBytes(bytes, from, to, target, at + RECORD_HEAD_BYTES);
}

/** Whether the value between `from` and `to` is intact and belongs to the record whose key has `hash`. */
export function isRecordValue(hash: number, bytes: Bytes, from = 0, to: number = bytes.length): boolean {
  if (to - from < RECORD_HEAD_BYTES) return false;
  const flag = bytes[from] as number;
  if (flag !== FLAG_PUT && flag !== FLAG_TOMBSTONE) return false;
  return readUint32(bytes, from + 1) === recordCrc(hash, flag, bytes, from + RECORD_HEAD_BYTES, to);
}

/** Whether the record whose value begins at `at` is a tombstone. */
export function isTombstone(bytes: Bytes, at: number): boolean {
  return bytes[at] === FLAG_TOMBSTONE;
}

/** Decodes a record from its row. Undefined if it is corrupt. Its KeyValue is a view of the row. */
export function decodeRecord(key: string, value: Bytes): ScannedRecord | undefined {
  const main = mainOfKey(key);
  const sub = subOfKey(key);
  if (main < 0 || sub < 0 || !isRecordValue(recordHash(main, sub), value)) return undefined;
  return { main, sub, tombstone: isTombstone(value, 0), keyValue: keyValueOf(value) };
}

/** The KeyValue in a record's value, as a view. */
export function keyValueOf({ buffer, byteOffset, length }: Bytes): Bytes {
  // Not subarray(): LevelDB returns Buffers, and a Buffer's slice() does not copy.
  return new Uint8Array(buffer, byteOffset + RECORD_HEAD_BYTES, length - RECORD_HEAD_BYTES);
}

const CRC_BYTES = 4;
/** Each lease has such a value. A batch keeps their memory until it is written. */
const checkedValues = new Slab();

/** Puts a CRC before the bytes. It covers `key` as well. */
export function encodeChecked(key: string, bytes: Bytes): Bytes {
  const value = checkedValues.cut(CRC_BYTES + bytes.length);
  writeUint32(value, 0, quickCrc32c(bytes, textHash(key)));
  value.set(bytes, CRC_BYTES);
  return value;
}

/** The bytes in a value of encodeChecked, as a view. Undefined if they are corrupt. */
export function decodeChecked(key: string, value: Bytes): Bytes | undefined {
  if (value.length < CRC_BYTES) return undefined;
  const bytes = value.subarray(CRC_BYTES);
  return readUint32(value, 0) === quickCrc32c(bytes, textHash(key)) ? bytes : undefined;
}

/** Describes the whole table. Every batch writes it. */
export interface Summary {
  readonly applied: AppliedPosition;
  readonly mark: StoreMark;
  /** The number of records, the sum of their keys' hashes modulo 2^32, and the bytes of their values. */
  readonly count: number;
  readonly hashSum: number;
  readonly bytes: number;
}

/** Nine 64-bit floating point numbers (exact for whole numbers of up to 53 bits), then the conf state. */
const SUMMARY_NUMBERS = 9;

export function encodeSummary(summary: Summary): Bytes {
  const { applied, mark, count, hashSum, bytes } = summary;
  const confState = applied.confState ?? EMPTY_BYTES;
  const encoded = new Uint8Array(8 * SUMMARY_NUMBERS + confState.length);
  const view = new DataView(encoded.buffer);
  const numbers = [
    BACKEND_FORMAT,
    applied.index,
    applied.term,
    mark.currentRevision,
    mark.compactRevision,
    mark.finishedCompactRevision,
    count,
    hashSum,
    bytes,
  ];
  for (const [at, number] of numbers.entries()) view.setFloat64(8 * at, number, true);
  encoded.set(confState, 8 * SUMMARY_NUMBERS);
  return encodeChecked(SUMMARY_KEY, encoded);
}

/** The summary, or the number of another format. Undefined if it is corrupt. */
export function decodeSummary(value: Bytes): Summary | { readonly otherFormat: number } | undefined {
  const bytes = decodeChecked(SUMMARY_KEY, value);
  if (bytes === undefined || bytes.length < 8) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const format = view.getFloat64(0, true);
  if (format !== BACKEND_FORMAT) return { otherFormat: format };
  if (bytes.length < 8 * SUMMARY_NUMBERS) return undefined;
  const number = (at: number): number => view.getFloat64(8 * at, true);
  // A copy, and not a Buffer: slice() of a Buffer would be neither.
  const confState = new Uint8Array(bytes.subarray(8 * SUMMARY_NUMBERS));
  return {
    applied: { index: number(1), term: number(2), ...(confState.length > 0 ? { confState } : {}) },
    mark: { currentRevision: number(3), compactRevision: number(4), finishedCompactRevision: number(5) },
    count: number(6),
    hashSum: number(7),
    bytes: number(8),
  };
}

function textHash(text: string): number {
  let hash = text.length;
  for (let i = 0; i < text.length; i++) hash = mix(hash ^ text.charCodeAt(i));
  return hash >>> 0;
}

function writeUint32(to: Bytes, at: number, value: number): void {
  to[at] = value;
  to[at + 1] = value >>> 8;
  to[at + 2] = value >>> 16;
  to[at + 3] = value >>> 24;
}

function readUint32(from: Bytes, at: number): number {
  const word =
    (from[at] as number) |
    ((from[at + 1] as number) << 8) |
    ((from[at + 2] as number) << 16) |
    ((from[at + 3] as number) << 24);
  return word >>> 0;
}
