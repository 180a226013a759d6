/** Reads every file of an archive. */

import { Catalog } from '../catalog.ts';
import { readRevisions } from '../format/changes.ts';
import { ArchiveFileError, contentOf } from '../format/envelope.ts';
import { type DataFile, nameOf } from '../format/file-name.ts';
import { type Archive, openArchive, readAhead, readEnvelope } from './archive.ts';
import type { OnProgress } from './live-records.ts';

export interface Verified {
  /** The archive without its unreadable files, which are among its `problems`. */
  readonly archive: Archive;
  readonly files: number;
  /** False if the archive is encrypted and no key was given: then only the checksums were verified. */
  readonly isDecoded: boolean;
}

export async function verify(archive: Archive, progress: OnProgress): Promise<Verified> {
  const isDecoded = !archive.manifest.encrypted || archive.decrypt !== undefined;
  const files = archive.catalog.contents.files.filter((file) => file.kind !== 'history');
  const check = async (file: DataFile): Promise<ArchiveFileError | undefined> => {
    try {
      const envelope = await readEnvelope(archive.target, file);
      if (!isDecoded) return undefined;
      const content = await contentOf(envelope, archive.decrypt);
      if (file.kind === 'changes') for (const _ of readRevisions(file, content));
      return undefined;
    } catch (error) {
      if (error instanceof ArchiveFileError) return error;
      throw error;
    }
  };
  let problems: ArchiveFileError[] = [];
  let done = 0;
  for await (const [, problem] of readAhead(files, check)) {
    if (problem !== undefined) problems.push(problem);
    progress('verifying', ++done, files.length);
  }
  if (problems.length === 0) return { archive, files: files.length, isDecoded };
  // A running archiver may have removed expired files meanwhile. A file that was lost shows as a gap in the new
  // listing.
  const now = await openArchive(archive.target, archive.decrypt);
  const listed = new Set(now.catalog.contents.files.map(nameOf));
  problems = problems.filter(({ file }) => listed.has(file));
  const catalog = new Catalog({ ...now.catalog.contents, unreadable: new Set(problems.map(({ file }) => file)) });
  return { archive: { ...now, catalog, problems: [...now.problems, ...problems] }, files: files.length, isDecoded };
}
