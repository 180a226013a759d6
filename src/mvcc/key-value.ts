/**
 * mvccpb.KeyValue, encoded once.
 *
 * A key-value is encoded when it is written. The same bytes are stored, returned by ranges and sent in events. Only a
 * sort, a filter or a comparison decodes the few fields that it needs.
 */

import { assert, type Bytes, EMPTY_BYTES, type Key, keyOf, Slab } from '../base/index.ts';
import { PageKey } from '../tree/index.ts';
import type { KeyRevision } from './revision-numbers.ts';

export interface KeyValue {
  readonly key: Key;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly value: Bytes;
  /** 0n for none. */
  readonly lease: bigint;
}

/**
 * An empty record is a put of no key, which nothing can read. `etcdutl snapshot restore --bump-revision` writes one at
 * the revision to which it raises the store. Such a record is kept in a store that is taken over, because HashKV counts
 * it.
 */
export function isRevisionMark(record: Bytes): boolean {
  return record.length === 0;
}

// Field numbers of mvccpb.KeyValue, shifted by the wire type: proto/kv.proto.
const KEY = (1 << 3) | 2;
const CREATE_REVISION = 2 << 3;
const MOD_REVISION = 3 << 3;
const VERSION = 4 << 3;
const VALUE = (5 << 3) | 2;
const LEASE = 6 << 3;

/** Up to here numbers are shifted. Division takes several times as long. */
const SHIFTED_MAX = 0x7fff_ffff;

function varintSize(value: number): number {
  if (value > SHIFTED_MAX) return 1 + varintSize(Math.floor(value / 0x80));
  return 1 + Math.floor((31 - Math.clz32(value | 1)) / 7);
}

function bigVarintSize(value: bigint): number {
  let size = 1;
  for (let rest = BigInt.asUintN(64, value); rest >= 0x80n; rest >>= 7n) size++;
  return size;
}

function writeVarint(to: Bytes, at: number, value: number): number {
  let rest = value;
  let position = at;
  for (; rest > SHIFTED_MAX; rest = Math.floor(rest / 0x80)) to[position++] = (rest % 0x80) | 0x80;
  for (; rest >= 0x80; rest >>= 7) to[position++] = (rest & 0x7f) | 0x80;
  to[position++] = rest;
  return position;
}

function writeBigVarint(to: Bytes, at: number, value: bigint): number {
  let rest = BigInt.asUintN(64, value);
  let position = at;
  while (rest >= 0x80n) {
    to[position++] = Number(rest & 0x7fn) | 0x80;
    rest >>= 7n;
  }
  to[position++] = Number(rest);
  return position;
}

/** The bytes of a field with a number. 0 is left out. */
const numberSize = (value: number): number => (value > 0 ? 1 + varintSize(value) : 0);

function writeNumber(to: Bytes, at: number, tag: number, value: number): number {
  if (value <= 0) return at;
  to[at] = tag;
  return writeVarint(to, at + 1, value);
}

const slab = new Slab();

/** Encodes a KeyValue: fields in order, zeros and empty ones left out, as every proto3 encoder does. */
export function encodeKeyValue(kv: KeyValue): Bytes {
  const { key, createRevision, modRevision, version, value, lease } = kv;
  let size = 0;
  if (key.length > 0) size += 1 + varintSize(key.length) + key.length;
  size += numberSize(createRevision) + numberSize(modRevision) + numberSize(version);
  if (value.length > 0) size += 1 + varintSize(value.length) + value.length;
  if (lease !== 0n) size += 1 + bigVarintSize(lease);

  const bytes = slab.cut(size);
  let at = 0;
  if (key.length > 0) {
    bytes[at++] = KEY;
    at = writeVarint(bytes, at, key.length);
    for (let i = 0; i < key.length; i++) bytes[at++] = key.charCodeAt(i);
  }
  at = writeNumber(bytes, at, CREATE_REVISION, createRevision);
  at = writeNumber(bytes, at, MOD_REVISION, modRevision);
  at = writeNumber(bytes, at, VERSION, version);
  if (value.length > 0) {
    bytes[at++] = VALUE;
    at = writeVarint(bytes, at, value.length);
    bytes.set(value, at);
    at += value.length;
  }
  if (lease !== 0n) {
    bytes[at++] = LEASE;
    at = writeBigVarint(bytes, at, lease);
  }
  return bytes;
}

/** Encodes a KeyValue without value and lease, as encodeKeyValue would. It makes no string of the key. */
export function encodeKeyOnly(key: PageKey, { createRevision, main, version }: KeyRevision): Bytes {
  const keyBytes = key.length + key.tail.length;
  const numbersBytes = numberSize(createRevision) + numberSize(main) + numberSize(version);
  const bytes = slab.cut(numberSize(keyBytes) + keyBytes + numbersBytes);
  let at = writeNumber(bytes, 0, KEY, keyBytes);
  for (let i = 0; i < key.length; i++) bytes[at++] = key.bytes[i] as number;
  if (keyBytes > key.length) bytes.set(key.tail, at);
  at = writeNumber(bytes, at + key.tail.length, CREATE_REVISION, createRevision);
  at = writeNumber(bytes, at, MOD_REVISION, main);
  writeNumber(bytes, at, VERSION, version);
  return bytes;
}

