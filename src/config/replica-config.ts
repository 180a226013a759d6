/**
 * The configuration of `watchraft replica`. A few flags are its own. All others mean the same as for a member, as far
 * as they apply: its addresses, certificates and log.
 */

import { hostname } from 'node:os';
import { keyOf, messageOf } from '../base/index.ts';
import type { ReplicaAttributes, UpstreamUser } from '../replica/index.ts';
import type { CredentialFiles, FlagFile } from '../tls/index.ts';
import { type ConfigSources, type Environment, unquoted } from './flags/environment.ts';
import { ConfigError, type Note } from './flags/flag.ts';
import { variableOf } from './flags/flag-table.ts';
import { parseValue, splitUser } from './flags/flag-value.ts';
import type { Runtime } from './flags/help.ts';
import { parseUrl, ValueError } from './flags/url.ts';
import { parse } from './parse.ts';
import type { ServerConfig } from './server-config.ts';

export const REPLICA_USAGE = `Usage:

  watchraft replica --upstream <urls> [flags]
    A replica in front of a cluster, etcd's or watchraft's: it serves reads and
    watches from its own copy and forwards everything else.

Upstream:
  --upstream ''
    URLs of the cluster's members, separated by commas.
  --prefix '' (may be given several times)
    Copy only keys with this prefix. Calls for others are forwarded.
  --copy-history 'false'
    Copy the cluster's history since its last compaction, too. That slows down
    writes at an etcd while it lasts. Without it, calls for older revisions are
    forwarded.
  --upstream-user ''
    The replica's user, 'name' or 'name:password'. Needed if auth is enabled;
    the user must be allowed to read all keys, also with --prefix.
  --upstream-password-file ''
    A file with the password of that user. It is read again for each login.
  --upstream-trusted-ca-file ''
    CA bundle that verifies the upstream.
  --upstream-cert-file '', --upstream-key-file ''
    Client certificate and key for the upstream.

Of the flags of a member these apply as well (see watchraft --help):
  --listen-client-urls, --listen-metrics-urls, --data-dir, --cert-file,
  --key-file, --trusted-ca-file, --client-cert-auth, --log-level, --log-format,
  --log-outputs, --max-request-bytes, --max-concurrent-streams, --console,
  --quota-response-bytes, --backend-cache-bytes, --audit-log and its flags;
  --name and --advertise-client-urls are shown in the consoles of the cluster

Each flag can be given as a variable: WATCHRAFT_UPSTREAM_USER for
--upstream-user, ETCD_DATA_DIR for --data-dir.
`;

const NOT_ADVERTISED = 'http://localhost:2379';

/** Defaults that differ from a member's. */
const DEFAULTS = [
  ['name', hostname()],
  ['advertise-client-urls', NOT_ADVERTISED],
  ['data-dir', 'replica'],
] as const;

/** The archiver has these too. */
export const UPSTREAM_FLAGS = [
  'upstream',
  'upstream-user',
  'upstream-password-file',
  'upstream-trusted-ca-file',
  'upstream-cert-file',
  'upstream-key-file',
] as const;
const OWN_FLAGS = [...UPSTREAM_FLAGS, 'prefix', 'copy-history'] as const;
type OwnFlag = (typeof OWN_FLAGS)[number];

export interface ReplicaFlags {
  readonly endpoints: readonly string[];
  /** Prefixes of the keys to copy. Empty: all keys. */
  readonly prefixes: readonly string[];
  readonly copiesHistory: boolean;
  readonly credentials: UpstreamUser | undefined;
  readonly files: CredentialFiles;
  /** The flags that it shares with members, with its own defaults. */
  readonly rest: readonly string[];
}

export interface ReplicaConfig extends Omit<ReplicaFlags, 'rest'> {
  readonly server: ServerConfig;
  readonly attributes: ReplicaAttributes;
  readonly notes: readonly Note[];
}

/** What a connection to the upstream needs. */
export type UpstreamConfig = Pick<ReplicaConfig, 'endpoints' | 'credentials' | 'files' | 'server'>;

/** Throws ConfigError. */
export function replicaConfig(
  argv: readonly string[],
  runtime: Runtime,
  { environment, readFile }: ConfigSources,
): ReplicaConfig {
  const { rest, ...own } = readReplicaFlags(argv, environment, readFile);
  const parsed = serverConfigOf(rest, runtime, { environment, readFile });
  const itself = parsed.config.listenClientUrls.find(({ text }) => own.endpoints.includes(text));
  if (itself !== undefined) throw new ConfigError(`--upstream: ${itself.text} is where the replica itself listens`);
  return { ...own, server: parsed.config, attributes: attributesIn(parsed.config), notes: parsed.notes };
}

/** Reads the flags that a command shares with a member. Throws ConfigError. */
export function serverConfigOf(
  argv: readonly string[],
  runtime: Runtime,
  { environment, readFile }: ConfigSources,
): { readonly config: ServerConfig; readonly notes: readonly Note[] } {
  const parsed = parse(argv, environment, readFile, runtime);
  if (parsed.kind === 'serve') return parsed;
  const problem = parsed.stderr.split('\n')[0] || parsed.notes.map(({ fields }) => String(fields['error'])).join('; ');
  throw new ConfigError(problem.replace(/\. See .*$/, ''));
}

