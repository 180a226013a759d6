/**
 * Which key is attached to which lease. There may be millions, so they are in two trees outside of V8's heap:
 *
 *     by key      a: 7     b: 8     c: 7            a put or a delete finds the lease that the key leaves
 *     by lease    7 a      7 c      8 b             the id's eight bytes, then the key: a lease's keys, in order
 */

import { KEY_INFINITY, type Key, type KeysInOrder, prefixEnd } from '../base/index.ts';
import { IS_ALIVE, PageKey, PageTree } from '../tree/index.ts';
import { ID_BYTES, ID_WORDS, idAt, keyOfId, pageKeyOf, setIdAt } from './rows.ts';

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

/**
 * Reads the keys that a lease had at one moment, run by run, while keys come and go. It notes the first change of each
 * key that it has not reached yet, and undoes it in what it returns:
 *
 *     at the start    a b c d        a and b are read; then c leaves and e comes
 *     found next      d e            e is left out, and c is given at the end
 */
class KeysReading {
  readonly id: bigint;
  /** The keys before it have been read. Undefined when all have. */
  from: Key | undefined = '';
  /**
   * For each key that changed before it was read: 1 if it was attached at the start, else 0. A range delete may change
   * all of them, so they are outside of V8's heap. Undefined while none has changed.
   */
  #changes: PageTree | undefined;

  constructor(id: bigint) {
    this.id = id;
  }

  /** The key has joined the lease or left it. */
  changed(key: Key, wasAttached: boolean): void {
    if (this.from === undefined || key < this.from) return;
    const changes = (this.#changes ??= new PageTree(1, () => IS_ALIVE));
    if (!changes.add(key)) return;
    changes.words[changes.at] = Number(wasAttached);
    changes.changed(0, IS_ALIVE, 0);
  }

  /** Takes the lease's present keys from `from` on: `max`, or fewer at the end. Returns those that have not changed. */
  take(found: readonly Key[], max: number): readonly Key[] {
    this.from = found.length < max ? undefined : `${found.at(-1)}\0`;
    const changes = this.#changes;
    return changes === undefined ? found : found.filter((key) => !changes.find(key));
  }

  /** The keys that left the lease before they were read, in runs of up to `max`. */
  *detached(max: number): Generator<readonly Key[], void, undefined> {
    for (let from: Key | undefined = ''; from !== undefined && this.#changes !== undefined; ) {
      const run: Key[] = [];
      let left = max;
      const first: Key = from;
      from = undefined;
      this.#changes.visit(first, KEY_INFINITY, ({ key, words, at }) => {
        if (left-- === 0) from = key;
        else if (words[at] === 1) run.push(key);
        return from === undefined;
      });
      yield run;
    }
  }
}
