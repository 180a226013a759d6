/**
 * The addresses of each member of a local cluster. All are on loopback:
 *
 *             clients                 other members call          the member listens at
 *     n1      127.0.0.1:2379          127.0.0.1:2380              127.0.0.11:2380
 *     n2      127.0.0.1:22379         127.0.0.1:22380             127.0.0.12:22380
 *     n3      127.0.0.1:32379         127.0.0.1:32380             127.0.0.13:32380
 *
 * The link proxy is between the address that is called and the one that listens. Without links (on systems other than
 * Linux, which also have no second loopback address) the member itself listens where it is called.
 */

import type { Address } from '../proxy/index.ts';

export interface MemberAddresses {
  readonly name: string;
  /** The scheme of both ports. */
  readonly scheme: 'http' | 'https';
  readonly clientPort: number;
  readonly peerPort: number;
  /** Where the member listens for others. */
  readonly peerListen: Address;
  /** The port of its failpoints, if it has any. */
  readonly failpointPort: number;
}

/** The most members that a local cluster can have. */
export const MEMBERS_MAX = 6;

const LOOPBACK = '127.0.0.1';
const CLIENT_PORT = 2379;
const PEER_PORT = 2380;
const FAILPOINT_PORT = 2381;
const PORTS_BETWEEN = 10_000;

export interface Layout {
  /** The first port, two for each member, instead of 2379, 22379, 32379 and so on. */
  readonly firstPort: number | undefined;
  /** Whether link proxies are between the members. */
  readonly linked: boolean;
  /** Whether both ports speak TLS. */
  readonly secure?: boolean;
}

/** All hosts that members may have. */
export const LOOPBACK_HOSTS: readonly string[] = [
  'localhost',
  '127.0.0.1',
  ...Array.from({ length: MEMBERS_MAX }, (_, i) => linkedHost(i + 1)),
];

/** The addresses of member number `number`, from 1. */
export function addressesOf(number: number, layout: Layout): MemberAddresses {
  // n1 has etcd's ports, the others those of etcd's own local cluster.
  const offset = number === 1 ? 0 : number * PORTS_BETWEEN;
  const { firstPort } = layout;
  const first = firstPort === undefined ? undefined : firstPort + 2 * (number - 1);
  const peerPort = first === undefined ? PEER_PORT + offset : first + 1;
  return {
    name: `n${number}`,
    scheme: layout.secure === true ? 'https' : 'http',
    clientPort: first ?? CLIENT_PORT + offset,
    peerPort,
    peerListen: { host: layout.linked ? linkedHost(number) : LOOPBACK, port: peerPort },
    // After the ports of all members.
    failpointPort: firstPort === undefined ? FAILPOINT_PORT + offset : firstPort + 2 * MEMBERS_MAX + number - 1,
  };
}

/** Where a member listens behind its proxy. */
function linkedHost(number: number): string {
  return `127.0.0.${10 + number}`;
}

export function clientEndpointOf(addresses: MemberAddresses): string {
  return `${LOOPBACK}:${addresses.clientPort}`;
}

export function failpointAddressOf(addresses: MemberAddresses): string {
  return `${LOOPBACK}:${addresses.failpointPort}`;
}

/** Where other members call it. */
export function peerCalledOf(addresses: MemberAddresses): Address {
  return { host: LOOPBACK, port: addresses.peerPort };
}

/** The member's peer URL. */
export function peerUrlOf(addresses: MemberAddresses): string {
  return `${addresses.scheme}://${LOOPBACK}:${addresses.peerPort}`;
}

/** How a member finds its cluster at its first start. */
export interface Joining {
  /** 'n1=http://…,n2=http://…' */
  readonly initialCluster: string;
  readonly state: 'new' | 'existing';
}

/** The flags of a member. */
export function flagsOf(addresses: MemberAddresses, dataDir: string, joining: Joining): readonly string[] {
  const client = `${addresses.scheme}://${clientEndpointOf(addresses)}`;
  return [
    `--name=${addresses.name}`,
    `--data-dir=${dataDir}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${addresses.scheme}://${addresses.peerListen.host}:${addresses.peerListen.port}`,
    `--initial-advertise-peer-urls=${peerUrlOf(addresses)}`,
    `--initial-cluster=${joining.initialCluster}`,
    `--initial-cluster-state=${joining.state}`,
  ];
}
