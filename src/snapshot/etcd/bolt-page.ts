/**
 * The pages of a bbolt file. etcd keeps its data in one, and an etcd snapshot is a copy of it.
 *
 *     page 0   meta    the root page and the number of pages in use; with a checksum
 *     page 1   meta    the same, one transaction older
 *     page 2…  leaf    rows: key and value        branch   first key and number of each page below
 *
 * A page whose content is too large continues in the pages behind it (overflow). Numbers are little-endian.
 */

import type { Bytes } from '../../base/index.ts';

/** The page size of etcd on most machines. It reads files with any other. */
export const PAGE_BYTES = 4096;
/** The smallest and the largest page size of bbolt. */
export const PAGE_BYTES_MIN = 1024;
export const PAGE_BYTES_MAX: number = 16 * 1024 * 1024;

export const PAGE_HEAD_BYTES = 16;
/** The header of a row in a leaf, and of a child in a branch. */
export const ELEMENT_BYTES = 16;
export const KEY_BYTES_MAX = 32768;

export const KIND_BRANCH = 1;
export const KIND_LEAF = 2;
const KIND_META = 4;

/**
 * Flags a row whose value is a bucket: the number of its root page, a sequence, and, if that number is 0, the root page
 * itself.
 */
export const IS_BUCKET = 1;
export const BUCKET_HEAD_BYTES = 16;

const MAGIC = 0xed0cdaed;
const VERSION = 2;
const NO_FREELIST = 0xffff_ffff_ffff_ffffn;
const META_BYTES = 64;
const CHECKED_BYTES = 56;

const TWO_32 = 0x1_0000_0000;

export interface PageHead {
  readonly number: number;
  readonly kind: number;
  readonly count: number;
  /** How many of the following pages belong to it. */
  readonly overflow: number;
}

export function writePageHead(view: DataView, at: number, { number, kind, count, overflow }: PageHead): void {
  writeUint64(view, at, number);
  view.setUint16(at + 8, kind, true);
  view.setUint16(at + 10, count, true);
  view.setUint32(at + 12, overflow, true);
}

export function readPageHead(view: DataView, at: number): PageHead {
  return {
    number: readUint64(view, at),
    kind: view.getUint16(at + 8, true),
    count: view.getUint16(at + 10, true),
    overflow: view.getUint32(at + 12, true),
  };
}

export interface Meta {
  readonly pageBytes: number;
  /** The root page of the tree of buckets. */
  readonly root: number;
  /** Pages from this number on are unused. */
  readonly highWater: number;
  readonly transaction: number;
}

/** Pages 0 and 1 of a file that was written by a single transaction. */
export function encodeMetaPages({ pageBytes, root, highWater }: Omit<Meta, 'transaction'>): Bytes {
  const bytes = new Uint8Array(2 * pageBytes);
  const view = new DataView(bytes.buffer);
  for (const number of [0, 1]) {
    const at = number * pageBytes;
    const meta = at + PAGE_HEAD_BYTES;
    writePageHead(view, at, { number, kind: KIND_META, count: 0, overflow: 0 });
    view.setUint32(meta, MAGIC, true);
    view.setUint32(meta + 4, VERSION, true);
    view.setUint32(meta + 8, pageBytes, true);
    writeUint64(view, meta + 16, root);
    view.setBigUint64(meta + 32, NO_FREELIST, true);
    writeUint64(view, meta + 40, highWater);
    writeUint64(view, meta + 48, 1 - number);
    view.setBigUint64(meta + CHECKED_BYTES, fnv1a(bytes.subarray(meta, meta + CHECKED_BYTES)), true);
  }
  return bytes;
}

/** The meta page at the start of `bytes`. Undefined if there is none, or if its checksum is wrong. */
export function decodeMeta(bytes: Bytes): Meta | undefined {
  if (bytes.length < PAGE_HEAD_BYTES + META_BYTES) return undefined;
  const meta = bytes.subarray(PAGE_HEAD_BYTES, PAGE_HEAD_BYTES + META_BYTES);
  const view = new DataView(meta.buffer, meta.byteOffset, meta.length);
  if (view.getUint32(0, true) !== MAGIC || view.getUint32(4, true) !== VERSION) return undefined;
  if (view.getBigUint64(CHECKED_BYTES, true) !== fnv1a(meta.subarray(0, CHECKED_BYTES))) return undefined;
  const pageBytes = view.getUint32(8, true);
  if (pageBytes < PAGE_BYTES_MIN || pageBytes > PAGE_BYTES_MAX) return undefined;
  return {
    pageBytes,
    root: readUint64(view, 16),
    highWater: readUint64(view, 40),
    transaction: readUint64(view, 48),
  };
}

/** Whether `bytes` begin like a meta page, whatever its checksum. */
export function looksLikeMeta(bytes: Bytes): boolean {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return bytes.length >= PAGE_HEAD_BYTES + 4 && view.getUint32(PAGE_HEAD_BYTES, true) === MAGIC;
}

/** 64-bit FNV-1a, the checksum of meta pages. */
function fnv1a(bytes: Bytes): bigint {
  let hash = 0xcbf2_9ce4_8422_2325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n);
  return hash;
}

/** A number of up to 53 bits. */
export function writeUint64(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % TWO_32, true);
  view.setUint32(at + 4, Math.floor(value / TWO_32), true);
}

/** A number above 2^53 is rounded. No page has such a number. */
export function readUint64(view: DataView, at: number): number {
  return view.getUint32(at + 4, true) * TWO_32 + view.getUint32(at, true);
}
