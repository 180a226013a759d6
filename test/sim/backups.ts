/**
 * Backups that are read slowly while the cluster works and fails. Each is restored, and must be a state that it had.
 */

import { type Bytes, below, type Clock, type Prng } from '../../src/base/index.ts';
import { AppliedState } from '../../src/node/apply/applied-state.ts';
import type { HashAt, Node } from '../../src/node/index.ts';
import { StoreHash } from '../../src/node/maintenance/store-hash.ts';
import { pause } from '../../src/scheduler/index.ts';
import { BoltReader, EtcdImport } from '../../src/snapshot/index.ts';
import { errorCode, RecordBackend, writeStore } from '../../src/storage/index.ts';
import { MemoryTable } from '../support/memory-table.ts';
import { UNBATCHED } from '../support/unbatched.ts';
import { ensure } from './violation.ts';

const CHUNK_PAUSE_MS_MAX = 150;
const SHA256_BYTES = 32;

/** Resolves with the hash of the restored state, or with undefined if a fault has ended the backup. */
export async function backUp(node: Node, clock: Clock, prng: Prng): Promise<HashAt | undefined> {
  const file = await saved(node, () => pause(clock, below(prng, CHUNK_PAUSE_MS_MAX)));
  if (file === undefined) return undefined;
  const source = {
    bytes: file.length - SHA256_BYTES,
    read: (at: number, length: number) => file.subarray(at, at + length),
  };
  const imported = new EtcdImport(new BoltReader(source));
  const table = new MemoryTable();
  await writeStore(table, (sink) => imported.writeTo(sink));
  ensure(!imported.notes.join().includes('leases'), () => `a backup of ${node.memberId}: ${imported.notes.join('; ')}`);
  const backend = await RecordBackend.open(table, { ...UNBATCHED, onFailure: () => undefined });
  return await new StoreHash(clock, await AppliedState.load(backend, clock), new AbortController().signal).at(0);
}

/**
 * Long reads use the table, which lacks the newest records while it cannot be written. Not by instanceof: a mutant has
 * its own copy of each class.
 */
export function isStoreUnavailable(error: unknown): boolean {
  return ['noSpace', 'logFailed', 'stopped', 'tooManyRequests'].includes(errorCode(error) ?? '');
}

async function saved(node: Node, wait: () => Promise<void>): Promise<Buffer | undefined> {
  try {
    const snapshot = await node.snapshot();
    const chunks: Bytes[] = [];
    try {
      for await (const chunk of snapshot.chunks) {
        chunks.push(chunk.slice());
        await wait();
      }
    } finally {
      snapshot.close();
    }
    return Buffer.concat(chunks);
  } catch (error) {
    // The store cannot be written, was closed, or has a stray record that its check has not deleted yet.
    if (isStoreUnavailable(error) || /has been closed|records, but there are/.test(String(error))) return undefined;
    throw error;
  }
}
