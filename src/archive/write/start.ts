/**
 * What an archiver does with its target before it follows the cluster: checks or creates it, and finds where it ends.
 */

import type { Logger } from '../../base/index.ts';
import { type Catalog, partsOf } from '../catalog.ts';
import { encodeDocument, FORMAT, type HistoryStart } from '../format/documents.ts';
import { ArchiveFileError } from '../format/envelope.ts';
import { type DataFile, MANIFEST_NAME, type Point } from '../format/file-name.ts';
import { readEnvelope, readManifest } from '../read/archive.ts';
import { type Target, UNFINISHED_SUFFIX } from '../target/target.ts';
import type { Tip } from './follower.ts';

/** Creates the archive in an empty target. Rejects if the target has other files, or an archive that does not match. */
export async function prepareTarget(target: Target, cluster: bigint, encrypted: boolean): Promise<void> {
  const clusterId = cluster.toString(16);
  const manifest = await readManifest(target);
  if (manifest === undefined) {
    for await (const { name } of target.list()) {
      if (name.endsWith(UNFINISHED_SUFFIX)) continue;
      throw new Error(`${target.location} is neither empty nor an archive: it has ${name}, but no ${MANIFEST_NAME}`);
    }
    await target.put(MANIFEST_NAME, encodeDocument({ format: FORMAT, clusterId, encrypted }));
  } else if (manifest.clusterId !== clusterId) {
    throw new Error(
      `${target.location} is the archive of cluster ${manifest.clusterId}, and --upstream is cluster ${clusterId}. ` +
        'Give each cluster its own --to',
    );
  } else if (manifest.encrypted !== encrypted) {
    const remedy = manifest.encrypted ? 'is encrypted: give --recipient' : 'is not encrypted: give a new --to';
    throw new Error(`${target.location} ${remedy}`);
  }
}

/** `history` is the highest number in use. It is continued from `tip`, or the next one begins for `reason`. */
export type Resumption = { readonly history: number } & (
  | { readonly tip: Tip }
  | { readonly reason: HistoryStart['reason'] }
);

export async function resumptionOf(target: Target, catalog: Catalog, logger: Logger): Promise<Resumption> {
  const { files, starts, end } = catalog.contents;
  const history = files.reduce((highest, file) => Math.max(highest, file.history), end?.history ?? 0);
  const candidates = [...catalog.changes, ...catalog.bases.flatMap((base) => partsOf(base).slice(0, 1))].filter(
    (file) => file.history === history,
  );
  if (candidates.length === 0) return { history, reason: starts.get(history)?.reason ?? 'first' };
  const newest = candidates.reduce((a, b) => (endOf(b).revision >= endOf(a).revision ? b : a));
  try {
    const { fingerprint } = await readEnvelope(target, newest);
    return { history, tip: { ...endOf(newest), fingerprint } };
  } catch (error) {
    if (!(error instanceof ArchiveFileError)) throw error;
    logger.error("the archive's newest file is unreadable", { error });
    return { history, reason: 'unreadable' };
  }
}

function endOf(file: DataFile): Point {
  if (file.kind === 'base') return { revision: file.revision, time: file.time };
  return { revision: file.last, time: file.lastTime };
}
