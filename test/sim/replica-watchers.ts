/**
 * Clients that watch through a replica's Watch method, so that forwarded watchers, their move to the copy, and the
 * progress of split streams are all checked against the history.
 *
 * Each event must be the next one for the watcher's range. A progress notification must not cover an event that has not
 * arrived, and must not be below a revision that the watcher has reached: a client resumes from it.
 */

import { type Bytes, below, inRange, keyOf, type Prng, pick, present } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { ConnectionCall } from '../../src/replica/upstream/connection.ts';
import type { SimulatedClock } from '../support/simulated-clock.ts';
import type { History, HistoryEvent } from './history.ts';
import type { SimulatedReplica } from './replica.ts';
import type { Settings } from './settings.ts';
import type { Trace } from './trace.ts';
import { ensure } from './violation.ts';

interface Watcher {
  readonly number: number;
  readonly range: { readonly key: string; readonly end: string };
  /** The next revision that it may receive; 0 until a watcher from now on is created. */
  cursor: number;
}

interface Stream {
  readonly call: ConnectionCall;
  readonly creating: Watcher[];
  readonly byId: Map<number, Watcher>;
}

export interface ReplicaWatchersOptions {
  readonly settings: Settings;
  readonly prng: Prng;
  readonly clock: SimulatedClock;
  readonly history: History;
  readonly trace: Trace;
  readonly replicas: () => readonly SimulatedReplica[];
  readonly failed: (error: unknown) => void;
}

const WATCH = '/etcdserverpb.Watch/Watch';
const STREAMS_MAX = 2;
const WATCHERS_MAX = 10;
/** The time for a closed stream's watchers to end at the members. */
const CLOSING_MS = 500;

export class ReplicaWatchers {
  readonly #options: ReplicaWatchersOptions;
  readonly #streams = new Set<Stream>();
  /** Watchers without a stream. */
  readonly #idle: Watcher[] = [];
  #watchers = 0;
  #closedAt: number | undefined;
  /** Progress notifications that were checked. */
  progress = 0;

  constructor(options: ReplicaWatchersOptions) {
    this.#options = options;
  }

