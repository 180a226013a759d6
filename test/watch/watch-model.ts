/**
 * What every watcher must have received, kept beside a WatchableStore that is driven at random. The model knows the
 * whole history and checks each response against the guarantees of the API: ordered, unique, reliable, atomic,
 * bookmarkable (etcd's "KV API guarantees").
 */

import { expect } from 'vitest';
import { assert, inRange, type KeyRange } from '../../src/base/index.ts';
import type { Event, History } from '../../src/mvcc/index.ts';
import {
  ALL_WATCHERS,
  WatchableStore,
  type WatcherOptions,
  type WatchLimits,
  type WatchStream,
} from '../../src/watch/index.ts';
import { type TakenResponse, takeResponse } from '../support/take-response.ts';
import type { Change } from './fake-history.ts';
import { FiniteClock } from './finite-clock.ts';

/** A history that can be written to: the fake one, or a real store. */
export interface World {
  readonly history: History;
  /** One revision, or none if nothing changes. */
  apply(changes: readonly Change[]): readonly Event[];
  compact(revision: number): void;
}

/** Time goes by in such steps, and an event-loop iteration takes as long. */
const STEP_MS = 5;

interface Received {
  readonly range: KeyRange;
  readonly startRev: number;
  readonly options: WatcherOptions;
  /** Its position in the model's list of events, and the revision of the last event that it received. */
  cursor: number;
  last: number;
  progressRev: number;
  compacted: boolean;
}

class Reader {
  readonly stream: WatchStream;
  readonly received = new Map<number, Received>();
  reading = true;
  closed = false;
  /** The revision that a progress notification for all must reach because it was requested at it; 0 for none. */
  awaited = 0;

  constructor(stream: WatchStream) {
    this.stream = stream;
  }
}

export class WatchModel {
  readonly clock = new FiniteClock(STEP_MS);
  readonly #world: World;
  readonly #store: WatchableStore;
  readonly #events: Event[] = [];
  readonly #readers: Reader[] = [];

  constructor(world: World, streams: number, limits?: WatchLimits) {
    this.#world = world;
    this.#store = new WatchableStore(world.history, this.clock, { limits });
    for (let i = 0; i < streams; i++) this.#open();
    this.#store.start();
  }

  get rev(): number {
    return this.#world.history.currentRevision;
  }

  get compactRev(): number {
    return this.#world.history.compactRevision;
  }

  apply(changes: readonly Change[]): void {
    const events = this.#world.apply(changes);
    if (events.length === 0) return;
    this.#events.push(...events);
    this.#store.notify(this.rev, events);
    this.#read();
  }

