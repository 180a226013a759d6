/** Reads the command line of a subcommand that has a short, fixed list of flags. */

import { parseArgs } from 'node:util';
import { closest } from '../base/index.ts';
import type { TransportOptions } from '../client/index.ts';
import { type ConfigSources, unquoted } from './flags/environment.ts';
import { ConfigError } from './flags/flag.ts';
import { splitUser } from './flags/flag-value.ts';

export interface CommandFlags<Name extends string> {
  readonly positionals: readonly string[];
  /** The last value of a flag, without quotes and spaces around it. Undefined if the flag is not given. */
  text(name: Name): string | undefined;
  /** Every value of a flag, exactly as it was given. */
  all(name: Name): readonly string[];
  isOn(name: Name): boolean;
}

/** Throws ConfigError. `switches` need no value; `-w` is short for `--write-out`, as in etcdctl. */
export function readCommandFlags<Name extends string>(
  argv: readonly string[],
  valued: readonly Name[],
  switches: readonly Name[] = [],
): CommandFlags<Name> {
  const { tokens, positionals } = parseArgs({
    args: argv.map((word) => word.replace(/^-w(?==|$)/, '--write-out')),
    options: Object.fromEntries(valued.map((name) => [name, { type: 'string' }])),
    strict: false,
    tokens: true,
  });
  const known: readonly string[] = [...valued, ...switches];
  const values = new Map<string, string[]>();
  for (const token of tokens) {
    if (token.kind !== 'option') continue;
    const { name, rawName, value, inlineValue } = token;
    if (!known.includes(name)) {
      const meant = closest(name, known);
      throw new ConfigError(`unknown flag ${rawName}${meant === undefined ? '' : ` (did you mean --${meant}?)`}`);
    }
    if (switches.some((one) => one === name)) {
      if (!/^(?:true|false)$/.test(value ?? 'true')) throw new ConfigError(`--${name} takes true or false`);
    } else if (value === undefined || (!inlineValue && value.startsWith('--'))) {
      throw new ConfigError(`flag needs an argument: --${name}`);
    }
    values.set(name, [...(values.get(name) ?? []), value ?? 'true']);
  }
  const all = (name: Name): readonly string[] => values.get(name) ?? [];
  return {
    positionals,
    all,
    text: (name) => all(name).map(unquoted).at(-1),
    isOn: (name) => all(name).at(-1) === 'true',
  };
}

/** A whole number of 1 or more. Throws ConfigError. */
export function countOf(flag: string, text: string): number {
  if (/^\d{1,15}$/.test(text) && Number(text) > 0) return Number(text);
  throw new ConfigError(`--${flag}: ${JSON.stringify(text)} is not a whole number of 1 or more`);
}

/** The flags with which a command connects to a server. They are etcdctl's, and so are their variables. */
export const CONNECTION_FLAGS = ['endpoints', 'user', 'password', 'cacert', 'cert', 'key'] as const;
type ConnectionFlag = (typeof CONNECTION_FLAGS)[number];

export const CONNECTION_USAGE = `As for etcdctl, also as variables such as ETCDCTL_ENDPOINTS:
  --endpoints '127.0.0.1:2379', --user, --password, --cacert, --cert, --key
`;

/** Throws ConfigError, or the error of a file that cannot be read. */
export function connectionOf(
  flags: Pick<CommandFlags<ConnectionFlag>, 'all'>,
  { environment, readFile }: ConfigSources,
): TransportOptions {
  const setting = (name: ConnectionFlag): string | undefined =>
    flags.all(name).at(-1) ?? (environment[`ETCDCTL_${name.toUpperCase()}`] || undefined);
  const text = (name: ConnectionFlag): string | undefined => {
    const given = setting(name);
    return given && unquoted(given);
  };
  const [ca, cert, key] = (['cacert', 'cert', 'key'] as const).map(text).map((path) => path && readFile(path));
  return {
    endpoints: [text('endpoints') ?? '127.0.0.1:2379'],
    // A password is taken exactly as it is given.
    credentials: credentialsOf(setting('user'), setting('password')),
    tls: (ca ?? cert ?? key) === undefined ? undefined : { ca, cert, key },
  };
}

function credentialsOf(user: string | undefined, password: string | undefined): TransportOptions['credentials'] {
  if (user === undefined) return undefined;
  if (password !== undefined) return { name: unquoted(user), password };
  const inline = splitUser(user);
  if (inline === undefined) throw new ConfigError('--user needs a password, after a colon or in --password');
  return inline;
}
