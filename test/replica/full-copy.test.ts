/** A full copy equals the upstream, however the upstream is written to and compacted meanwhile. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { inRange, KEY_INFINITY, keyOf, rangeOf, Status } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { decodeKeyValue } from '../../src/mvcc/index.ts';
import { findCompactRevision } from '../../src/replica/copy/compaction-tracker.ts';
import { CopiedKeys } from '../../src/replica/copy/copied-keys.ts';
import { type CopiedState, saveBase } from '../../src/replica/copy/copied-state.ts';
import { checkNewCopy } from '../../src/replica/copy/event-check.ts';
import { FullCopy } from '../../src/replica/copy/full-copy.ts';
import { PageCursor } from '../../src/replica/copy/page-cursor.ts';
import { RESPONSE_MS_MAX } from '../../src/replica/upstream/connection.ts';
import { EVERYTHING } from '../../src/replica/upstream/messages.ts';
import { UpstreamWatch } from '../../src/replica/upstream/upstream-watch.ts';
import { firstKeyOf } from '../../src/rpc/index.ts';
import type { CallListener } from '../../src/wire/index.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { SteppedClock } from '../support/stepped-clock.ts';
import { loadState, openBackend } from './memory-copy.ts';
import { reject, respond, scriptedUpstream } from './scripted-upstream.ts';

interface Kv {
  readonly key: Buffer;
  readonly mod_revision: number;
  readonly create_revision?: number;
  readonly version?: number;
  readonly value?: Uint8Array;
}

/** An upstream that keeps the state at every revision. */
class Model {
  readonly clock = new SteppedClock();
  readonly states: ReadonlyMap<string, Kv>[] = [new Map(), new Map()];
  compacted = 0;
  /** Runs before each page is read. Returns false if it has dealt with the request. */
  beforePage: (kvs: readonly Kv[], listener: CallListener) => boolean = () => true;
  #watcher: CallListener | undefined;
  readonly upstream = scriptedUpstream(this.clock, {
    range: (request, listener) => this.#range(request, listener),
    watch: (_, listener) => void (this.#watcher = listener),
  });

  get revision(): number {
    return this.states.length - 1;
  }

  /** One revision that deletes the keys in `deleted`, if they exist, and puts the others. */
  write(keys: readonly string[], deleted: readonly string[] = [], value = new Uint8Array(1)): void {
    const state = new Map(this.states.at(-1));
    const revision = this.revision + 1;
    const events = [...new Set(keys)].map((name): { type?: number; kv: Kv } => {
      const kv = { key: Buffer.from(name), mod_revision: revision };
      if (deleted.includes(name) && state.delete(name)) return { type: 1, kv };
      const { create_revision = revision, version = 0 } = state.get(name) ?? {};
      state.set(name, { ...kv, create_revision, version: version + 1, value });
      return { kv: state.get(name) ?? kv };
    });
    this.states.push(state);
    this.#watcher?.message(pb.WatchResponse.encode({ events }).finish());
  }

  /** Lets a millisecond pass in each event-loop iteration. */
  runClock(): Disposable {
    const tick = (): void => {
      this.clock.advance(1);
      next = setImmediate(tick);
    };
    let next = setImmediate(tick);
    return { [Symbol.dispose]: () => clearImmediate(next) };
  }

  at(revision: number): Kv[] {
    return [...(this.states[revision]?.values() ?? [])].sort((a, b) => a.key.compare(b.key));
  }

  async copy(prefixes: readonly string[] = []): Promise<CopiedState> {
    const { upstream, clock, revision } = this;
    const table = new MemoryTable();
    const backend = await openBackend(table);
    const watch = await UpstreamWatch.open(upstream, await upstream.link.connected(), revision + 1);
    const keys = new CopiedKeys(prefixes);
    const base = await new FullCopy({ upstream, clock, keys, backend, revision, watch }).run();
    saveBase(backend, { revision: base, copiesHistory: false });
    backend.commit(backend.applied);
    await backend.checkpoint();
    return await loadState(clock, table);
  }

  #range({ key, range_end, revision, limit, count_only }: pb.RangeRequest, listener: CallListener): void {
    const range = rangeOf(keyOf(key), keyOf(Buffer.from(range_end)));
    const read = (): Kv[] => this.at(Number(revision) || this.revision).filter((kv) => inRange(range, keyOf(kv.key)));
    if (!count_only && !this.beforePage(read().slice(0, Number(limit)), listener)) return;
    if (Number(revision) > 0 && Number(revision) < this.compacted) return reject(listener, 'compacted');
    const all = read();
    const page = { kvs: all.slice(0, Number(limit)), more: all.length > Number(limit), count: all.length };
    return respond(listener, pb.RangeResponse.encode({ header: { revision: this.revision }, ...page }).finish());
  }
}

function keysAt({ store }: CopiedState, revision: number): string[] {
  const { kvs } = store.range({ ...firstKeyOf(EVERYTHING), limit: 0, revision });
  return kvs.map(decodeKeyValue).map(({ key, modRevision, version }) => `${key} ${modRevision} ${version}`);
}

const KEYS = Array.from({ length: 200 }, (_, i) => `${'ab'[i % 2]}${i}`);

