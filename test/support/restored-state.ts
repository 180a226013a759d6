/** Opens the result of `watchraft snapshot restore` as a member does. */

import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { SILENT_LOGGER } from '../../src/base/index.ts';
import { type RestoreRequest, restoreFile } from '../../src/cli/snapshot/snapshot-restore.ts';
import { decodeKeyValue, type Store } from '../../src/mvcc/index.ts';
import { AppliedState } from '../../src/node/apply/applied-state.ts';
import { StoreHash } from '../../src/node/maintenance/store-hash.ts';
import { LevelDatabases, NodeDisk, openDataDirectory } from '../../src/storage/index.ts';
import { rangeOperation } from './range-operation.ts';
import { SimulatedClock } from './simulated-clock.ts';
import { withTemporaryDirectory } from './temporary-directory.ts';
import { UNBATCHED } from './unbatched.ts';

/**
 * Unpacks a sample file into a temporary directory and runs `work` with its path, and with a path for what it makes.
 */
export function withSample<T>(url: URL, work: (file: string, directory: string) => Promise<T>): Promise<T> {
  return withTemporaryDirectory(async (directory) => {
    const file = join(directory, 'sample.db');
    await writeFile(file, gunzipSync(await readFile(url)));
    return await work(file, join(directory, 'restored'));
  });
}

/** Restores `file` into `directory`, which is new, and runs `work` with what a member of it would start from. */
export async function restored<T>(
  file: string,
  directory: string,
  work: (state: AppliedState) => T | Promise<T>,
  options: Partial<RestoreRequest> = {},
): Promise<T> {
  const server = [`--data-dir=${directory}`];
  await restoreFile({ file, server, bump: 0, checksHash: true, logger: SILENT_LOGGER, ...options });
  const opened = await openDataDirectory({
    disk: new NodeDisk(),
    path: directory,
    metadata: { nodeId: 0n, clusterId: 0n },
    tables: new LevelDatabases(),
    backend: { ...UNBATCHED, onFailure: () => undefined },
  });
  try {
    return await work(await AppliedState.load(opened.backend, new SimulatedClock()));
  } finally {
    await opened.wal.close();
    await opened.backend.close();
  }
}

/** The keys at a revision (0 for the newest), each as 'key = value (created/modified/version)'. */
export function keysAt(store: Store, revision = 0): string[] {
  return store.range(rangeOperation('\0', '\0', { revision })).kvs.map((kv) => {
    const { key, value, createRevision, modRevision, version } = decodeKeyValue(kv);
    return `${key} = ${Buffer.from(value).toString('latin1')} (${createRevision}/${modRevision}/${version})`;
  });
}

/** The hashes that `etcdctl endpoint hashkv --rev` prints. */
export function hashesAt(state: AppliedState, ...revisions: readonly number[]): Promise<number[]> {
  const hash = new StoreHash(new SimulatedClock(), state, new AbortController().signal);
  return Promise.all(revisions.map(async (revision) => (await hash.at(revision)).hash));
}
