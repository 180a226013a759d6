/** The parts of a replica on a table in memory. */

import { expect } from 'vitest';
import type { Clock } from '../../src/base/index.ts';
import { LogThrottle } from '../../src/peer/index.ts';
import { CopiedKeys } from '../../src/replica/copy/copied-keys.ts';
import { CopiedState } from '../../src/replica/copy/copied-state.ts';
import { Replicator, type ReplicatorOptions } from '../../src/replica/copy/replicator.ts';
import { type DurableBackend, RecordBackend } from '../../src/storage/index.ts';
import { WatchableStore } from '../../src/watch/index.ts';
import { MemoryLogger } from '../support/memory-logger.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { UNBATCHED } from '../support/unbatched.ts';

export function openBackend(table: MemoryTable = new MemoryTable()): Promise<DurableBackend> {
  return RecordBackend.open(table, { ...UNBATCHED, onFailure: (error) => expect.fail(String(error)) });
}

export async function loadState(clock: Clock, table?: MemoryTable): Promise<CopiedState> {
  return await CopiedState.load(await openBackend(table), clock);
}

export function replicatorOf(
  options: Pick<ReplicatorOptions, 'upstream' | 'clock' | 'state'> & Partial<ReplicatorOptions>,
): Replicator {
  return new Replicator({
    logger: new MemoryLogger(),
    logThrottle: new LogThrottle(options.clock),
    keys: new CopiedKeys([]),
    watchable: new WatchableStore(options.state, options.clock),
    description: '',
    stored: () => undefined,
    prefersCopy: () => false,
    copyAgain: () => expect.fail('nothing is compacted'),
    ...options,
  });
}
