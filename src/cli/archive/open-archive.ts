/** What the commands that read an archive share: opening it, the choice of a point, and a progress line. */

import {
  type Archive,
  decryptWith,
  type OnProgress,
  openArchive,
  openTarget,
  parseTime,
  type Wanted,
} from '../../archive/index.ts';
import { messageOf } from '../../base/index.ts';
import { ConfigError, countOf } from '../../config/index.ts';
import type { ProgramIo } from '../command.ts';

/** `identity` is the path of an age key file. */
export async function archiveAt(location: string, identity: string | undefined, io: ProgramIo): Promise<Archive> {
  const decrypt = identity === undefined ? undefined : await decryptWith(readIdentity(identity, io));
  return await openArchive(openTarget(location, io), decrypt);
}

function readIdentity(path: string, io: ProgramIo): string {
  // The error of a missing file would quote the key.
  if (/AGE-SECRET-KEY-1\w{58}/i.test(path)) throw new Error('--identity is the path of a key file, not the key');
  try {
    return io.readFile(path);
  } catch (cause) {
    throw new Error(`--identity: ${messageOf(cause)}`, { cause });
  }
}

/** The point in the flags --at-revision and --at-time, or --to-revision and --to-time. Throws ConfigError. */
export function wantedPoint(
  word: 'at' | 'to',
  { revision, time, history }: Readonly<Record<'revision' | 'time' | 'history', string | undefined>>,
): Wanted {
  if (revision !== undefined && time !== undefined) {
    throw new ConfigError(`give --${word}-revision or --${word}-time, not both`);
  }
  if (revision !== undefined) {
    const inHistory = history === undefined ? undefined : countOf('history', history);
    return { kind: 'revision', revision: countOf(`${word}-revision`, revision), history: inHistory };
  }
  if (history !== undefined) throw new ConfigError(`--history needs --${word}-revision`);
  try {
    return time === undefined ? { kind: 'newest' } : { kind: 'time', time: parseTime(time, Date.now()) };
  } catch (cause) {
    throw new ConfigError(`--${word}-time: ${messageOf(cause)}`, { cause });
  }
}

const CLEAR_LINE = '\r\u001b[K';

/** Runs `work` with a progress line on standard error, if that is a terminal. The line is erased at the end. */
export async function withProgress<T>(io: ProgramIo, work: (progress: OnProgress) => Promise<T>): Promise<T> {
  let shown = '';
  try {
    return await work((step, done, total) => {
      const line = `${step}: ${Math.floor((100 * done) / Math.max(total, 1))}%`;
      if (io.isTerminal !== true || line === shown) return;
      shown = line;
      // The cursor returns to the start, so that a warning overwrites the line.
      io.err(`${CLEAR_LINE}${line}\r`);
    });
  } finally {
    if (shown !== '') io.err(CLEAR_LINE);
  }
}