  /** Does one thing that a client might do. */
  act(): void {
    const { prng } = this.#options;
    const choice = below(prng, 100);
    if (this.#streams.size === 0 || (choice < 5 && this.#streams.size < STREAMS_MAX)) return this.#open();
    const stream = pick(prng, [...this.#streams]);
    if (choice < 40) return this.#watch(stream, this.#idle.shift() ?? this.#newWatcher());
    if (choice < 48 && stream.byId.size > 0) {
      return send(stream, { cancel_request: { watch_id: pick(prng, [...stream.byId.keys()]) } });
    }
    if (choice < 90) return send(stream, { progress_request: {} });
    return choice < 93 ? stream.call.pause() : stream.call.resume();
  }

  /** After the faults: resumes all watchers, and closes the streams once each has received everything. */
  finish(): void {
    if (this.#closedAt !== undefined) return;
    if (this.#streams.size === 0 && this.#idle.length > 0) this.#open();
    for (const stream of this.#streams) {
      stream.call.resume();
      for (const watcher of this.#idle.splice(0)) this.#watch(stream, watcher);
    }
    if (this.#waiting().length > 0) return;
    for (const { call } of this.#streams) call.cancel();
    this.#closedAt = this.#options.clock.now();
  }

  get isQuiet(): boolean {
    const { clock } = this.#options;
    return this.#watchers === 0 || (this.#closedAt !== undefined && clock.now() >= this.#closedAt + CLOSING_MS);
  }

  describeUnquiet(): string[] {
    return this.#waiting().map(({ number, cursor }) => `replica watcher ${number} waits at ${cursor}`);
  }

  #waiting(): Watcher[] {
    const streams = [...this.#streams];
    const behind = streams
      .flatMap(({ byId }) => [...byId.values()])
      .filter((one) => this.#due(one, Infinity).length > 0);
    return [...this.#idle, ...streams.flatMap(({ creating }) => creating), ...behind];
  }

  #open(): void {
    const { prng, replicas, failed, trace } = this.#options;
    if (replicas().length === 0) return;
    const call = pick(prng, replicas()).call(WATCH, {
      message: (bytes) => {
        try {
          this.#receive(stream, bytes);
        } catch (error) {
          failed(error);
        }
      },
      ended: ({ message }) => {
        trace.note(`a stream at a replica ends: ${message}`);
        this.#streams.delete(stream);
        this.#idle.push(...stream.creating, ...stream.byId.values());
      },
    });
    if (call === undefined) return;
    const stream: Stream = { call, creating: [], byId: new Map() };
    this.#streams.add(stream);
  }

  #newWatcher(): Watcher | undefined {
    const { prng, history, settings } = this.#options;
    if (this.#watchers >= WATCHERS_MAX) return undefined;
    const key = `k${below(prng, settings.keys)}`;
    const past = Math.max(1, history.revision - below(prng, 60));
    return {
      number: ++this.#watchers,
      range: { key, end: pick(prng, [`${key}\0`, `${key}~`, `${key}~`, 'l']) },
      cursor: pick(prng, [0, past, past, Math.max(1, history.compacted), history.revision + below(prng, 5)]),
    };
  }

  #watch(stream: Stream, watcher: Watcher | undefined): void {
    if (watcher === undefined) return;
    const { number, range, cursor } = watcher;
    this.#options.trace.note(`replica watcher ${number} watches ${range.key}..${range.end} from ${cursor}`);
    stream.creating.push(watcher);
    const [key, end] = [Buffer.from(range.key), Buffer.from(range.end)];
    send(stream, { create_request: { key, range_end: end, start_revision: cursor, prev_kv: true } });
  }

  #receive(stream: Stream, bytes: Bytes): void {
    const response = pb.WatchResponse.decode(bytes);
    const [id, revision] = [Number(response.watch_id), Number(response.header?.revision)];
    if (response.created) {
      const watcher = present(stream.creating.shift(), 'a create request');
      ensure(!response.canceled && !stream.byId.has(id), () => `replica watcher ${watcher.number} got id ${id}`);
      watcher.cursor ||= revision + 1;
      stream.byId.set(id, watcher);
    } else if (response.canceled) {
      this.#canceled(stream, id, Number(response.compact_revision));
    } else if (id === -1) {
      for (const watcher of stream.byId.values()) this.#progressed(watcher, revision);
    } else {
      const watcher = stream.byId.get(id);
      ensure(watcher !== undefined, () => `a replica sends to watcher ${id}, which the stream does not have`);
      if (response.events.length === 0) this.#progressed(watcher, revision);
      else this.#events(watcher, response.events);
    }
  }

  #canceled(stream: Stream, id: number, compactRevision: number): void {
    const watcher = stream.byId.get(id);
    if (watcher === undefined) return;
    stream.byId.delete(id);
    this.#idle.push(watcher);
    if (compactRevision === 0) return;
    ensure(
      compactRevision > watcher.cursor && compactRevision <= this.#options.history.compacted,
      () =>
        `replica watcher ${watcher.number} at ${watcher.cursor} is cancelled for a compaction at ${compactRevision}`,
    );
    watcher.cursor = compactRevision;
  }

  #progressed(watcher: Watcher, revision: number): void {
    const { number, cursor } = watcher;
    const [missing] = this.#due(watcher, revision);
    ensure(missing === undefined, () => `replica watcher ${number} has progress ${revision} without ${missing?.main}`);
    ensure(
      revision >= cursor - 1,
      () => `the progress of replica watcher ${number} goes back: ${cursor - 1}, ${revision}`,
    );
    watcher.cursor = revision + 1;
    this.progress++;
  }

  #events(watcher: Watcher, events: pb.WatchResponse['events']): void {
    const { history, trace } = this.#options;
    // The previous value may be missing if it was compacted.
    const text = (main: number, key: string, version: number, previous: number): string =>
      `${main} ${key} v${version} after ${main <= history.compacted ? '?' : previous}`;
    const found = events.map(({ kv, prev_kv: previous }) =>
      text(
        Number(kv?.mod_revision),
        keyOf(kv?.key ?? Buffer.of()),
        Number(kv?.version),
        Number(previous?.mod_revision ?? 0),
      ),
    );
    const last = Number(events.at(-1)?.kv?.mod_revision);
    const wanted = this.#due(watcher, last).map(({ main, key, kv, previous }) =>
      text(main, key, kv?.version ?? 0, kv?.create === main ? 0 : (previous?.mod ?? 0)),
    );
    trace.note(`replica watcher ${watcher.number} receives ${events.length} events up to ${last}`);
    ensure(
      found.join() === wanted.join(),
      () => `replica watcher ${watcher.number} at ${watcher.cursor} receives\n${found.join()}\nnot\n${wanted.join()}`,
    );
    watcher.cursor = last + 1;
  }

  /** The events that the watcher has yet to receive, up to a revision. */
  #due({ range, cursor }: Watcher, upTo: number): HistoryEvent[] {
    const { history } = this.#options;
    const due: HistoryEvent[] = [];
    for (let at = history.offsetOf(cursor); ; at++) {
      const event = history.eventAt(at);
      if (event === undefined || event.main > upTo) return due;
      if (event.main >= cursor && inRange(range, event.key)) due.push(event);
    }
  }
}

function send({ call }: Stream, request: pb.IWatchRequest): void {
  call.write(pb.WatchRequest.encode(request).finish());
}