  /** Revisions in a row, as in a slice of the applier. It ends early if a notification takes several steps. */
  applyInRow(revisions: readonly (readonly Change[])[]): void {
    for (const changes of revisions) {
      const events = this.#world.apply(changes);
      if (events.length === 0) continue;
      this.#events.push(...events);
      if (!this.#store.notify(this.rev, events)) break;
    }
    this.#read();
  }

  /** Revisions come by snapshot; `compactTo` is where the snapshot's history begins, if further on than ours. */
  restore(changes: readonly (readonly Change[])[], compactTo: number): void {
    for (const each of changes) this.#events.push(...this.#world.apply(each));
    this.compact(compactTo);
    this.#store.restore();
    this.#read();
  }

  compact(revision: number): void {
    if (revision > this.compactRev && revision > 1 && revision <= this.rev) this.#world.compact(revision);
  }

  advance(ms: number): void {
    for (let i = 0; i < ms; i += STEP_MS) {
      this.clock.advance(STEP_MS);
      this.#read();
    }
  }

  watch(index: number, id: number, range: KeyRange, startRev: number, options: WatcherOptions): void {
    const reader = this.#reader(index);
    const result = reader.stream.watch({ id, range, startRev, options });
    if (!result.ok) {
      const inUse = reader.received.get(id)?.compacted === false || reader.stream.queued > 0;
      const empty = range.end !== undefined && range.key >= range.end;
      assert(empty || inUse, `rejected without reason: ${result.rejection}`);
      return;
    }
    const before = reader.received.get(result.id);
    assert(before === undefined || before.compacted, `id ${result.id} was given twice`);
    const start = startRev === 0 ? this.rev + 1 : startRev;
    reader.received.set(result.id, {
      range,
      startRev: start,
      options,
      cursor: 0,
      last: 0,
      progressRev: 0,
      compacted: false,
    });
    this.#read();
  }

  cancel(index: number, id: number): void {
    const reader = this.#reader(index);
    const live = reader.received.get(id);
    const found = reader.stream.cancel(id);
    // A compacted watcher can be cancelled until its client has received the cancellation.
    assert(found === (live !== undefined && !live.compacted), `cancel of ${id} found ${String(found)}`);
    reader.received.delete(id);
    this.#read();
  }

  progress(index: number, id: number | undefined): void {
    const reader = this.#reader(index);
    if (id === undefined) {
      reader.stream.requestProgressAll();
      reader.awaited = this.rev;
    } else reader.stream.requestProgress(id);
    this.#read();
  }

  setReading(index: number, reading: boolean): void {
    this.#reader(index).reading = reading;
    this.#read();
  }

  take(index: number, count: number): void {
    this.#drain(this.#reader(index), count);
  }

  /** Its client goes, another comes. */
  reopen(index: number): void {
    const reader = this.#reader(index);
    reader.stream.close();
    this.#readers.splice(this.#readers.indexOf(reader), 1);
    this.#open();
  }

  /** Everyone reads until there is nothing left to do; then everyone must have received everything. */
  finish(): void {
    for (const reader of this.#readers) reader.reading = true;
    this.#read();
    // The last revision may still be notified in steps.
    this.advance(200);
    for (let i = 0; i < 100 && this.#store.gauges.slowWatchers > 0; i++) this.advance(100);
    let live = 0;
    for (const reader of this.#readers) {
      for (const [id, received] of reader.received) {
        if (received.compacted) continue;
        live++;
        expect(position(this.#next(received, this.rev)), `watcher ${id}`).toBe('nothing');
      }
      if (!this.#hasFuture(reader)) expect(reader.awaited, 'a progress request without a response').toBe(0);
    }
    const { watchers, slowWatchers, pendingEvents, watchStreams } = this.#store.gauges;
    expect({ watchers, slowWatchers, pendingEvents, watchStreams }).toEqual({
      watchers: live,
      slowWatchers: 0,
      pendingEvents: 0,
      watchStreams: this.#readers.length,
    });
  }

  #open(): void {
    this.#readers.push(new Reader(this.#store.newWatchStream({ peer: '', user: '', readable() {} })));
  }

  #reader(index: number): Reader {
    const reader = this.#readers[index % this.#readers.length];
    assert(reader !== undefined, 'no readers');
    return reader;
  }

  #read(): void {
    for (const reader of this.#readers.slice()) if (reader.reading) this.#drain(reader, Number.MAX_SAFE_INTEGER);
  }

  #drain(reader: Reader, count: number): void {
    for (let i = 0; i < count; i++) {
      const response = takeResponse(reader.stream);
      if (response === undefined) return;
      if (response.isLost) {
        assert(response.list.firstRevision <= this.compactRev, 'a revision is lost that was not compacted');
        this.reopen(this.#readers.indexOf(reader));
        return;
      }
      if (response.watchers.length === 0) this.#look(reader, response, ALL_WATCHERS);
      for (const { id } of response.watchers) this.#look(reader, response, id);
    }
  }

  #look(reader: Reader, response: TakenResponse, watchId: number): void {
    if (watchId === ALL_WATCHERS) {
      for (const received of reader.received.values())
        if (!received.compacted) this.#progressRev(received, response.revision);
      if (response.revision >= reader.awaited) reader.awaited = 0;
      return;
    }
    const received = reader.received.get(watchId);
    assert(received !== undefined, `a response for watcher ${watchId}, which there is not`);
    assert(!received.compacted, `watcher ${watchId} gets a response after its end`);
    if (response.kind === 'progress') this.#progressRev(received, response.revision);
    else if (response.kind === 'compacted') this.#compacted(received, response);
    else this.#checkEvents(received, response);
  }

  #checkEvents(received: Received, response: TakenResponse): void {
    const [first] = response.events;
    assert(first !== undefined, 'a response without events');
    assert(first.event.main > received.last, 'a revision in two responses');
    for (const shared of response.events) {
      const { event } = shared;
      const expected = this.#next(received, this.rev);
      assert(
        expected !== undefined && position(expected) === position(event),
        `received ${position(event)} before ${position(expected)}`,
      );
      assert(event.main > received.progressRev, 'an event below a progress notification');
      assert(event.main <= response.revision, 'a header below its events');
      if (received.options.prevKv && shared.previous === undefined && !event.isCreate) {
        assert(event.main <= this.compactRev, `no previous value at ${event.main}`);
      }
      received.cursor++;
      received.last = event.main;
    }
  }

  #progressRev(received: Received, revision: number): void {
    assert(revision >= received.progressRev, 'a progress notification that goes back');
    assert(revision >= received.startRev - 1, 'a progress notification below the start');
    const missing = this.#next(received, revision);
    assert(
      missing === undefined,
      `a progress notification at ${revision}, though ${position(missing)} was not delivered`,
    );
    received.progressRev = revision;
  }

  #compacted(received: Received, response: TakenResponse): void {
    assert(response.compactRevision <= this.compactRev, 'compacted at a revision that is not');
    const last = Math.max(received.progressRev, received.startRev - 1, received.last);
    assert(
      last + 1 < response.compactRevision,
      `cancelled at ${last}, though it needs nothing below ${response.compactRevision}`,
    );
    received.compacted = true;
  }

  #hasFuture(reader: Reader): boolean {
    return [...reader.received.values()].some((received) => received.startRev > this.rev + 1);
  }

  /** The next event, up to revision `until`, that the watcher must receive. */
  #next(received: Received, until: number): Event | undefined {
    const { range, startRev, options } = received;
    for (; received.cursor < this.#events.length; received.cursor++) {
      const event = this.#events[received.cursor];
      if (event === undefined || event.main > until) return undefined;
      const isFiltered = event.type === 'put' ? options.noPut : options.noDelete;
      if (event.main >= startRev && inRange(range, event.key) && !isFiltered) return event;
    }
    return undefined;
  }
}

function position(event: Event | undefined): string {
  return event === undefined ? 'nothing' : `${event.main}.${event.sub} ${event.type} ${event.key}`;
}
