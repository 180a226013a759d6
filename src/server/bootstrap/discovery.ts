/** Finds the first members of a cluster when the flags do not list them (--discovery-endpoints, --discovery-srv). */

import { lookup, resolveSrv } from 'node:dns/promises';
import type { Clock, Logger } from '../../base/index.ts';
import type { ServerConfig } from '../../config/index.ts';
import { membersInDns, type Resolver } from './srv-records.ts';

export interface DiscoveryOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Default: the system's. */
  readonly resolver?: Resolver;
}

const SYSTEM: Resolver = {
  resolveSrv,
  addressesOf: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
};

/**
 * Resolves to the configuration with all members. Rejects if they cannot be found: a member never begins a cluster of
 * its own instead.
 */
export async function discovered(config: ServerConfig, options: DiscoveryOptions): Promise<ServerConfig> {
  const { discovery } = config;
  if (discovery === undefined) return config;
  const own = { name: config.name, peerUrls: config.advertisePeerUrls };
  // The registry's code is loaded only if needed, because it contains a client for the whole API.
  const initialCluster =
    discovery.kind === 'dns'
      ? await membersInDns(discovery, own, options.resolver ?? SYSTEM)
      : await (await import('./registry.ts')).membersInRegistry({ ...options, discovery, own });
  const members = initialCluster.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`));
  options.logger.info('found the members of the cluster', { members });
  // The other members know this one by the URLs that they have found.
  const advertisePeerUrls =
    initialCluster.find(({ name }) => name === config.name)?.peerUrls ?? config.advertisePeerUrls;
  return { ...config, initialCluster, advertisePeerUrls };
}
