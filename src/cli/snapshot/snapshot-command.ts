/**
 * The counterpart of `etcdutl snapshot`, for files that `etcdctl snapshot save` has fetched from etcd or from
 * watchraft:
 *
 *     watchraft snapshot status FILE [-w simple|table|json|fields]
 *     watchraft snapshot restore FILE --data-dir DIR --name n1 --initial-cluster n1=http://…,n2=…
 *         --initial-advertise-peer-urls http://… [--initial-cluster-token T] [--wal-dir DIR]
 *         [--bump-revision N --mark-compacted] [--skip-hash-check]
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type Logger, messageOf } from '../../base/index.ts';
import { ConfigError, parseValue } from '../../config/index.ts';
import { createLogger } from '../../ops/index.ts';
import type { ProgramIo } from '../command.ts';
import { restoreFile } from './snapshot-restore.ts';
import { snapshotStatus } from './snapshot-status.ts';

export const SNAPSHOT_USAGE = `Usage:

  watchraft snapshot status <file> [-w simple|table|json|fields]
    What a saved snapshot holds. The file may be one of etcd 3.4 or later.

  watchraft snapshot restore <file> --data-dir <path> --name <name>
      --initial-cluster <members> --initial-advertise-peer-urls <urls>
      [--initial-cluster-token <token>] [--wal-dir <path>]
      [--bump-revision <n> --mark-compacted] [--skip-hash-check]
    A new member's data directory from a saved snapshot, of watchraft or of etcd.
    Each member of the new cluster is made from the same file. For a copy of
    etcd's member/snap/db, which has no hash, give --skip-hash-check. <file> may
    also be the data directory of a replica that does not run.

  watchraft snapshot restore <archive> --data-dir <path> ... | --to-file <path>
      [--at-revision <n> [--history <n>] | --at-time <time>] [--identity <file>]
    The same from a point of an archive, a directory or s3://bucket/prefix; by
    default from the newest. --to-file writes an etcd snapshot file instead.
    A time is like '2026-12-26 09:30' (local), '2026-12-26T09:30:00Z' or
    '15m ago'. --identity is the age key file for an encrypted archive.
`;

/** etcdutl's exit codes. */
const EXIT_ERROR = 1;
const EXIT_BAD_ARGUMENTS = 128;

const FORMATS = ['simple', 'table', 'json', 'fields'] as const;

/** The command line is invalid. */
class UsageError extends Error {}

export interface CommandIo extends ProgramIo {
  readonly logger: Logger;
}

/** Runs the command in a process that does nothing else. */
export function snapshotProgram(argv: readonly string[], io: ProgramIo): Promise<number> {
  return snapshotCommand(argv, {
    ...io,
    logger: createLogger({ level: 'info', format: 'json', outputs: ['default'] }),
  });
}

/** `argv` begins after the word `snapshot`. Resolves to the exit code. */
export async function snapshotCommand(argv: readonly string[], io: CommandIo): Promise<number> {
  const { out, err } = io;
  if (argv.includes('--help') || argv.includes('-h')) {
    out(SNAPSHOT_USAGE);
    return 0;
  }
  try {
    const line = read(argv);
    if (line.verb === 'restore') await restore(line, io);
    else out(await snapshotStatus(line.file, formatOf(line.values['write-out'])));
    return 0;
  } catch (error) {
    const isBadLine = error instanceof UsageError || error instanceof ConfigError || error instanceof TypeError;
    err(`Error: ${messageOf(error)}\n${isBadLine ? `\n${SNAPSHOT_USAGE}` : ''}`);
    return isBadLine ? EXIT_BAD_ARGUMENTS : EXIT_ERROR;
  }
}

