/**
 * `watchraft snapshot restore`: a member's data directory from a saved snapshot and the flags that describe its
 * cluster.
 */

import { type FileHandle, mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from '../../base/index.ts';
import { RealClock } from '../../clock/index.ts';
import { bootstrapProblem, type Note, parse, type ServerConfig } from '../../config/index.ts';
import { restoreSnapshot } from '../../node/index.ts';
import { describedCluster } from '../../server/index.ts';
import { EtcdImport, fromPeerSnapshot, type SnapshotFile, withSnapshotFile } from '../../snapshot/index.ts';
import { errorCode, LevelDatabases, NodeDisk, openDataDirectory } from '../../storage/index.ts';
import { replicaCopy } from './replica-copy.ts';

/** The new member's log is empty, so a small segment is enough. */
const LOG_BYTES: number = 1024 * 1024;

export interface RestoreRequest {
  readonly file: string;
  /** Writes the snapshot into an empty temporary file. If this is given, `file` only names the source. */
  readonly build?: (file: FileHandle) => Promise<void>;
  /** Flags of a server: where its data is, who it is, and who the others are. */
  readonly server: readonly string[];
  /** By how much the revision goes up; 0: not at all. */
  readonly bump: number;
  readonly checksHash: boolean;
  readonly logger: Logger;
}

/** If it rejects, it leaves nothing behind. */
export async function restoreFile({ file, build, server, bump, checksHash, logger }: RestoreRequest): Promise<void> {
  const config = configOf(server);
  const problem = bootstrapProblem(config);
  if (problem !== undefined) throw new Error(problem);
  const { dataDirectory } = config;
  await emptyDirectories(config);
  await withSnapshotFile(build === undefined ? file : { name: file, build }, replicaCopy, async (snapshot) => {
    // Again, because a member may have started there while the file was unpacked.
    const directories = await emptyDirectories(config);
    await reserve(dataDirectory);
    try {
      const hash = checksHash ? snapshot.checkHash() : Promise.resolve();
      // Awaited below.
      hash.catch(() => undefined);
      logger.info('restoring snapshot', { path: file, 'data-dir': dataDirectory });
      const restoring = restoreInto(config, snapshot, hash, bump, logger);
      // A wrong hash is reported first, because it explains any error of the restore.
      await Promise.allSettled([restoring]);
      await hash;
      const revision = await restoring;
      logger.info('restored snapshot', { path: file, 'data-dir': dataDirectory, 'current-revision': revision });
      if (snapshot.isReplica) {
        logger.warn(
          'a replica has no users: everybody may read and write until they are made again and auth is enabled',
        );
      }
    } catch (error) {
      for (const directory of directories) await emptyAgain(directory);
      throw error;
    }
  });
}

/** Resolves to the newest revision. */
async function restoreInto(
  config: ServerConfig,
  snapshot: SnapshotFile,
  checked: Promise<void>,
  bump: number,
  logger: Logger,
): Promise<number> {
  const { identity, firstMembers } = describedCluster(config);
  const imported = snapshot.format === 'etcd' ? new EtcdImport(snapshot.database()) : undefined;
  const clock = new RealClock();
  const directory = await openDataDirectory({
    disk: new NodeDisk(),
    path: config.dataDirectory,
    walPath: config.walDirectory,
    metadata: { nodeId: identity.memberId, clusterId: identity.clusterId },
    tables: new LevelDatabases(),
    wal: { segmentBytes: LOG_BYTES },
    isForRestore: true,
    // Every failure also rejects the call that meets it.
    backend: { clock, onFailure: () => undefined },
  });
  const { revision } = await restoreSnapshot({
    directory,
    fill: imported === undefined ? fromPeerSnapshot(snapshot.chunks()) : (sink) => imported.writeTo(sink),
    checked,
    members: firstMembers,
    bump,
    clock,
  });
  for (const note of imported?.notes ?? []) logger.warn(note);
  return revision;
}

/** A directory that holds nothing yet. */
interface EmptyDirectory {
  readonly path: string;
  readonly isThere: boolean;
}

const notEmpty = (dataDirectory: string): string => `data-dir "${dataDirectory}" not empty or could not be read`;

async function emptyDirectories({ dataDirectory, walDirectory }: ServerConfig): Promise<EmptyDirectory[]> {
  const directories = [await emptyDirectory(dataDirectory, notEmpty(dataDirectory))];
  if (walDirectory !== undefined)
    directories.push(await emptyDirectory(walDirectory, `wal-dir "${walDirectory}" exists`));
  return directories;
}

/** Only the restore that has made `member` may fill the directory, and empty it after a failure. */
async function reserve(dataDirectory: string): Promise<void> {
  const disk = new NodeDisk();
  await disk.makeDirectory(dataDirectory);
  await mkdir(join(dataDirectory, 'member'), { mode: 0o700 }).catch((error: unknown) => {
    throw errorCode(error) === 'EEXIST' ? new Error(notEmpty(dataDirectory)) : error;
  });
  await disk.syncDirectory(dataDirectory);
}

/** Rejects with `rejection` if there is something in it. */
async function emptyDirectory(path: string, rejection: string): Promise<EmptyDirectory> {
  try {
    if ((await namesIn(path)).length > 0) throw new Error(rejection);
    return { path, isThere: true };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { path, isThere: false };
    throw error;
  }
}

/** A new ext4 volume has lost+found, which belongs to root. */
const namesIn = async (path: string): Promise<string[]> =>
  (await readdir(path)).filter((name) => name !== 'lost+found');

async function emptyAgain({ path, isThere }: EmptyDirectory): Promise<void> {
  if (!isThere) return await rm(path, { recursive: true, force: true });
  for (const name of await namesIn(path)) await rm(join(path, name), { recursive: true, force: true });
}

function configOf(flags: readonly string[]): ServerConfig {
  const noFile = (path: string): string => {
    throw new Error(`${path} is not read here`);
  };
  const runtime = { node: '', platform: '', architecture: '', version: '', commit: undefined };
  const parsed = parse(flags, {}, noFile, runtime);
  if (parsed.kind === 'serve') return parsed.config;
  throw new Error(parsed.stderr.split('\n')[0] || parsed.notes.map(textOf).join('; '));
}

function textOf({ message, fields }: Note): string {
  const error = fields?.['error'];
  if (error instanceof Error) return error.message;
  return typeof error === 'string' ? error : message;
}
