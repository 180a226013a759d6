/** Reads the configuration of a replica from its flags, its variables and a file. */

import type { ReplicaAttributes } from '../replica/index.ts';
import type { Environment } from './flags/environment.ts';
import { ConfigError, type Note } from './flags/note.ts';
import type { Runtime } from './flags/usage.ts';
import { parse } from './parse.ts';
import { NOT_ADVERTISED, type ReplicaFlags, readReplicaFlags } from './replica-flags.ts';
import type { ServerConfig } from './server-config.ts';

export interface ReplicaConfig extends Omit<ReplicaFlags, 'rest'> {
  readonly server: ServerConfig;
  readonly attributes: ReplicaAttributes;
  readonly notes: readonly Note[];
}

/** What a connection to the upstream needs. */
export type UpstreamConfig = Pick<ReplicaConfig, 'endpoints' | 'credentials' | 'files' | 'server'>;

export interface ConfigSources {
  readonly environment: Environment;
  readonly readFile: (path: string) => string;
}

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
