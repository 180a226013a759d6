/**
 * Which key is attached to which lease. There may be millions, so they are in two trees outside of V8's heap:
 *
 *     by key      a: 7     b: 8     c: 7            a put or a delete finds the lease that the key leaves
 *     by lease    7 a      7 c      8 b             the id's eight bytes, then the key: a lease's keys, in order
 */

import { KEY_INFINITY, type Key, type KeysInOrder, prefixEnd } from '../base/index.ts';
import { IS_ALIVE, PageKey, PageTree } from '../tree/index.ts';
import { ID_BYTES, ID_WORDS, idAt, keyOfId, pageKeyOf, setIdAt } from './id-bytes.ts';
import { KeysReading } from './keys-reading.ts';

const RUN_KEYS_MAX = 512;

export class LeasedKeys {
  readonly #byKey = new PageTree(ID_WORDS, () => IS_ALIVE);
  readonly #byLease = new PageTree(0, () => IS_ALIVE);
  readonly #entry = new PageKey();
  /** The readings in flight, of any lease. */
  readonly #readings = new Set<KeysReading>();

  /** The memory in use. */
  get bytes(): number {
    return this.#byKey.bytes + this.#byLease.bytes;
  }

  /** The part of `bytes` that is in V8's heap: the ends of long keys. */
  get heapBytes(): number {
    return this.#byKey.heapBytes + this.#byLease.heapBytes;
  }

  leaseOf(key: Key): bigint | undefined {
    const tree = this.#byKey;
    return tree.size > 0 && tree.find(key) ? idAt(tree.words, tree.at) : undefined;
  }

  /** Attaches the key to this lease, and to no other. */
  attach(key: Key, id: bigint): void {
    const isNew = this.#byKey.add(key);
    const { words, at } = this.#byKey;
    if (isNew) this.#byKey.changed(0, IS_ALIVE, 0);
    else if (idAt(words, at) === id) return;
    else this.#leave(key, idAt(words, at));
    setIdAt(words, at, id);
    this.#byLease.add(pageKeyOf(this.#entry, id, key));
    this.#byLease.changed(0, IS_ALIVE, 0);
    this.#notifyReadings(id, key, false);
  }

  /** Does nothing if the key has no lease. */
  detach(key: Key): void {
    const id = this.leaseOf(key);
    if (id === undefined) return;
    // leaseOf() has found the key in this tree.
    this.#byKey.removeFound();
    this.#leave(key, id);
  }

  /** A view of the keys of a lease, which changes with them. */
  keysOf(id: bigint): KeysInOrder {
    return new KeysOfLease(this, id);
  }

  count(id: bigint): number {
    const prefix = keyOfId(id);
    return this.#byLease.countAll(prefix, prefixEnd(prefix));
  }

  /** Up to `max` keys of a lease, from `from` on. */
  some(id: bigint, from: Key, max: number): Key[] {
    const keys: Key[] = [];
    if (from >= KEY_INFINITY) return keys;
    const prefix = keyOfId(id);
    this.#byLease.visit(prefix + from, prefixEnd(prefix), (cursor) => {
      cursor.readKey(this.#entry);
      return keys.push(this.#entry.toKey(ID_BYTES)) < max;
    });
    return keys;
  }

  /** As KeysInOrder.runs. */
  *runs(id: bigint): Generator<readonly Key[], void, undefined> {
    const first = this.some(id, '', RUN_KEYS_MAX);
    // Nearly every lease has few keys.
    if (first.length < RUN_KEYS_MAX) {
      yield first;
      return;
    }
    const reading = new KeysReading(id);
    this.#readings.add(reading);
    try {
      yield reading.take(first, RUN_KEYS_MAX);
      while (reading.from !== undefined) yield reading.take(this.some(id, reading.from, RUN_KEYS_MAX), RUN_KEYS_MAX);
    } finally {
      this.#readings.delete(reading);
    }
    yield* reading.detached(RUN_KEYS_MAX);
  }

  /** All keys with their leases, in order. Keys may come and go during the loop. */
  *entries(): Generator<readonly [key: Key, lease: bigint], void, undefined> {
    for (let from: Key | undefined = ''; from !== undefined; ) {
      const run: (readonly [Key, bigint])[] = [];
      const first: Key = from;
      from = undefined;
      this.#byKey.visit(first, KEY_INFINITY, ({ key, words, at }) => {
        if (run.length < RUN_KEYS_MAX) run.push([key, idAt(words, at)]);
        else from = key;
        return from === undefined;
      });
      yield* run;
    }
  }

  #leave(key: Key, id: bigint): void {
    if (this.#byLease.find(pageKeyOf(this.#entry, id, key))) this.#byLease.removeFound();
    this.#notifyReadings(id, key, true);
  }

  #notifyReadings(id: bigint, key: Key, wasAttached: boolean): void {
    if (this.#readings.size === 0) return;
    for (const reading of this.#readings) if (reading.id === id) reading.changed(key, wasAttached);
  }
}

class KeysOfLease implements KeysInOrder {
  readonly #keys: LeasedKeys;
  readonly #id: bigint;

  constructor(keys: LeasedKeys, id: bigint) {
    this.#keys = keys;
    this.#id = id;
  }

  get size(): number {
    return this.#keys.count(this.#id);
  }

  firstFrom(key: Key): Key | undefined {
    return this.#keys.some(this.#id, key, 1)[0];
  }

  all(): readonly Key[] {
    return this.#keys.some(this.#id, '', Number.POSITIVE_INFINITY);
  }

  runs(): Iterable<readonly Key[]> {
    return this.#keys.runs(this.#id);
  }
}
