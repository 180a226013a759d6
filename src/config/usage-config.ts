/** The flags of `watchraft usage` and `watchraft top`. */

import { keyOf } from '../base/index.ts';
import type { TransportOptions } from '../client/index.ts';
import type { UsageQuery } from '../mvcc/index.ts';
import { USAGE_DEPTH_MAX, USAGE_LIMIT_MAX } from '../rpc/index.ts';
import {
  CONNECTION_FLAGS,
  CONNECTION_USAGE,
  type CommandFlags,
  connectionOf,
  countOf,
  readCommandFlags,
} from './command-flags.ts';
import type { ConfigSources } from './flags/environment.ts';
import { ConfigError } from './flags/flag.ts';

export const USAGE_COMMAND_USAGE: string = `Usage:

  watchraft usage [flags]
  watchraft usage <snapshot file> [flags]
    Show what fills the store of a member, a replica or a saved snapshot: the
    largest prefixes, the largest keys, and the keys that change most.

  --prefix ''
    Count only the keys with this prefix.
  --depth '2'
    Levels of prefixes to list below it, at most ${USAGE_DEPTH_MAX}. A level ends with a slash.
  --limit '20'
    Rows in each list, at most ${USAGE_LIMIT_MAX}.
  -w, --write-out 'table'
    table or json.

${CONNECTION_USAGE}`;

export const TOP_USAGE: string = `Usage:

  watchraft top [flags]
    Show the clients of one member or replica, the busiest first, and its most
    expensive recent requests. In a terminal it refreshes until Ctrl-C.

  --once
    Print once and exit, as it does when the output is not a terminal.
  -w, --write-out 'table'
    table, or json, which prints once.

${CONNECTION_USAGE}`;

type Format = 'table' | 'json';

export interface UsageConfig {
  /** A server, or the path of a snapshot. */
  readonly source: TransportOptions | string;
  readonly query: UsageQuery;
  readonly format: Format;
}

export interface TopConfig {
  readonly connection: TransportOptions;
  readonly format: Format;
  readonly isOnce: boolean;
}

/** `argv` begins after the word `usage`. Throws ConfigError, or the error of a file that cannot be read. */
export function usageConfig(argv: readonly string[], sources: ConfigSources): UsageConfig {
  const flags = readCommandFlags(argv, ['prefix', 'depth', 'limit', 'write-out', ...CONNECTION_FLAGS]);
  const [path, extra] = flags.positionals;
  if (extra !== undefined) throw new ConfigError(`unexpected argument ${JSON.stringify(extra)}`);
  if (path !== undefined && flags.all('endpoints').length > 0) {
    throw new ConfigError(`give a snapshot file (${JSON.stringify(path)}) or --endpoints, not both`);
  }
  const count = (flag: 'depth' | 'limit', initial: string, max: number): number => {
    const value = countOf(flag, flags.text(flag) ?? initial);
    if (value > max) throw new ConfigError(`--${flag} is at most ${max}`);
    return value;
  };
  return {
    source: path ?? connectionOf(flags, sources),
    query: {
      prefix: keyOf(Buffer.from(flags.all('prefix').at(-1) ?? '')),
      depth: count('depth', '2', USAGE_DEPTH_MAX),
      limit: count('limit', '20', USAGE_LIMIT_MAX),
    },
    format: formatOf(flags),
  };
}

/** `argv` begins after the word `top`. Throws like usageConfig. */
export function topConfig(argv: readonly string[], sources: ConfigSources): TopConfig {
  const flags = readCommandFlags(argv, ['write-out', ...CONNECTION_FLAGS], ['once']);
  const [extra] = flags.positionals;
  if (extra !== undefined) throw new ConfigError(`unexpected argument ${JSON.stringify(extra)}`);
  const connection = connectionOf(flags, sources);
  if (String(connection.endpoints).includes(',')) {
    throw new ConfigError('each server knows only its own clients: give one in --endpoints');
  }
  return { connection, format: formatOf(flags), isOnce: flags.isOn('once') };
}

function formatOf(flags: Pick<CommandFlags<'write-out'>, 'text'>): Format {
  const format = flags.text('write-out')?.toLowerCase() ?? 'table';
  if (format === 'table' || format === 'json') return format;
  throw new ConfigError(`--write-out is table or json, not ${JSON.stringify(format)}`);
}
