/** `watchraft snapshot` also takes the data directory of a replica that does not run. */

import { type Bytes, SILENT_LOGGER } from '../../base/index.ts';
import { RealClock } from '../../clock/index.ts';
import { LevelDatabases, NodeDisk } from '../../storage/index.ts';

/** The copy in that directory, as the chunks of an etcd snapshot. */
export async function* replicaCopy(path: string): AsyncIterable<Bytes> {
  // Loaded only here, because most snapshots are files.
  const { copyForEtcd } = await import('../../replica/index.ts');
  yield* copyForEtcd({
    disk: new NodeDisk(),
    tables: new LevelDatabases(),
    path,
    // Every failure also rejects the call that meets it.
    backend: { clock: new RealClock(), onFailure: () => undefined },
    logger: SILENT_LOGGER,
  });
}
