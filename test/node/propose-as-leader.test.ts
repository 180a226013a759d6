/**
 * Some proposals are valid only from the leader of one term. Every other member rejects them, and they never reach the
 * log.
 */

import { expect, test } from 'vitest';
import { SeededPrng } from '../../src/base/index.ts';
import { storedEntry, storedHardState } from '../../src/codec/index.ts';
import type { LogOwner, Proposed } from '../../src/node/log/log.ts';
import { RaftLog } from '../../src/node/log/raft-log.ts';
import { bootstrapped, type Entry, LIMITS_DEFAULT, Raft } from '../../src/raft/index.ts';
import { openDataDirectory } from '../../src/storage/index.ts';
import { MemoryDisk } from '../support/memory-disk.ts';
import { MemoryNetwork } from '../support/memory-network.ts';
import { MemoryTables } from '../support/memory-tables.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';
import { UNBATCHED } from '../support/unbatched.ts';

const nextTick = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

test('a proposal of the leader of a term is accepted in that term only', async () => {
  const clock = new SimulatedClock();
  const { wal, backend } = await openDataDirectory({
    disk: new MemoryDisk(),
    path: '/data',
    metadata: { nodeId: 1n, clusterId: 1n },
    wal: { segmentBytes: 65_536, clock },
    tables: new MemoryTables(),
    backend: { ...UNBATCHED, onFailure: () => undefined },
  });
  const first = bootstrapped(['1'], Uint8Array.of());
  await wal.append(first.entries.map(storedEntry), storedHardState(first.hardState));
  const raft = new Raft({ id: '1', limits: LIMITS_DEFAULT, prng: new SeededPrng(1), stored: first, applied: 0 });
  const committed: Entry[] = [];
  const owner: LogOwner = {
    committed: (entries) => void committed.push(...entries),
    logged: () => undefined,
    takeSnapshot: () => Promise.reject(new Error('none')),
    installSnapshot: () => Promise.resolve(),
    snapshotNotSent: () => undefined,
    awaitsCommits: false,
    leadershipChanged: () => undefined,
    failed: (error) => {
      throw error;
    },
  };
  const noOne = {
    receive: () => undefined,
    receiveSnapshot: () => Promise.resolve(),
    respond: async () => Uint8Array.of(),
  };
  const transport = new MemoryNetwork(clock, new SeededPrng(1)).join('1', noOne);
  const log = new RaftLog({ clock, raft, wal, transport, owner, tickMs: 100, catchUpEntries: 10, leaderlessMs: 1000 });
  log.campaign();
  const settle = async (): Promise<void> => {
    for (let i = 0; i < 20; i++) {
      clock.advance(10);
      await nextTick();
    }
  };
  await settle();
  expect(log.isLeader).toBe(true);
  const failures: string[] = [];
  const by: Proposed = { isAwaited: true, failed: (error) => void failures.push(error.code) };
  log.proposeAsLeader(log.term - 1, Uint8Array.of(1), by);
  log.proposeAsLeader(log.term, Uint8Array.of(2), by);
  log.proposeAsLeader(log.term + 1, Uint8Array.of(3), by);
  await settle();
  expect(failures).toEqual(['notLeader', 'notLeader']);
  expect(committed.filter(({ kind, data }) => kind === 'normal' && data.length > 0).map(({ data }) => data[0])).toEqual(
    [2],
  );
  await log.close();
  await backend.close();
});
