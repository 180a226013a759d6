/** Finds the first members of a cluster when the flags do not list them (--discovery-endpoints, --discovery-srv). */

import { lookup, resolveSrv } from 'node:dns/promises';
import { isIP } from 'node:net';
import { type Clock, type Logger, messageOf } from '../../base/index.ts';
import type { DnsDiscovery, InitialMember, ServerConfig } from '../../config/index.ts';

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

/** node:dns/promises is one; tests have a server of their own. */
export interface Resolver {
  resolveSrv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>;
  /** The addresses of a host; rejects if there are none. */
  addressesOf(host: string): Promise<readonly string[]>;
}

const SERVICES = [
  ['https', '_etcd-server-ssl'],
  ['http', '_etcd-server'],
] as const;

/**
 * A cluster whose members are in the DNS: each has a record of the service.
 *
 *     _etcd-server-ssl._tcp.example.org   SRV  0 0 2380 n1.example.org       a member at https://n1.example.org:2380
 *     _etcd-server._tcp.example.org       SRV  0 0 2380 n1.example.org       the same at http://
 *
 * A member finds itself by its address: the records do not say who has which name.
 *
 * All members. Rejects with an Error that says why there are none, or why `own` is none of them.
 */
export async function membersInDns(
  { domain, suffix }: DnsDiscovery,
  own: InitialMember,
  resolver: Resolver,
): Promise<InitialMember[]> {
  const problems: string[] = [];
  const urls: string[] = [];
  for (const [scheme, service] of SERVICES) {
    const record = `${service}${suffix}._tcp.${domain}`;
    try {
      for (const { name, port } of await resolver.resolveSrv(record)) {
        urls.push(`${scheme}://${name.replace(/\.$/, '')}:${port}`);
      }
    } catch (error) {
      problems.push(`${record}: ${messageOf(error)}`);
    }
  }
  if (urls.length === 0) throw new Error(`no SRV record names a member (${problems.join('; ')})`);
  // Every member has to come to the same list, in whatever order its records come.
  const known = [...new Set(urls)].sort();
  // A host that has no address yet is no error, unless that keeps this member from finding itself.
  const failedLookups = new Set<string>();
  const addressesOf = (host: string): Promise<readonly string[]> =>
    resolver.addressesOf(host).catch((error: unknown) => {
      failedLookups.add(messageOf(error));
      return [];
    });
  const ownHostPorts = new Set((await Promise.all(own.peerUrls.map((url) => hostPortsOf(url, addressesOf)))).flat());
  const isOwn = await Promise.all(
    known.map(async (url) => (await hostPortsOf(url, addressesOf)).some((hostPort) => ownHostPorts.has(hostPort))),
  );
  if (!isOwn.includes(true)) {
    const lookups = failedLookups.size === 0 ? '' : `. Failed lookups: ${[...failedLookups].join('; ')}`;
    throw new Error(
      `none of the SRV records (${known.join(', ')}) is this member: --initial-advertise-peer-urls=${own.peerUrls.join(',')}${lookups}`,
    );
  }
  const ownUrls = known.filter((_, at) => isOwn[at]);
  const first = isOwn.indexOf(true);
  return known.flatMap((url, at): InitialMember[] => {
    if (at === first) return [{ name: own.name, peerUrls: ownUrls }];
    return isOwn[at] === true ? [] : [{ name: url, peerUrls: [url] }];
  });
}

/** 'http 10.0.0.1 2380', for each address of the host; and one with its name, which needs no lookup. */
async function hostPortsOf(url: string, addressesOf: Resolver['addressesOf']): Promise<readonly string[]> {
  const { protocol, hostname, port } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, '');
  const found = isIP(host) === 0 ? await addressesOf(host) : [];
  return [host, ...found].map((address) => `${protocol} ${address} ${port}`);
}
