/** Takes a snapshot of the store for a client's backup, or for another member. */

import { type Bytes, RequestError } from '../../base/index.ts';
import type { SavedSnapshot } from '../../snapshot/index.ts';
import { BackendFailedError, type DurableBackend, SnapshotRejectedError } from '../../storage/index.ts';
import type { TakenSnapshot } from '../log/log.ts';
import { longRead } from './long-read.ts';
import type { BackupSizes } from './read-jobs.ts';

/** Rejects like DurableBackend.snapshot. */
export async function snapshotForPeer(backend: DurableBackend): Promise<TakenSnapshot> {
  const snapshot = await backend.snapshot();
  return {
    position: snapshot.applied,
    chunks: longRead(snapshot, 'peerSnapshot', undefined, { keepsBytes: true }),
    close: () => snapshot.close(),
  };
}

/**
 * Rejects with RequestError noSpace while the disk is so full that changes are missing in the store, logFailed if the
 * store has failed, tooManyRequests if too many snapshots are open, nameTooLongToSave.
 */
export async function snapshotForBackup(backend: DurableBackend): Promise<SavedSnapshot> {
  const snapshot = await backend.snapshot().catch((error: unknown) => {
    throw clientErrorOf(error);
  });
  try {
    const outputs = longRead(snapshot, 'etcdSnapshot', undefined)[Symbol.asyncIterator]();
    const { fileBytes, recordBytesMax } = (await outputs.next()).value as BackupSizes;
    if (snapshot.contents.valueBytesMax === undefined) backend.measured(snapshot, recordBytesMax);
    const chunks = { [Symbol.asyncIterator]: () => outputs as AsyncIterator<Bytes> };
    return { bytes: fileBytes, chunks, close: () => snapshot.close() };
  } catch (error) {
    snapshot.close();
    throw error;
  }
}

/** The error for a client if the store cannot take a snapshot. */
export function clientErrorOf(error: unknown): unknown {
  if (error instanceof SnapshotRejectedError) return new RequestError('tooManyRequests');
  if (!(error instanceof BackendFailedError)) return error;
  return new RequestError(error.isOutOfSpace ? 'noSpace' : 'logFailed', { cause: error });
}
