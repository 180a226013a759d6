/**
 * A cluster whose members are in the DNS: each has a record of the service.
 *
 *     _etcd-server-ssl._tcp.example.org   SRV  0 0 2380 n1.example.org       a member at https://n1.example.org:2380
 *     _etcd-server._tcp.example.org       SRV  0 0 2380 n1.example.org       the same at http://
 *
 * A member finds itself by its address: the records do not say who has which name.
 */

import { isIP } from 'node:net';
import { messageOf } from '../../base/index.ts';
import type { DnsDiscovery, InitialMember } from '../../config/index.ts';

/** node:dns/promises is one; tests have a server of their own. */
export interface Resolver {
  resolveSrv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>;
  /** The addresses of a host; rejects if there are none. */
  addressesOf(host: string): Promise<readonly string[]>;
}

export interface OwnMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
}

const SERVICES = [
  ['https', '_etcd-server-ssl'],
  ['http', '_etcd-server'],
] as const;

/** All members. Rejects with an Error that says why there are none, or why `own` is none of them. */
export async function membersInDns(
  { domain, suffix }: DnsDiscovery,
  own: OwnMember,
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