async function restore({ file, values, server }: SnapshotArguments, io: CommandIo): Promise<void> {
  const request = { file, server, logger: io.logger, ...restoreOptions(values) };
  const { 'at-revision': revision, 'at-time': time, history, identity, 'to-file': toFile } = values;
  const hasArchiveFlag = [revision, time, history, identity, toFile].some((value) => value !== undefined);
  if (!hasArchiveFlag && !file.includes('://') && !existsSync(join(file, 'archive.json'))) {
    return await restoreFile(request);
  }
  const { buildSnapshot, saveSnapshot } = await import('../archive/archive-restore.ts');
  const point = { location: file, revision, time, history, identity };
  if (toFile === undefined) {
    // The restore bumps the revision, as it does for any snapshot.
    return await restoreFile({ ...request, build: (handle) => buildSnapshot(point, { handle, bump: 0 }, io) });
  }
  if (server.length > 0) throw new UsageError(`--to-file makes no member, so ${server[0]} does not apply`);
  await saveSnapshot(point, toFile, request.bump, io);
}

/** Flags with the same meaning as for a server. */
const SERVER_FLAGS = [
  'data-dir',
  'wal-dir',
  'name',
  'initial-cluster',
  'initial-cluster-token',
  'initial-advertise-peer-urls',
] as const;

const SWITCH = /^--(?:mark-compacted|skip-hash-check)$/;

type Values = Readonly<Record<string, string | undefined>>;

interface SnapshotArguments {
  readonly verb: 'status' | 'restore';
  readonly file: string;
  readonly values: Values;
  /** In the form of a server's command line. */
  readonly server: readonly string[];
}

function read(argv: readonly string[]): SnapshotArguments {
  const text = { type: 'string' } as const;
  const { values, positionals } = parseArgs({
    // etcdutl takes -w=json, and a switch with a value or without. parseArgs has neither.
    args: argv.map((word) => word.replace(/^-w=/, '--write-out=').replace(SWITCH, '$&=true')),
    allowPositionals: true,
    options: {
      'data-dir': text,
      'wal-dir': text,
      name: text,
      'initial-cluster': text,
      'initial-cluster-token': text,
      'initial-advertise-peer-urls': text,
      'bump-revision': text,
      'mark-compacted': text,
      'skip-hash-check': text,
      'at-revision': text,
      'at-time': text,
      history: text,
      identity: text,
      'to-file': text,
      // A flag of etcdutl without effect: the file is read in chunks, not mapped into memory.
      'initial-memory-map-size': text,
      'write-out': { type: 'string', short: 'w' },
    },
  });
  const [verb, file, ...rest] = positionals;
  if (verb !== 'status' && verb !== 'restore') throw new UsageError('snapshot status or snapshot restore is wanted');
  if (rest.length > 0 && values['at-time'] !== undefined) throw new UsageError('put quotes around the time');
  if (file === undefined || rest.length > 0) throw new UsageError(`snapshot ${verb} requires exactly one argument`);
  const server = SERVER_FLAGS.flatMap((name) => (values[name] === undefined ? [] : [`--${name}=${values[name]}`]));
  return { verb, file, values, server };
}

function formatOf(text: string | undefined): (typeof FORMATS)[number] {
  const format = FORMATS.find((known) => known === (text ?? 'simple'));
  if (format === undefined) throw new UsageError(`unknown output format '${String(text)}'`);
  return format;
}

function restoreOptions(values: Values): { bump: number; checksHash: boolean } {
  const text = values['bump-revision'] ?? '0';
  const bump = Number(text);
  if (!/^\d{1,15}$/.test(text)) throw new UsageError(`--bump-revision: a number of revisions is wanted, not '${text}'`);
  if (bump > 0 !== isOn(values, 'mark-compacted')) {
    throw new UsageError('--bump-revision and --mark-compacted go together: what lies between must not be read');
  }
  return { bump, checksHash: !isOn(values, 'skip-hash-check') };
}

function isOn(values: Values, name: string): boolean {
  try {
    return parseValue({ type: 'boolean' }, values[name] ?? 'false') === true;
  } catch (error) {
    throw new UsageError(`--${name}: ${messageOf(error)}`, { cause: error });
  }
}
