/**
 * How much of the log is kept: by number for what is small, by bytes for what is large, so that neither memory nor the
 * next start pay for it.
 */

import { expect, test } from 'vitest';
import { present, SeededPrng } from '../../src/base/index.ts';
import { storedEntry, storedHardState } from '../../src/codec/index.ts';
import { CHECKPOINT_BYTES, Checkpointer } from '../../src/node/log/checkpointer.ts';
import type { LogOwner } from '../../src/node/log/log.ts';
import { RaftLog } from '../../src/node/log/raft-log.ts';
import type { PeerReceiver } from '../../src/peer/index.ts';
import { bootstrapped, type Entry, LIMITS_DEFAULT, Raft } from '../../src/raft/index.ts';
import { Wal } from '../../src/storage/index.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { MemoryNetwork } from '../support/memory-network.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

const MiB = 1024 * 1024;
/** Shared by all entries. */
const LARGE = new Uint8Array(MiB);
const nextTick = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));
const entry = (index: number, data: Uint8Array): Entry => ({ kind: 'normal', index, term: 1, data });

test('a checkpoint is due after a number of entries or bytes', async () => {
  let index = 0;
  const checkpoints: number[] = [];
  const checkpointer = new Checkpointer({
    everyEntries: 1000,
    appliedIndex: 0,
    checkpoint: async () => ({ index, term: 1 }),
    release: async () => undefined,
    done: (at) => void checkpoints.push(at),
    failed: (error) => {
      throw error;
    },
  });
  const advance = async (to: number, data: Uint8Array): Promise<void> => {
    while (index < to) {
      checkpointer.logged([entry(++index, data)]);
      checkpointer.applied(index);
      await nextTick();
    }
  };
  await advance(2500, new Uint8Array(10));
  expect(checkpoints).toEqual([1000, 2000]);
  const large = CHECKPOINT_BYTES / MiB;
  await advance(2500 + 2 * large, LARGE);
  // The small ones before them were logged since the last checkpoint, too.
  expect(checkpoints.slice(2)).toEqual([2500 + large, 2500 + 2 * large]);
});

test('a checkpoint of a store that a snapshot replaces and closes is no failure', async () => {
  let closed: ((error: Error) => void) | undefined;
  const failures: Error[] = [];
  const checkpointer = new Checkpointer({
    everyEntries: 10,
    appliedIndex: 0,
    checkpoint: () => new Promise((_, reject) => (closed = reject)),
    release: async () => undefined,
    done: () => undefined,
    failed: (error) => void failures.push(error),
  });
  for (const isReplaced of [true, false]) {
    checkpointer.applied(10);
    if (isReplaced) checkpointer.replaced(0);
    closed?.(new Error('it is closed'));
    await nextTick();
    expect(failures).toHaveLength(isReplaced ? 0 : 1);
  }
});

interface Leading {
  readonly log: RaftLog;
  readonly raft: Raft;
  /** Logs an entry, and waits until it is applied. */
  readonly write: (data: Uint8Array) => Promise<void>;
  /** Says that the store has all that is applied. */
  readonly release: () => Promise<void>;
}

/** A member that leads alone. Learner 2 is there or not, takes a snapshot as `receiveSnapshot` does, and is silent. */
async function leading(
  catchUpEntries: number,
  { isThere = true, receiveSnapshot }: { isThere?: boolean; receiveSnapshot?: PeerReceiver['receiveSnapshot'] } = {},
): Promise<Leading> {
  const clock = new SimulatedClock();
  const disk = new MemoryDisk();
  await disk.makeDirectory('/wal');
  const wal = await Wal.create(disk, '/wal', { nodeId: 1n, clusterId: 1n }, { segmentBytes: 65_536, clock });
  const first = bootstrapped(['1'], Uint8Array.of());
  await wal.append(first.entries.map(storedEntry), storedHardState(first.hardState));
  const raft = new Raft({ id: '1', limits: LIMITS_DEFAULT, prng: new SeededPrng(1), stored: first, applied: 0 });
  const network = new MemoryNetwork(clock, new SeededPrng(1));
  const mute: PeerReceiver = {
    receive: () => undefined,
    receiveSnapshot: receiveSnapshot ?? (() => Promise.resolve()),
    respond: async () => Uint8Array.of(),
  };
  const transport = network.join('1', mute);
  network.join('2', mute);
  transport.setPeers([{ id: '2', urls: [] }]);
  network.setLink('1', '2', { isCut: !isThere });
  const failed = (error: Error): void => {
    throw error;
  };
  const owner: LogOwner = {
    committed: (entries) => {
      const { index, term } = present(entries.at(-1), 'an entry');
      log.applied(index, term);
    },
    logged: () => undefined,
    takeSnapshot: async () => {
      const { applied } = raft.status();
      async function* chunks(): AsyncIterable<Uint8Array> {}
      return { position: { index: applied, term: log.term }, chunks: chunks(), close: () => undefined };
    },
    installSnapshot: () => Promise.resolve(),
    snapshotNotSent: (_, error) => failed(error),
    awaitsCommits: false,
    leadershipChanged: () => undefined,
    failed,
  };
  const log: RaftLog = new RaftLog({
    clock,
    raft,
    wal,
    transport,
    owner,
    tickMs: 100,
    catchUpEntries,
    leaderlessMs: 1000,
  });
  const settled = async (condition: () => boolean): Promise<void> => {
    do {
      clock.advance(1);
      await nextTick();
    } while (!condition());
  };
  log.campaign();
  await settled(() => log.isLeader);
  log.proposeConfiguration({ kind: 'change', changes: [{ kind: 'addLearner', id: '2' }] }, Uint8Array.of(), failed);
  return {
    log,
    raft,
    write: async (data) => {
      log.propose(data, { isAwaited: true, failed });
      await settled(() => raft.status().applied === raft.status().lastIndex);
    },
    release: () => log.release({ index: raft.status().applied, term: log.term }),
  };
}

/** Entries that are left after 70 large ones. */
async function kept(isThere: boolean): Promise<number> {
  const { log, raft, write, release } = await leading(5000, { isThere });
  for (let i = 0; i < 70; i++) await write(LARGE);
  await release();
  await log.close();
  return raft.status().applied - raft.status().offset;
}

test('large entries are kept for a connected follower, and some for one that is down', async () => {
  expect(await kept(true)).toBeGreaterThan(70);
  expect(await kept(false)).toBe(63);
});

test('what was written during a snapshot is kept as long as its receiver comes closer', async () => {
  let received: (() => void) | undefined;
  const receiveSnapshot: PeerReceiver['receiveSnapshot'] = async (_, chunks) => {
    for await (const _chunk of chunks);
    await new Promise<void>((resolve) => (received = resolve));
  };
  const { log, raft, write, release } = await leading(5, { receiveSnapshot });
  const writeMany = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) await write(Uint8Array.of(1));
  };
  const from = { from: '2', to: '1', term: log.term };
  await writeMany(50);
  await release();
  log.receive({ ...from, kind: 'appendEntriesRejected', prevIndex: 3, agreeIndex: 0, agreeTerm: 0 });
  const { applied } = raft.status();
  await writeMany(50);
  received?.();
  await writeMany(1);
  // The learner has the snapshot, and then a part of what followed.
  for (const index of [applied, applied + 20, applied + 40]) {
    log.receive({ ...from, kind: 'appendEntriesAccepted', index });
    await writeMany(10);
    await release();
    expect(raft.status().offset).toBe(index);
  }
  // It stops.
  await writeMany(10);
  await release();
  expect(raft.status().offset).toBe(raft.status().applied - 5);
  await log.close();
});
