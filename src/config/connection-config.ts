/** The flags with which a command connects to a server. They are etcdctl's, and so are their variables. */

import type { TransportOptions } from '../client/index.ts';
import type { CommandFlags } from './command-flags.ts';
import { splitUser } from './flags/flag-value.ts';
import { ConfigError } from './flags/note.ts';
import type { ConfigSources } from './replica-config.ts';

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
  const [ca, cert, key] = (['cacert', 'cert', 'key'] as const).map(setting).map((path) => path && readFile(path));
  return {
    endpoints: [setting('endpoints') ?? '127.0.0.1:2379'],
    credentials: credentialsOf(setting('user'), setting('password')),
    tls: (ca ?? cert ?? key) === undefined ? undefined : { ca, cert, key },
  };
}

function credentialsOf(user: string | undefined, password: string | undefined): TransportOptions['credentials'] {
  if (user === undefined) return undefined;
  if (password !== undefined) return { name: user, password };
  const inline = splitUser(user);
  if (inline === undefined) throw new ConfigError('--user needs a password, after a colon or in --password');
  return inline;
}
