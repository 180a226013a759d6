import { describe, expect, test } from 'vitest';
import { bytesOf } from '../../src/base/index.ts';
import { encodeMessage } from '../../src/codec/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { Node } from '../../src/node/index.ts';
import { type MinHistory, SpacePlanner, type SpaceStep } from '../../src/node/repair/space-planner.ts';
import { MemoryCluster, NO_REPAIRS } from '../support/memory-cluster.ts';

/** A store in which each kept revision takes a thousandth of the disk quota. */
class Model {
  nowMs = 0;
  revision = 1;
  compactRevision = 1;
  reclaimable = 0;
  live = 0;
  isAlarmed = false;
  readonly #planner: SpacePlanner;

  constructor(minHistory: MinHistory = { revisions: 0 }) {
    this.#planner = new SpacePlanner(minHistory);
  }

  get kept(): number {
    return this.revision - this.compactRevision;
  }

  /** Carries out steps until there is nothing to do, and returns the last. */
  settle(): SpaceStep {
    for (;;) {
      const { nowMs, revision, compactRevision, reclaimable, isAlarmed, kept } = this;
      const disk = this.live + kept / 1000 + reclaimable;
      const reading = { nowMs, revision, compactRevision, reclaimable, isAlarmed, disk };
      const step = this.#planner.next({ ...reading, memory: 0, hasHistory: kept > 0 });
      if (step.kind === 'compact') {
        this.reclaimable += (step.revision - compactRevision) / 1000;
        this.compactRevision = step.revision;
      } else if (step.kind === 'defragment') this.reclaimable = 0;
      else return step;
    }
  }
}

describe('the planner', () => {
  test('does nothing below 80 %, and then compacts little more than is needed for 65 %', () => {
    const model = new Model();
    model.revision = 800;
    model.settle();
    expect(model.kept).toBe(799);
    model.revision = 820;
    expect(model.settle()).toEqual({ kind: 'idle' });
    expect(model.kept).toBeLessThanOrEqual(650);
    expect(model.kept).toBeGreaterThan(650 - 26);
    expect(model.reclaimable).toBe(0);
  });

  test('keeps a number of revisions whatever happens', () => {
    const model = Object.assign(new Model({ revisions: 950 }), { revision: 1000, isAlarmed: true });
    expect(model.settle()).toEqual({ kind: 'blocked', by: 'minHistory' });
    expect(model.kept).toBe(950);
  });

  test('keeps a duration whatever happens, and counts revisions from before its start as new', () => {
    const model = Object.assign(new Model({ ms: 60_000 }), { revision: 100, isAlarmed: true });
    model.settle();
    Object.assign(model, { revision: 1000, nowMs: 59_999 });
    expect(model.settle()).toEqual({ kind: 'blocked', by: 'minHistory' });
    expect(model.compactRevision).toBe(1);
    model.nowMs = 60_000;
    model.settle();
    expect(model.compactRevision).toBe(100);
    model.nowMs = 120_000;
    expect(model.settle()).toEqual({ kind: 'idle' });
  });

  test('holds writes back near the quota, unless live data leaves nothing to wait for', () => {
    const planner = new SpacePlanner({ revisions: 0 });
    const waits = (disk: number, reclaimable = 0): boolean =>
      planner.needsBackpressure({ disk, reclaimable, memory: 0 });
    expect([waits(0.89), waits(0.9), waits(1.2, 0.5), waits(1.6, 0.9)]).toEqual([false, true, false, true]);
    const live = {
      nowMs: 0,
      revision: 9,
      compactRevision: 9,
      hasHistory: false,
      isAlarmed: false,
      reclaimable: 0,
      memory: 0,
    };
    planner.next({ ...live, disk: 0.92 });
    expect([waits(0.95), waits(0.97)]).toEqual([false, true]);
    planner.next({ ...live, disk: 0.99 });
    expect(waits(1)).toBe(false);
  });

  test('does not compact each new revision of a store that is nearly full of live data', () => {
    const model = Object.assign(new Model(), { live: 0.84, revision: 11 });
    expect(model.settle()).toEqual({ kind: 'blocked', by: 'liveData' });
    model.revision += 50;
    expect(model.settle()).toEqual({ kind: 'blocked', by: 'liveData' });
    expect(model.kept).toBe(50);
    model.revision += 40;
    model.settle();
    expect(model.kept).toBe(0);
  });
});

const REPAIR = { ...NO_REPAIRS, recoverSpace: true };

const put = (node: Node, key: string): Promise<unknown> =>
  node.propose({ kind: 'put', request: encodeMessage(pb.PutRequest, { key: bytesOf(key), value: bytesOf('v') }) });

test('history that fills the memory of one follower is compacted, and no write is rejected', async () => {
  const probe = new MemoryCluster(1);
  await probe.start();
  const { node: alone } = await probe.leader();
  for (let round = 0; round < 40; round++) {
    await probe.settled(Promise.all(Array.from({ length: 100 }, (_, i) => put(alone, `k${i}`))));
  }
  const memory = { bytesMax: alone.store.memory.bytes, heapBytesMax: 2 ** 30, responseBytesMax: 2 ** 30 };
  await probe.end();

  const cluster = new MemoryCluster(3, {
    settings: { repair: REPAIR },
    settingsOf: (id) => (id === 3n ? { memory } : {}),
  });
  await cluster.start();
  const { node } = await cluster.leader();
  for (let round = 0; round < 120; round++) {
    const outcomes = await cluster.settled(Promise.all(Array.from({ length: 100 }, (_, i) => put(node, `k${i}`))));
    expect(outcomes).toMatchObject(outcomes.map(() => ({ ok: true })));
    await cluster.pass(100);
  }
  expect(node.store.compactRevision).toBeGreaterThan(4000);
  expect(node.revision - node.store.compactRevision).toBeGreaterThan(1000);
  await cluster.end();
});

test('NOSPACE stays while the member that raised it is down, and ends when it has space', async () => {
  const small = { bytesMax: 1, heapBytesMax: 2 ** 30, responseBytesMax: 2 ** 30 };
  let isSmall = true;
  const settingsOf = (id: bigint): { memory?: typeof small } => (isSmall && id === 3n ? { memory: small } : {});
  const cluster = new MemoryCluster(3, { settings: { repair: REPAIR }, settingsOf });
  await cluster.start();
  const [first, , third] = cluster.members;
  await cluster.settled(put((await cluster.leader()).node, 'key').catch(String));
  await cluster.pass(3000);
  const alarms = [{ memberId: 3n, type: 'nospace' }];
  expect(first?.node.status().alarms).toEqual(alarms);
  await third?.kill();
  await cluster.pass(20_000);
  expect((await cluster.leader()).node.repairs.status.blocked).toMatchObject([{ repair: 'space' }]);
  expect(first?.node.status().alarms).toEqual(alarms);
  isSmall = false;
  await third?.start();
  await cluster.until(() => first?.node.status().alarms.length === 0);
  await cluster.end();
});
