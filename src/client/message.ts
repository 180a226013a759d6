/**
 * Keys, values and events as the client returns them. Revisions are numbers, ids are bigints. The bytes are views of
 * the message that they came with, and keep it in memory: copy those that are kept for long.
 */

import { assert, type Bytes, EMPTY_BYTES } from '../base/index.ts';
import { mvccpb } from '../gen/etcd.js';
import type { Keyspace } from './kv/keyspace.ts';
import { printAs, shown } from './printing.ts';

/** A key and its value. `console.log` and `JSON.stringify` show them as text if they are text. */
export interface KeyValue {
  readonly key: Bytes;
  readonly value: Bytes;
  /** The revision at which the key was created. */
  readonly createRevision: number;
  /** The revision of the last change. */
  readonly modRevision: number;
  /** The number of writes since the key was created: 1 for a new key. */
  readonly version: number;
  /** The id of the key's lease; 0n if it has none. */
  readonly lease: bigint;
}

/** A change that a watch reports. */
export interface WatchEvent {
  readonly type: 'put' | 'delete';
  /** The key after the change. After a delete only `key` and `modRevision` are set. */
  readonly kv: KeyValue;
  /** The key before the change, if the watch has `prevKv`. */
  readonly previous: KeyValue | undefined;
}

class StoredKeyValue implements KeyValue {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;

  constructor(space: Keyspace, kv: mvccpb.KeyValue.$Properties) {
    this.key = space.seen(kv.key ?? EMPTY_BYTES);
    this.value = kv.value ?? EMPTY_BYTES;
    this.createRevision = numberOf(kv.create_revision);
    this.modRevision = numberOf(kv.mod_revision);
    this.version = numberOf(kv.version);
    this.lease = bigintOf(kv.lease);
  }

  toJSON(): unknown {
    return { ...legible(this), lease: String(this.lease) };
  }

  static {
    printAs('KeyValue', StoredKeyValue.prototype, legible);
  }
}

function legible({ key, value, createRevision, modRevision, version, lease }: KeyValue): object {
  return { key: shown(key), value: shown(value), createRevision, modRevision, version, lease };
}

/** @internal */
export function keyValueOf(space: Keyspace, kv: mvccpb.KeyValue.$Properties): KeyValue {
  return new StoredKeyValue(space, kv);
}

/**
 * As keyValueOf, for what may be absent.
 * @internal
 */
export function maybeKeyValueOf(
  space: Keyspace,
  kv: mvccpb.KeyValue.$Properties | null | undefined,
): KeyValue | undefined {
  return kv === null || kv === undefined ? undefined : keyValueOf(space, kv);
}

/** @internal */
export function watchEventOf(space: Keyspace, event: mvccpb.Event.$Properties): WatchEvent {
  return {
    type: event.type === mvccpb.Event.EventType.DELETE ? 'delete' : 'put',
    kv: keyValueOf(space, event.kv ?? {}),
    previous: maybeKeyValueOf(space, event.prev_kv),
  };
}

/** The parts of a Long (npm: long) that are needed. */
export interface LongLike {
  readonly low: number;
  readonly high: number;
  readonly unsigned: boolean;
}

/** A 64-bit integer as protobufjs decodes it: a Long, or the number 0 where the field is absent. */
export type Int64 = LongLike | number | null | undefined;

const TWO_POW_32 = 0x1_0000_0000;

/** The number, which must be one that a double holds exactly. */
export function numberOf(value: Int64): number {
  if (value === null || value === undefined) return 0;
  const number =
    typeof value === 'number'
      ? value
      : (value.unsigned ? value.high >>> 0 : value.high) * TWO_POW_32 + (value.low >>> 0);
  assert(Number.isSafeInteger(number), () => `an integer beyond 2^53: ${number}`);
  return number;
}

/** The integer, exact in all its 64 bits. */
export function bigintOf(value: Int64): bigint {
  if (value === null || value === undefined) return 0n;
  if (typeof value === 'number') return BigInt(value);
  const bits = (BigInt(value.high >>> 0) << 32n) | BigInt(value.low >>> 0);
  return value.unsigned ? bits : BigInt.asIntN(64, bits);
}
