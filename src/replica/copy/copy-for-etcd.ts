/**
 * The copy of a replica that does not run, as an etcd snapshot. A cluster whose members are all lost can be rebuilt
 * from it. Users are not in the copy, and of the leases only their ids.
 */

import type { Bytes } from '../../base/index.ts';
import { saveForEtcd } from '../../snapshot/index.ts';
import { DataDirectoryError } from '../../storage/index.ts';
import { ReplicaDirectory, type ReplicaDirectoryOptions } from './directory.ts';

/** Yields the file in chunks. Throws DataDirectoryError if there is no copy of all keys. */
export async function* copyForEtcd(options: ReplicaDirectoryOptions): AsyncIterable<Bytes> {
  const directory = await ReplicaDirectory.open(options);
  const copy = await directory.find(() => true);
  if (copy === undefined) throw new DataDirectoryError(options.path, 'the replica has not finished its first copy');
  const { backend, origin } = copy;
  try {
    if (!origin.keys.isEverything) {
      throw new DataDirectoryError(options.path, 'the replica has copied only a part of the keys (--prefix)');
    }
    const state = await backend.snapshot();
    const snapshot = await saveForEtcd({
      mark: state.mark,
      recordCount: state.recordCount,
      recordBytesMax: () => state.recordBytesMax(),
      eachRecord: (take) => state.eachRecord(take),
      items: (kind) => state.items(kind),
      // The replica's own states mean nothing to a member.
      getState: () => undefined,
      close: () => state.close(),
    });
    try {
      yield* snapshot.chunks;
    } finally {
      snapshot.close();
    }
  } finally {
    await backend.close();
  }
}