/**
 * The fields of an encoded KeyValue. `value` is a view of `bytes`. Only for bytes that this project encoded: others
 * break an invariant.
 */
export function decodeKeyValue(bytes: Bytes): KeyValue {
  let key = '';
  let createRevision = 0;
  let modRevision = 0;
  let version = 0;
  let value: Bytes = EMPTY_BYTES;
  let lease = 0n;
  let at = 0;

  const varint = (): number => {
    let result = 0;
    let scale = 1;
    for (;;) {
      assert(at < bytes.length, 'a KeyValue ends within a number');
      const byte = bytes[at++] as number;
      result += (byte & 0x7f) * scale;
      if (byte < 0x80) return result;
      scale *= 0x80;
    }
  };
  const bigVarint = (): bigint => {
    let result = 0n;
    for (let shift = 0n; ; shift += 7n) {
      assert(at < bytes.length, 'a KeyValue ends within a number');
      const byte = bytes[at++] as number;
      result |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asIntN(64, result);
    }
  };
  const view = (): Bytes => {
    const length = varint();
    assert(at + length <= bytes.length, 'a KeyValue ends within a field');
    at += length;
    return bytes.subarray(at - length, at);
  };

  while (at < bytes.length) {
    const tag = bytes[at++] as number;
    if (tag === KEY) key = keyOf(view());
    else if (tag === CREATE_REVISION) createRevision = varint();
    else if (tag === MOD_REVISION) modRevision = varint();
    else if (tag === VERSION) version = varint();
    else if (tag === VALUE) value = view();
    else if (tag === LEASE) lease = bigVarint();
    else assert(false, `a KeyValue with an unknown field tag ${tag}`);
  }
  return { key, createRevision, modRevision, version, value, lease };
}

/** What the index needs of a KeyValue. A start reads millions, and makes no object for any. */
export class IndexedFields {
  readonly key: PageKey = new PageKey();
  createRevision = 0;
  modRevision = 0;
  version = 0;
  valueBytes = 0;
  lease = 0n;
  #bytes: Bytes = EMPTY_BYTES;
  #at = 0;
  #end = 0;

  /** Reads the KeyValue that is in `bytes`, between `from` and `to`. Only for bytes that this project encoded. */
  read(bytes: Bytes, from: number, to: number): void {
    this.key.cut(0);
    this.createRevision = 0;
    this.modRevision = 0;
    this.version = 0;
    this.valueBytes = 0;
    this.lease = 0n;
    this.#bytes = bytes;
    this.#at = from;
    this.#end = to;
    while (this.#at < to) this.#readField();
    assert(this.#at === to, 'a KeyValue ends within a field');
  }

  #readField(): void {
    const tag = this.#bytes[this.#at++] as number;
    const begin = this.#at;
    const number = this.#varint();
    switch (tag) {
      case KEY:
        assert(this.#at + number <= this.#end, 'a KeyValue ends within its key');
        this.key.setBytes(this.#bytes, this.#at, this.#at + number);
        this.#at += number;
        break;
      case CREATE_REVISION:
        this.createRevision = number;
        break;
      case MOD_REVISION:
        this.modRevision = number;
        break;
      case VERSION:
        this.version = number;
        break;
      case VALUE:
        this.valueBytes = number;
        this.#at += number;
        break;
      case LEASE:
        this.lease = decodeKeyValue(this.#bytes.subarray(begin - 1, this.#at)).lease;
        break;
      default:
        assert(false, `a KeyValue with an unknown field tag ${tag}`);
    }
  }

  #varint(): number {
    let byte = this.#bytes[this.#at++] as number;
    let number = byte & 0x7f;
    for (let scale = 0x80; byte >= 0x80; scale *= 0x80) {
      assert(this.#at < this.#end, 'a KeyValue ends within a number');
      byte = this.#bytes[this.#at++] as number;
      number += (byte & 0x7f) * scale;
    }
    return number;
  }
}

/** The value alone, for millions of records. */
export function valueOf(bytes: Bytes): Bytes {
  let at = 0;
  while (at < bytes.length) {
    const tag = bytes[at++] as number;
    let byte = bytes[at++] as number;
    let number = byte & 0x7f;
    for (let scale = 0x80; byte >= 0x80 && at < bytes.length; scale *= 0x80) {
      byte = bytes[at++] as number;
      number += (byte & 0x7f) * scale;
    }
    if (tag === VALUE) return bytes.subarray(at, at + number);
    if (tag === KEY) at += number;
  }
  return EMPTY_BYTES;
}
