/** A History in memory for tests: all revisions in a list. Reading compacted history is an error. */

import { assert, type Bytes, bytesOf, keyOf, present } from '../../src/base/index.ts';
import { decodeKeyValue, type Event, encodeKeyValue, type History, type PinnedRevision } from '../../src/mvcc/index.ts';

/** 'put a 1' or 'del a' */
export type Change =
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  | { readonly type: 'delete'; readonly key: string };

interface LiveKey {
  readonly createRevision: number;
  readonly version: number;
  readonly kv: Bytes;
}

export class FakeHistory implements History {
  currentRevision = 1;
  compactRevision = -1;
  /** Revisions read, for tests that bound it. */
  reads = 0;
  pins = 0;
  readonly #revisions = new Map<number, readonly Event[]>();
  readonly #live = new Map<string, LiveKey>();
  readonly #previous = new Map<Event, Bytes>();

  /** Applies the changes as one revision and returns its events. A delete of a key that is not there is left out. */
  apply(changes: readonly Change[]): readonly Event[] {
    const main = this.currentRevision + 1;
    const events: Event[] = [];
    for (const change of changes) {
      const kv = this.#live.get(change.key);
      if (change.type === 'delete' && kv === undefined) continue;
      const event = this.#change(change, kv, main, events.length);
      if (kv !== undefined) this.#previous.set(event, kv.kv);
      events.push(event);
    }
    if (events.length === 0) return events;
    this.currentRevision = main;
    this.#revisions.set(main, events);
    return events;
  }

  compact(revision: number): void {
    assert(revision <= this.currentRevision && revision > this.compactRevision, `cannot compact at ${revision}`);
    for (let main = this.compactRevision; main < revision; main++) this.#revisions.delete(main);
    this.compactRevision = revision;
  }

  eventsOf(main: number, from = 0, to = Number.POSITIVE_INFINITY): readonly Event[] {
    assert(main >= this.compactRevision && main <= this.currentRevision, `revision ${main} cannot be read`);
    this.reads++;
    if (main === 1) return [];
    const events = present(this.#revisions.get(main), `revision ${main}`);
    return from === 0 && to >= events.length ? events : events.slice(from, to);
  }

  operationsOf(main: number): number {
    return this.#revisions.get(main)?.length ?? 1;
  }

  previousOf(event: Event): Bytes | undefined {
    // A value that was replaced at or before the compact revision is gone.
    return event.main <= this.compactRevision ? undefined : this.#previous.get(event);
  }

  pin(main: number): PinnedRevision {
    const events = this.eventsOf(main);
    const hasPrevious = main > this.compactRevision;
    let isPinned = true;
    this.pins++;
    return {
      eventsOf(from, to) {
        assert(isPinned, 'a read after the release');
        return events.slice(from, to);
      },
      previousOf: (event) => (hasPrevious ? this.pinnedPreviousOf(event) : undefined),
      release: () => {
        if (isPinned) this.pins--;
        isPinned = false;
      },
    };
  }

  pinnedPreviousOf(event: Event): Bytes | undefined {
    return this.#previous.get(event);
  }

  #change(change: Change, previous: LiveKey | undefined, main: number, sub: number): Event {
    const { type, key } = change;
    if (change.type === 'delete') {
      this.#live.delete(key);
      const kv = keyValue(key, 0, main, 0, '');
      return { type, key, main, sub, kv, isCreate: false };
    }
    const createRevision = previous?.createRevision ?? main;
    const version = (previous?.version ?? 0) + 1;
    const kv = keyValue(key, createRevision, main, version, change.value);
    this.#live.set(key, { createRevision, version, kv });
    return { type, key, main, sub, kv, isCreate: previous === undefined };
  }
}

function keyValue(key: string, createRevision: number, modRevision: number, version: number, value: string): Bytes {
  return encodeKeyValue({ key, createRevision, modRevision, version, value: bytesOf(value), lease: 0n });
}

/** A longer value is shown by its length. */
const VALUE_SHOWN_MAX = 9;

/** 'value@modRevision' */
export function describePair(kv: Bytes): string {
  const { value, modRevision } = decodeKeyValue(kv);
  const shown = value.length > VALUE_SHOWN_MAX ? `${keyOf(value.subarray(0, 1))}*${value.length}` : keyOf(value);
  return `${shown}@${modRevision}`;
}
