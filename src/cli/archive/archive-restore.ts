/** `watchraft snapshot restore` for an archive: builds the snapshot of a point, and saves it or restores from it. */

import { existsSync } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import {
  describePoint,
  formatTime,
  ScratchFile,
  UNKNOWN_TTL_SECONDS,
  withPoint,
  withState,
  writeSnapshot,
} from '../../archive/index.ts';
import { NodeDisk } from '../../storage/index.ts';
import type { ProgramIo } from '../command.ts';
import { counted } from '../text.ts';
import { archiveAt, wantedPoint, withProgress } from './open-archive.ts';

export interface ArchiveRestore {
  readonly location: string;
  readonly revision: string | undefined;
  readonly time: string | undefined;
  readonly history: string | undefined;
  readonly identity: string | undefined;
}

/** Writes the snapshot into an empty file, and prints the point that it has. `name` is for messages. */
export async function buildSnapshot(
  request: ArchiveRestore,
  { handle, name, bump }: { readonly handle: FileHandle; readonly name?: string; readonly bump: number },
  io: ProgramIo,
): Promise<void> {
  const wanted = wantedPoint('at', request);
  const archive = await archiveAt(request.location, request.identity, io);
  const file = new ScratchFile(handle, name);
  const warn = (message: string): void => io.err(`Warning: ${message}\n`);
  const { plan, keys, leases, unknownTtls } = await withProgress(io, (progress) =>
    withPoint(archive, wanted, warn, (chosen) =>
      withState(archive, chosen, progress, async (state) => ({
        plan: chosen,
        ...(await writeSnapshot(state, file, bump)),
      })),
    ),
  );
  const reason = wanted.kind === 'time' ? `, the last one seen by ${formatTime(wanted.time)}` : '';
  io.out(`Point: ${describePoint(plan)}${reason}, with ${counted(keys, 'key')} and ${counted(leases, 'lease')}.\n`);
  io.out(`Users and roles are those of the base snapshot at ${describePoint(plan.base)}.\n`);
  if (unknownTtls === 0) return;
  warn(
    `${counted(unknownTtls, 'lease')} ended before the archiver could read the TTL; it is ${UNKNOWN_TTL_SECONDS} s now`,
  );
}

/** Creates `path` only when the snapshot is complete. */
export async function saveSnapshot(request: ArchiveRestore, path: string, bump: number, io: ProgramIo): Promise<void> {
  if (existsSync(path)) throw new Error(`${path} exists`);
  if (!existsSync(dirname(path))) throw new Error(`--to-file: there is no directory ${dirname(path)}`);
  // etcdctl snapshot save uses the same suffix.
  const part = `${path}.part`;
  const handle = await open(part, 'w+', 0o600);
  try {
    await buildSnapshot(request, { handle, name: part, bump }, io);
    await handle.sync();
    await rename(part, path);
  } finally {
    await handle.close();
    await rm(part, { force: true });
  }
  await new NodeDisk().syncDirectory(dirname(path));
  io.out(`Snapshot saved at ${path}\n`);
}
