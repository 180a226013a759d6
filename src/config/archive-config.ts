/** The flags of `watchraft archive`: its own, the replica's upstream flags, and a member's for the log and metrics. */

import { type ArchiverSettings, parseSpan } from '../archive/index.ts';
import { countOf, readCommandFlags } from './command-flags.ts';
import { type ConfigSources, unquoted } from './flags/environment.ts';
import { ConfigError } from './flags/flag.ts';
import { variableOf } from './flags/flag-table.ts';
import type { Runtime } from './flags/help.ts';
import { isSecure } from './flags/url.ts';
import {
  ownVariableOf,
  readReplicaFlags,
  serverConfigOf,
  UPSTREAM_FLAGS,
  type UpstreamConfig,
} from './replica-config.ts';

export const ARCHIVE_USAGE = `Usage:

  watchraft archive --upstream <urls> --to <directory | s3://bucket/prefix> [flags]
    Back up a cluster of etcd or watchraft continuously.

  watchraft archive status <archive> [--verify [--identity <file>]] [-w json]
    Show the restorable ranges, gaps, lag and size. --verify reads every file.

To restore, see 'watchraft snapshot --help' and 'watchraft revert --help'.

Archive:
  --flush-interval '3s'
    How long a change may wait before it is written.
  --base-interval '6h'
    The time between base snapshots.
  --retention '7d'
    How far back points stay restorable.
  --max-catch-up '100000'
    Further behind than this many revisions, take a new base and record a gap.
  --recipient '' (may be given several times)
    Encrypt to this age public key.

Upstream, as for 'watchraft replica':
  --upstream, --upstream-user (needs the role root), --upstream-password-file,
  --upstream-trusted-ca-file, --upstream-cert-file, --upstream-key-file

As for a member:
  --listen-metrics-urls (/metrics, /readyz, /livez), --log-level, --log-format,
  --log-outputs

Each flag can be given as a variable: WATCHRAFT_BASE_INTERVAL for
--base-interval, ETCD_LOG_LEVEL for --log-level. S3 is configured by
AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL, or
by the files in ~/.aws.
`;

const OWN_FLAGS = ['to', 'flush-interval', 'base-interval', 'retention', 'max-catch-up', 'recipient'] as const;
const MEMBER_FLAGS = ['listen-metrics-urls', 'log-level', 'log-format', 'log-outputs'] as const;

const INTERVAL_MS_MIN = 10;

export interface ArchiveConfig extends UpstreamConfig, ArchiverSettings {
  readonly to: string;
  readonly recipients: readonly string[];
}

/** `argv` begins after the word `archive`. Throws ConfigError. */
export function archiveConfig(argv: readonly string[], runtime: Runtime, sources: ConfigSources): ArchiveConfig {
  const { environment, readFile } = sources;
  const flags = readCommandFlags(argv, [...OWN_FLAGS, ...UPSTREAM_FLAGS, ...MEMBER_FLAGS]);
  if (flags.positionals.length > 0) throw new ConfigError(`unknown command ${JSON.stringify(flags.positionals[0])}`);
  const given = (names: readonly (typeof UPSTREAM_FLAGS | typeof MEMBER_FLAGS)[number][]): string[] =>
    names.flatMap((name) => flags.all(name).map((value) => `--${name}=${value}`));
  const text = (name: (typeof OWN_FLAGS)[number] | 'upstream'): string =>
    flags.text(name) ?? unquoted(environment[ownVariableOf(name)] ?? '');
  const span = (name: (typeof OWN_FLAGS)[number], initial: string): number => {
    const ms = parseSpan(text(name) || initial);
    if (ms !== undefined && ms >= INTERVAL_MS_MIN) return ms;
    throw new ConfigError(
      `--${name}: ${JSON.stringify(text(name))} is not a duration of 10ms or more, like ${initial}`,
    );
  };
  if (text('upstream') === '') throw new ConfigError('--upstream is required: the URLs of the cluster to back up');
  if (text('to') === '') throw new ConfigError('--to is required: a directory, or s3://bucket/prefix');
  const { endpoints, credentials, files } = readReplicaFlags(given(UPSTREAM_FLAGS), environment, readFile);
  // An archiver often runs with the environment of a member, whose other variables do not apply.
  const variables = Object.fromEntries(MEMBER_FLAGS.map(variableOf).map((name) => [name, environment[name]]));
  const { config: server } = serverConfigOf(given(MEMBER_FLAGS), runtime, { environment: variables, readFile });
  if (server.listenMetricsUrls.some(isSecure)) throw new ConfigError('--listen-metrics-urls: only http:// is served');
  const recipients = flags.all('recipient').length > 0 ? flags.all('recipient').map(unquoted) : [text('recipient')];
  if (flags.all('recipient').length > 0 && recipients.includes('')) throw new ConfigError('--recipient is empty');
  return {
    endpoints,
    credentials,
    files,
    server,
    to: text('to'),
    recipients: recipients.flatMap((list) => list.split(/[\s,]+/)).filter((key) => key !== ''),
    flushIntervalMs: span('flush-interval', '3s'),
    baseIntervalMs: span('base-interval', '6h'),
    retentionMs: span('retention', '7d'),
    catchUpRevisionsMax: countOf('max-catch-up', text('max-catch-up') || '100000'),
  };
}