function attributesIn({ name, advertiseClientUrls, listenClientUrls }: ServerConfig): ReplicaAttributes {
  const advertised = advertiseClientUrls.filter((url) => url !== NOT_ADVERTISED);
  if (advertised.length > 0) return { name, clientUrls: advertised };
  const reachable = listenClientUrls.filter(({ host }) => host !== '0.0.0.0' && host !== '::');
  return { name, clientUrls: reachable.map(({ text }) => text) };
}

/** `argv` begins after the word `replica`. Throws ConfigError. */
export function readReplicaFlags(
  argv: readonly string[],
  environment: Environment,
  readFile: (path: string) => string,
): ReplicaFlags {
  const { own } = separate(argv);
  // Prefixes and passwords are taken exactly as they are given.
  const exact = (flag: OwnFlag): string => own.get(flag)?.at(-1) ?? environment[ownVariableOf(flag)] ?? '';
  const text = (flag: OwnFlag): string => unquoted(exact(flag));
  const endpoints = endpointsOf(text('upstream'));
  const hasTls = endpoints.some((url) => url.startsWith('https:'));
  const file = (flag: OwnFlag): FlagFile | undefined => {
    if (text(flag) === '') return undefined;
    if (!hasTls) throw new ConfigError(`--${flag} is of no use: no URL in --upstream begins with https://`);
    return { flag, path: text(flag) };
  };
  return {
    endpoints,
    // A key is bytes; the typed text is UTF-8.
    prefixes: (own.get('prefix') ?? [exact('prefix')])
      .filter((prefix) => prefix !== '')
      .map((prefix) => keyOf(Buffer.from(prefix))),
    copiesHistory: switchOf('copy-history', text('copy-history')),
    credentials: credentialsOf(exact('upstream-user'), text('upstream-password-file'), environment, readFile),
    files: {
      cert: file('upstream-cert-file'),
      key: file('upstream-key-file'),
      trustedCas: file('upstream-trusted-ca-file'),
    },
    rest: sharedFlags(argv, environment),
  };
}

/** 'upstream-user' -> 'WATCHRAFT_UPSTREAM_USER' */
export const ownVariableOf = (flag: string): string => `WATCHRAFT_${flag.toUpperCase().replaceAll('-', '_')}`;

/** The flags that a replica shares with members, with its own defaults. deploy/health.mjs uses it too. */
export function sharedFlags(argv: readonly string[], environment: Environment): readonly string[] {
  const defaults = DEFAULTS.filter(([flag]) => !environment[variableOf(flag)]);
  return [...defaults.map(([flag, value]) => `--${flag}=${value}`), ...separate(argv).rest];
}

/** Separates the replica's own flags from the others. */
function separate(argv: readonly string[]): { own: ReadonlyMap<string, readonly string[]>; rest: readonly string[] } {
  const own = new Map<string, readonly string[]>();
  const rest: string[] = [];
  const words = argv.values();
  for (const word of words) {
    // Like etcd's flags, these may begin with one dash.
    const [, name, inline] = /^--?([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    const flag = OWN_FLAGS.find((one) => one === name);
    if (flag === undefined) {
      rest.push(word);
      continue;
    }
    const value = inline ?? (flag === 'copy-history' ? 'true' : words.next().value);
    if (value === undefined) throw new ConfigError(`flag needs an argument: --${flag}`);
    own.set(flag, [...(own.get(flag) ?? []), value]);
  }
  return { own, rest };
}

function switchOf(flag: OwnFlag, text: string): boolean {
  try {
    return text !== '' && parseValue({ type: 'boolean' }, text) === true;
  } catch (error) {
    if (error instanceof ValueError) throw new ConfigError(`--${flag}: ${error.message}`, { cause: error });
    throw error;
  }
}

function endpointsOf(text: string): readonly string[] {
  const given = text.split(',').map((one) => one.trim());
  const urls = given.filter((one) => one !== '');
  if (urls.length === 0) throw new ConfigError('--upstream is wanted: the URLs of the cluster to be in front of');
  return urls.map((url) => {
    try {
      // etcdctl accepts an endpoint without a scheme as well.
      const { scheme, host, port } = parseUrl(url.includes('://') ? url : `http://${url}`);
      if (scheme !== 'http' && scheme !== 'https') throw new ValueError(`${url} is neither http:// nor https://`);
      return `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}`;
    } catch (error) {
      if (error instanceof ValueError) throw new ConfigError(`--upstream: ${error.message}`, { cause: error });
      throw error;
    }
  });
}

function credentialsOf(
  user: string,
  passwordFile: string,
  environment: Environment,
  readFile: (path: string) => string,
): UpstreamUser | undefined {
  const inline = splitUser(user);
  if (inline !== undefined) return inline;
  const name = unquoted(user);
  if (name === '') return undefined;
  const password = environment['WATCHRAFT_UPSTREAM_PASSWORD'];
  if (passwordFile === '') {
    if (password === undefined) {
      throw new ConfigError('--upstream-user: a password is wanted, behind a colon or in --upstream-password-file');
    }
    return { name, password };
  }
  const read = (): string => {
    try {
      // The line end that editors add is not part of the password.
      return readFile(passwordFile).replace(/\r?\n$/, '');
    } catch (error) {
      throw new ConfigError(`--upstream-password-file: ${messageOf(error)}`, { cause: error });
    }
  };
  // A file that cannot be read ends the start. Later it is read again for each login.
  read();
  return { name, password: read };
}
