/** The flags of `watchraft revert`. */

import type { Bytes } from '../base/index.ts';
import type { TransportOptions } from '../client/index.ts';
import { CONNECTION_FLAGS, CONNECTION_USAGE, connectionOf, countOf, readCommandFlags } from './command-flags.ts';
import type { ConfigSources } from './flags/environment.ts';
import { ConfigError } from './flags/flag.ts';

export const REVERT_USAGE: string = `Usage:

  watchraft revert --prefix <prefix> --to-revision <n> [--from <archive>] [--apply]
  watchraft revert --prefix <prefix> --to-time <time> --from <archive> [--apply]
    Put the keys of one prefix of a live cluster back to an earlier point, with
    ordinary writes. A key that changes meanwhile is left alone.

  --apply
    Write. Without it, the command only prints what would change.
  --from ''
    An archive to read the point from. Default: the cluster's own history.
  --to-time ''
    Like '2026-12-26 09:30' (local time), '2026-12-26T09:30:00Z' or '15m ago'.
  --history ''
    Which history of the archive is meant, if it has the revision twice.
  --identity ''
    The age key file for an encrypted archive.
  --max-txn-ops '128'
    The cluster's limit on the operations in one transaction.

${CONNECTION_USAGE}`;

const OWN_FLAGS = ['prefix', 'to-revision', 'to-time', 'history', 'from', 'identity', 'max-txn-ops'] as const;

export interface RevertConfig {
  readonly connection: TransportOptions;
  readonly prefix: Bytes;
  readonly revision: string | undefined;
  readonly time: string | undefined;
  readonly history: string | undefined;
  readonly from: string | undefined;
  readonly identity: string | undefined;
  readonly operationsMax: number;
  readonly applies: boolean;
}

/** `argv` begins after the word `revert`. Throws ConfigError, or the error of a file that cannot be read. */
export function revertConfig(argv: readonly string[], sources: ConfigSources): RevertConfig {
  const flags = readCommandFlags(argv, [...OWN_FLAGS, ...CONNECTION_FLAGS], ['apply']);
  if (flags.positionals.length > 0) {
    throw new ConfigError(
      `unexpected argument ${JSON.stringify(flags.positionals[0])}: put quotes around a value with spaces`,
    );
  }
  const [prefix = '', ...morePrefixes] = flags.all('prefix');
  // An unset shell variable must not revert the whole store.
  if (prefix === '' || morePrefixes.length > 0) throw new ConfigError('exactly one --prefix is required, not empty');
  const [revision, time, from] = [flags.text('to-revision'), flags.text('to-time'), flags.text('from')];
  if (revision === undefined && time === undefined) throw new ConfigError('--to-revision or --to-time is required');
  if (from === undefined && (time ?? flags.text('history')) !== undefined) {
    throw new ConfigError('--to-time and --history need an archive in --from: a cluster does not record times');
  }
  return {
    connection: connectionOf(flags, sources),
    prefix: Buffer.from(prefix),
    revision,
    time,
    history: flags.text('history'),
    from,
    identity: flags.text('identity'),
    operationsMax: countOf('max-txn-ops', flags.text('max-txn-ops') ?? '128'),
    applies: flags.isOn('apply'),
  };
}
