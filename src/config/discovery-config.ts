/** The flags for members that find each other. */

import type { FlagFile } from '../tls/index.ts';
import { ConfigError } from './flags/flag.ts';
import { splitUser } from './flags/flag-value.ts';
import type { Settings } from './flags/settings.ts';

export type DiscoveryConfig = ClusterDiscovery | DnsDiscovery;

/** Members register in another cluster, under a token. */
export interface ClusterDiscovery {
  readonly kind: 'cluster';
  readonly token: string;
  readonly endpoints: readonly string[];
  /** For a request, including the connection. */
  readonly responseMsMax: number;
  readonly credentials: { readonly name: string; readonly password: string } | undefined;
  /**
   * For endpoints without http://. Undefined: TLS is used for https:// only, with the system's CAs.
   */
  readonly tls: DiscoveryTls | undefined;
}

export interface DiscoveryTls {
  /** Whether the registry's certificate is checked. */
  readonly verifies: boolean;
  readonly trustedCas: FlagFile | undefined;
  readonly cert: FlagFile | undefined;
  readonly key: FlagFile | undefined;
}

/** SRV records list the members. */
export interface DnsDiscovery {
  readonly kind: 'dns';
  readonly domain: string;
  /** '-NAME' after the service's name, if the domain has several clusters; otherwise ''. */
  readonly suffix: string;
}

/** Throws ConfigError. */
export function discoveryConfig(settings: Settings): DiscoveryConfig | undefined {
  const token = settings.text('discovery-token');
  const endpoints = settings.list('discovery-endpoints');
  if ((token === '') !== (endpoints.length === 0)) {
    throw new ConfigError('both --discovery-token and --discovery-endpoints must be set');
  }
  const domain = settings.text('discovery-srv');
  const serviceName = settings.text('discovery-srv-name');
  if (domain !== '') return { kind: 'dns', domain, suffix: serviceName === '' ? '' : `-${serviceName}` };
  if (endpoints.length === 0) return undefined;
  if (endpoints.includes('')) throw new ConfigError('--discovery-endpoints must not contain empty endpoints');
  return {
    kind: 'cluster',
    token,
    endpoints,
    responseMsMax: settings.number('discovery-dial-timeout') + settings.number('discovery-request-timeout'),
    credentials: credentials(settings),
    tls: tls(settings),
  };
}

function credentials(settings: Settings): ClusterDiscovery['credentials'] {
  const user = settings.text('discovery-user');
  if (user === '') return undefined;
  const given = settings.text('discovery-password');
  if (given !== '') return { name: user, password: given };
  const inline = splitUser(user);
  if (inline === undefined)
    throw new ConfigError('--discovery-user needs a password: user:password, or --discovery-password');
  return inline;
}

function tls(settings: Settings): DiscoveryTls | undefined {
  const file = (flag: string): FlagFile | undefined => settings.file(flag);
  const files = { trustedCas: file('discovery-cacert'), cert: file('discovery-cert'), key: file('discovery-key') };
  const verifies = !settings.boolean('discovery-insecure-skip-tls-verify');
  const isWanted =
    !settings.boolean('discovery-insecure-transport') ||
    Object.values(files).some((given) => given !== undefined) ||
    (!verifies && settings.list('discovery-endpoints').some((endpoint) => endpoint.startsWith('https://')));
  return isWanted ? { ...files, verifies } : undefined;
}
