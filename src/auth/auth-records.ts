/**
 * Users and roles on disk, in the machine's small state. Each kind is spread over a few dozen shards, so that a change
 * writes one shard and not all of them. The name decides the shard, so it is the same on every member.
 *
 *     auth            { enabled, revision }
 *     auth-users-17   [ { name, passwordHash, noPassword, roles } ]
 *     auth-roles-4    [ { name, permissions } ]
 */

import { type Bytes, decodeJson, encodeJson, type Steps } from '../base/index.ts';
import type { Permission } from './permission.ts';

export interface User {
  readonly name: string;
  /** '' for a user without a password; no password is right then. */
  readonly passwordHash: string;
  readonly noPassword: boolean;
  /** Sorted, without duplicates. */
  readonly roles: readonly string[];
}

export interface Role {
  readonly name: string;
  /** Sorted, without duplicates. */
  readonly permissions: readonly Permission[];
}

export interface AuthMark {
  readonly enabled: boolean;
  readonly revision: number;
}

/** Small named values beside the store. storage/ implements it. */
export interface AuthBackend {
  getState(name: string): Bytes | undefined;
  putState(name: string, value: Bytes): void;
}

const MARK = 'auth';
const SHARDS = 64;

/** The records of one kind by name, in memory. Each change is written. */
export class AuthRecords<T extends { readonly name: string }> {
  readonly #backend: AuthBackend;
  readonly #prefix: string;
  readonly #shards: Map<string, T>[];
  /** Sorted. */
  readonly #names: string[];

  constructor(backend: AuthBackend, kind: 'users' | 'roles') {
    this.#backend = backend;
    this.#prefix = `auth-${kind}-`;
    this.#shards = Array.from({ length: SHARDS }, (_, shard) => {
      const bytes = backend.getState(`${this.#prefix}${shard}`);
      const records = bytes === undefined ? [] : (decodeJson(bytes) as readonly T[]);
      return new Map(records.map((record) => [record.name, record]));
    });
    this.#names = Array.from(this.values(), ({ name }) => name).sort();
  }

  get(name: string): T | undefined {
    return this.#shards[shardOf(name)]?.get(name);
  }

  get size(): number {
    return this.#names.length;
  }

  put(record: T): void {
    if (this.get(record.name) === undefined) this.#names.splice(this.#positionOf(record.name), 0, record.name);
    this.#change(record.name, (records) => records.set(record.name, record));
  }

  /**
   * Puts what `change` makes of each record, which may be the record itself. Each step writes a shard. Until the last
   * one, the records are read as they were.
   */
  *changeAll(change: (record: T) => T): Steps<void> {
    const changed = new Map<number, Map<string, T>>();
    for (const [shard, records] of this.#shards.entries()) {
      const after = new Map<string, T>();
      let isChanged = false;
      for (const [name, record] of records) {
        const next = change(record);
        isChanged ||= next !== record;
        after.set(name, next);
      }
      if (isChanged) {
        this.#write(shard, after);
        changed.set(shard, after);
      }
      yield;
    }
    for (const [shard, records] of changed) this.#shards[shard] = records;
  }

  delete(name: string): void {
    if (this.get(name) !== undefined) this.#names.splice(this.#positionOf(name), 1);
    this.#change(name, (records) => records.delete(name));
  }

  *values(): Iterable<T> {
    for (const shard of this.#shards) yield* shard.values();
  }

  /** Sorted; does not change later. */
  names(): readonly string[] {
    return this.#names.slice();
  }

  #positionOf(name: string): number {
    return lowerBound(this.#names, (other) => (other < name ? -1 : 1));
  }

  #change(name: string, change: (records: Map<string, T>) => void): void {
    const shard = shardOf(name);
    const records = this.#shards[shard] ?? new Map<string, T>();
    change(records);
    this.#write(shard, records);
  }

  #write(shard: number, records: ReadonlyMap<string, T>): void {
    this.#backend.putState(`${this.#prefix}${shard}`, encodeJson([...records.values()]));
  }
}

function shardOf(name: string): number {
  let hash = 0;
  for (let i = 0; i < name.length; i++) hash = (Math.imul(hash, 31) + name.charCodeAt(i)) >>> 0;
  return hash % SHARDS;
}

export function readMark(backend: AuthBackend): AuthMark {
  const bytes = backend.getState(MARK);
  // As in etcd, an untouched auth store is at revision 1, so that 0 stands for a caller without a user.
  return bytes === undefined ? { enabled: false, revision: 1 } : (decodeJson(bytes) as AuthMark);
}

export function writeMark(backend: AuthBackend, mark: AuthMark): void {
  backend.putState(MARK, encodeJson(mark));
}

/** Binary search: the index of the first item for which `compare` is not negative. */
export function lowerBound<T>(sorted: readonly T[], compare: (item: T) => number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compare(sorted[middle] as T) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
