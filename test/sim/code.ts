/**
 * The code that is simulated: src as it is; src with narrow limits; and both of these with a bug put in (mutants.ts).
 *
 *     wide      src. A run writes some hundred small revisions, and rarely meets a limit.
 *     narrow    a copy of src in which only numbers are smaller: batches of 3 revisions, channels of 3 responses,
 *               messages of a few entries. Members are added and promoted through a joint configuration, as Raft
 *               allows. So each limit is met all the time. (Removals stay simple: the node forgets the address of a
 *               removed member, and a joint configuration may still need its vote.)
 *
 * The seed draws which of them a simulation uses.
 */

import { boot, runWithRejoin } from '../../src/node/index.ts';
import * as replica from '../../src/replica/index.ts';
import * as rpc from '../../src/rpc/index.ts';
import { openDataDirectory } from '../../src/storage/index.ts';
import { callStatusOf } from '../../src/wire/index.ts';
import type { Mutant } from './mutants.ts';
import { type Patch, plant } from './plant.ts';

/** The doors that a simulation goes in by. */
export interface SimulatedCode {
  readonly boot: typeof boot;
  readonly runWithRejoin: typeof runWithRejoin;
  readonly openDataDirectory: typeof openDataDirectory;
  /** The code of replicas. */
  readonly replica: typeof replica;
  readonly rpc: typeof rpc;
  readonly callStatusOf: typeof callStatusOf;
}

export interface Codes {
  readonly wide: SimulatedCode;
  readonly narrow: SimulatedCode;
}

const narrowed = (file: string, from: string, to: string): Patch => ({ file, from, to });

const NARROWED: readonly Patch[] = [
  narrowed('watch/limits.ts', 'CHANNEL_RESPONSES_MAX = 128', 'CHANNEL_RESPONSES_MAX = 3'),
  narrowed('watch/limits.ts', 'CHANNEL_RESPONSES_LOW = 64', 'CHANNEL_RESPONSES_LOW = 1'),
  narrowed('watch/limits.ts', 'coalescedMax: 16', 'coalescedMax: 2'),
  narrowed('watch/limits.ts', 'CHANNEL_BYTES_MAX: number = 8 * MIB', 'CHANNEL_BYTES_MAX: number = 600'),
  narrowed('watch/limits.ts', 'UNSENT_BYTES_MAX: number = 8 * MIB', 'UNSENT_BYTES_MAX: number = 500'),
  // With readMax 1, every transaction would be read in steps, and none would get into a batch.
  narrowed('watch/limits.ts', 'readMax: STEP_RECORDS', 'readMax: 2'),
  narrowed('watch/limits.ts', 'notifiedMax: 16 * STEP_ITEMS', 'notifiedMax: 1'),
  narrowed('watch/limits.ts', 'movedMax: STEP_ITEMS', 'movedMax: 1'),
  narrowed('mvcc/steps.ts', 'KEYS_PER_STEP = 256', 'KEYS_PER_STEP = 1'),
  // So a delete of a few keys is a large one: its events are not kept, and its records are written before its commit.
  narrowed('mvcc/event.ts', 'REVISION_EVENTS_MAX = 1024', 'REVISION_EVENTS_MAX = 2'),
  narrowed(
    'storage/backend/batch-writer.ts',
    'BATCH_BYTES_ENOUGH: number = 256 * 1024',
    'BATCH_BYTES_ENOUGH: number = 100',
  ),
  narrowed('storage/backend/batch-writer.ts', 'BACKLOG_BYTES_MAX = 2 * 1024 * 1024', 'BACKLOG_BYTES_MAX = 300'),
  narrowed('mvcc/range.ts', 'SORT_BYTES = 1024 * 1024', 'SORT_BYTES = 200'),
  narrowed('watch/limits.ts', 'WATCHERS_PER_SYNC_MAX = 512', 'WATCHERS_PER_SYNC_MAX = 3'),
  narrowed('watch/limits.ts', 'SYNC_REVISIONS_MAX = 10_000', 'SYNC_REVISIONS_MAX = 7'),
  narrowed('watch/limits.ts', 'SYNC_BYTES_MAX: number = 4 * MIB', 'SYNC_BYTES_MAX: number = 500'),
  narrowed('watch/limits.ts', 'BATCH_REVISIONS_MAX = 1000', 'BATCH_REVISIONS_MAX = 3'),
  narrowed('watch/limits.ts', 'BATCH_BYTES_MAX: number = MIB', 'BATCH_BYTES_MAX: number = 80'),
  narrowed('watch/limits.ts', 'VICTIMS_PER_PASS_MAX = 512', 'VICTIMS_PER_PASS_MAX = 2'),
  narrowed('raft/limits.ts', 'appendBytesMax: MiB', 'appendBytesMax: 400'),
  narrowed('raft/limits.ts', 'inflightMessagesMax: 512', 'inflightMessagesMax: 3'),
  narrowed('raft/limits.ts', 'inflightBytesMax: 16 * MiB', 'inflightBytesMax: 1500'),
  narrowed('raft/limits.ts', 'uncommittedBytesMax: 64 * MiB', 'uncommittedBytesMax: 6000'),
  narrowed('raft/limits.ts', 'unwrittenBytesMax: 64 * MiB', 'unwrittenBytesMax: 2000'),
  narrowed('raft/limits.ts', 'unappliedBytesMax: 256 * MiB', 'unappliedBytesMax: 3000'),
  narrowed('raft/limits.ts', 'committedBytesMax: 4 * MiB', 'committedBytesMax: 500'),
  narrowed('raft/limits.ts', 'applyingBytesMax: 64 * MiB', 'applyingBytesMax: 1000'),
  narrowed('raft/limits.ts', 'readsWaitingMax: 65_536', 'readsWaitingMax: 8'),
  narrowed('raft/limits.ts', 'forwardsWaitingMax: 65_536', 'forwardsWaitingMax: 8'),
  narrowed(
    'raft/conf-change.ts',
    "const joint = change.kind === 'enterJoint' ||",
    "const joint = change.changes.every(({ kind }) => kind !== 'remove') ||",
  ),
  narrowed('node/apply/applier.ts', 'SLICE_ENTRIES_MAX = 256', 'SLICE_ENTRIES_MAX = 2'),
  narrowed('node/propose/proposal-queue.ts', 'BATCH_ENTRIES_MAX = 512', 'BATCH_ENTRIES_MAX = 3'),
];

const WIDE: SimulatedCode = { boot, runWithRejoin, openDataDirectory, replica, rpc, callStatusOf };

/** Both codes, with the mutant in each if there is one. */
export async function codesOf(mutant?: Mutant): Promise<Codes> {
  const broken = mutant?.patches ?? [];
  return {
    wide: broken.length === 0 ? WIDE : await plant(broken),
    narrow: await plant([...broken, ...NARROWED]),
  };
}