test('a copy is right from its base revision on, also if every page meets a compaction', async () => {
  const keys = fc.array(fc.constantFrom(...KEYS), { minLength: 1, maxLength: 40 });
  const step = fc.record({ keys, deletes: fc.boolean(), compacts: fc.boolean() });
  const property = fc.asyncProperty(fc.array(step, { minLength: 6 }), fc.boolean(), async (steps, hasPrefix) => {
    const model = new Model();
    for (const from of [0, 70, 140]) model.write(KEYS.slice(from, from + 70));
    model.beforePage = () => {
      const { keys: written = ['a0'], deletes = false, compacts = true } = steps.pop() ?? {};
      model.write(written, deletes ? written : []);
      if (compacts) model.compacted = model.revision;
      return true;
    };
    const state = await model.copy(hasPrefix ? ['a'] : []);
    expect(state.currentRevision).toBe(model.revision);
    await checkNewCopy(state.store, model.clock);
    const job = state.store.pendingCompaction();
    while (job?.step(1000) === false);
    for (let revision = state.base; revision <= model.revision; revision++) {
      const expected = model.at(revision).map((kv) => `${keyOf(kv.key)} ${kv.mod_revision} ${kv.version}`);
      expect(keysAt(state, revision)).toEqual(expected.filter((text) => !hasPrefix || text.startsWith('a')));
    }
  });
  await fc.assert(property, { seed: 5, numRuns: 40 });
});

/** Resolves to the number of copied keys. A page with more than `largeMax` large values fails. */
async function copiedWithLargeValues(failure: 'large' | 'slow', largeMax: number): Promise<number> {
  const large = new Uint8Array(1024 * 1024);
  const model = new Model();
  model.write(KEYS.slice(0, 100));
  model.write(
    Array.from({ length: 8 }, (_, i) => `c${i}`),
    [],
    large,
  );
  using _ = model.runClock();
  model.beforePage = (kvs, listener) => {
    if (kvs.filter(({ value }) => value === large).length <= largeMax) return true;
    if (failure === 'slow') model.clock.advance(RESPONSE_MS_MAX);
    else listener.ended({ code: Status.resourceExhausted, message: 'a response that is too large' });
    return false;
  };
  return (await model.copy()).store.keys;
}

test.each(['large', 'slow'] as const)('a page that is too %s is read again, smaller', async (failure) => {
  expect(await copiedWithLargeValues(failure, 3)).toBe(108);
});

test('the copy fails if a single key cannot be read', async () => {
  await expect(copiedWithLargeValues('large', 0)).rejects.toThrow('too large');
  await expect(copiedWithLargeValues('slow', 0)).rejects.toThrow(`${RESPONSE_MS_MAX} ms`);
});

test('the upstream rests four times as long as a page took it, not counting the network', async () => {
  const model = new Model();
  model.write(KEYS);
  const requestedAt: number[] = [];
  const responseMs = [30, 35, 1000];
  model.beforePage = () => {
    requestedAt.push(model.clock.now());
    model.clock.advance(responseMs.shift() ?? 30);
    return true;
  };
  using _ = model.runClock();
  await model.copy();
  const gaps = requestedAt.slice(1).map((at, i) => at - (requestedAt[i] ?? 0));
  // The clock runs on while a page is stored.
  expect(gaps.map((gap) => gap - (gap % 5))).toEqual([30, 35 + 20, 1000 + 100]);
});

const COUNT = 200_000;
const scattered = (i: number): string => (Math.imul(i, 0x9e3779b1) >>> 0).toString(16);

test.each<[string, (i: number) => string]>([
  ['numbered', (i) => `/k/${String(i).padStart(8, '0')}`],
  ['hashed', scattered],
  ['nested', (i) => ['/registry', 'x'.repeat(40), `ns-${i % 500}`, scattered(i)].join('/')],
  ['binary', (i) => String.fromCharCode(255, 255 - (i % 7), i & 255, (i >> 8) & 255, i >> 16)],
])('pages of %s keys cover each key once, and etcd counts few keys for them', (_, nameOf) => {
  const keys = Array.from({ length: COUNT }, (_, i) => nameOf(i)).sort();
  const indexOf = (key: string): number => {
    let [low, high] = [0, COUNT];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((keys[middle] ?? '') < key) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  const kv = { createRevision: 2, modRevision: 2, version: 1, value: new Uint8Array(1000), lease: 0n };
  let [read, counted, pages] = [0, 0, 0];
  for (const cursor = new PageCursor('\0', KEY_INFINITY); !cursor.isDone; pages++) {
    const [from, to] = [indexOf(cursor.range.key), indexOf(cursor.range.end)];
    expect(from).toBe(read);
    const kvs = keys.slice(from, Math.min(to, from + cursor.limit)).map((key) => ({ ...kv, key }));
    cursor.advance({ kvs, more: to - from > kvs.length, count: to - from });
    read += kvs.length;
    counted += to - from;
  }
  expect(read).toBe(COUNT);
  // With one open range it would count each key 800 times.
  expect(counted / COUNT).toBeLessThan(30);
  // With full pages there would be 1,600.
  expect(pages).toBeLessThan(2500);
});

test('the search finds every compact revision', async () => {
  const model = new Model();
  for (let i = 0; i < 20; i++) model.write(['k']);
  for (model.compacted = 1; model.compacted <= model.revision; model.compacted++) {
    expect(await findCompactRevision(model.upstream, 1)).toBe(model.compacted);
  }
});
