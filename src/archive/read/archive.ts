/** An archive that is open for reading: its documents, its catalog, and checked access to its files. */

import { Catalog } from '../catalog.ts';
import { type Revision, readRevisions } from '../format/changes.ts';
import {
  type ArchiverHeartbeat,
  decodeDocument,
  FORMAT,
  type HistoryStart,
  type Manifest,
} from '../format/documents.ts';
import type { Decrypt } from '../format/encryption.ts';
import { ArchiveFileError, contentOf, type Envelope, openEnvelope } from '../format/envelope.ts';
import {
  type ArchiveFile,
  type ChangesFile,
  type DataFile,
  HEARTBEAT_NAME,
  MANIFEST_NAME,
  nameOf,
  parseName,
} from '../format/file-name.ts';
import { type Target, UNFINISHED_SUFFIX } from '../target/target.ts';

export interface Archive {
  readonly target: Target;
  readonly decrypt: Decrypt | undefined;
  readonly manifest: Manifest;
  readonly heartbeat: ArchiverHeartbeat | undefined;
  readonly catalog: Catalog;
  /** The size of all files. */
  readonly bytes: number;
  /** Names of files whose write was interrupted, or is in flight. */
  readonly unfinished: readonly string[];
  /** Documents that are corrupt. A restore does not need them. */
  readonly problems: readonly ArchiveFileError[];
}

/** Lists the archive. Rejects if the target has none, or one of a later format. */
export async function openArchive(target: Target, decrypt?: Decrypt): Promise<Archive> {
  const manifest = await readManifest(target);
  if (manifest === undefined) throw new Error(`${target.location} is not an archive: it has no ${MANIFEST_NAME}`);
  const problems: ArchiveFileError[] = [];
  const optional = (name: string): Promise<object | undefined> =>
    readDocument(target, name).catch((error: unknown) => {
      if (!(error instanceof ArchiveFileError)) throw error;
      problems.push(error);
      return undefined;
    });
  // The heartbeat is read first: the listing then has all that it reports.
  const heartbeat = (await optional(HEARTBEAT_NAME)) as ArchiverHeartbeat | undefined;
  const files: ArchiveFile[] = [];
  const unfinished: string[] = [];
  let bytes = 0;
  for await (const listed of target.list()) {
    const file = parseName(listed.name);
    if (file !== undefined) files.push(file);
    else if (listed.name.endsWith(UNFINISHED_SUFFIX)) unfinished.push(listed.name);
    bytes += listed.bytes;
  }
  const starts = new Map<number, HistoryStart>();
  for (const file of files) {
    const start = file.kind === 'history' ? await optional(nameOf(file)) : undefined;
    if (start !== undefined) starts.set(file.history, start as HistoryStart);
  }
  const catalog = new Catalog({ files, starts, end: heartbeat?.end });
  return { target, decrypt, manifest, heartbeat, catalog, bytes, unfinished, problems };
}

/** Undefined if the target has no archive. Rejects if the manifest is corrupt or of a later format. */
export async function readManifest(target: Target): Promise<Manifest | undefined> {
  const manifest = (await readDocument(target, MANIFEST_NAME)) as Manifest | undefined;
  if (manifest === undefined || manifest.format === FORMAT) return manifest;
  throw new Error(`${target.location} has archive format ${manifest.format}, which needs a later version of watchraft`);
}

/** Undefined if there is no such file. Rejects with ArchiveFileError if it is corrupt. */
export async function readDocument(target: Target, name: string): Promise<object | undefined> {
  const bytes = await target.get(name);
  return bytes === undefined ? undefined : decodeDocument(name, bytes);
}

/** Rejects with ArchiveFileError if the file is missing or corrupt. So do the two functions below. */
export async function readEnvelope(target: Target, file: DataFile): Promise<Envelope> {
  const name = nameOf(file);
  const bytes = await target.get(name);
  if (bytes === undefined) throw new ArchiveFileError(name, 'is missing');
  return openEnvelope(name, bytes);
}

export async function readContent({ target, decrypt }: Archive, file: DataFile): Promise<Buffer> {
  return await contentOf(await readEnvelope(target, file), decrypt);
}

export async function readChanges(archive: Archive, file: ChangesFile): Promise<Iterable<Revision>> {
  return readRevisions(file, await readContent(archive, file));
}

/** How many files are fetched ahead of the one that is being used. It hides the latency of S3. */
const READ_AHEAD = 4;

/** Yields each file with the result of `read`, in order. */
export async function* readAhead<File, T>(
  files: readonly File[],
  read: (file: File) => Promise<T>,
): AsyncIterable<readonly [File, T]> {
  const pending: Promise<PromiseSettledResult<T>[]>[] = [];
  for (const [index, file] of files.entries()) {
    const unread = files.slice(index + pending.length, index + 1 + READ_AHEAD);
    // A failure is reported when its file is next.
    pending.push(...unread.map((next) => Promise.allSettled([read(next)])));
    for (const result of (await pending.shift()) ?? []) {
      if (result.status === 'rejected') throw result.reason;
      yield [file, result.value];
    }
  }
}
