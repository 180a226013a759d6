/** The options of each member of an embedded server: its name, its directory, its addresses. */

import { readdir } from 'node:fs/promises';
import type { Server } from 'node:net';
import { join, resolve } from 'node:path';
import { type MemberUrl, parseUrls } from '../config/index.ts';
import { errorCode } from '../storage/index.ts';
import { holdPort } from '../wire/index.ts';
import { wrongOption } from './options.ts';
import type { FlagOptions, ServerOptions } from './server-options.ts';

const MEMBERS_MAX = 7;

/** Options that several members cannot have in common. */
const OF_ONE_MEMBER = [
  'name',
  'walDir',
  'listenClientUrls',
  'listenClientHttpUrls',
  'listenPeerUrls',
  'listenMetricsUrls',
  'advertiseClientUrls',
  'initialAdvertisePeerUrls',
  'initialCluster',
  'initialClusterState',
  'discoveryEndpoints',
  'discoverySrv',
  'forceNewCluster',
] as const satisfies readonly (keyof FlagOptions)[];

export interface MemberPlan extends FlagOptions {
  readonly dataDir: string;
  readonly advertiseClientUrls: readonly string[];
  readonly initialAdvertisePeerUrls: readonly string[];
}

/** `dataDir` is the server's. Rejects with a TypeError for options that contradict each other. */
export async function plansOf(options: ServerOptions, dataDir: string, ports: HeldPorts): Promise<MemberPlan[]> {
  const { members = 1, ...flags } = options;
  if (!Number.isInteger(members) || members < 1 || members > MEMBERS_MAX) {
    throw new TypeError(`members is a whole number from 1 to ${MEMBERS_MAX}, not ${JSON.stringify(members)}`);
  }
  await checkDirectory(dataDir, members);
  if (members === 1) return [await planOf(flags, dataDir, ports)];
  const own = OF_ONE_MEMBER.find((name) => flags[name] !== undefined);
  if (own !== undefined) throw new TypeError(`the option ${own} is for one member, not for ${members}`);
  const plans: MemberPlan[] = [];
  for (const name of namesOf(members)) plans.push(await planOf({ ...flags, name }, join(dataDir, name), ports));
  const initialCluster = plans
    .flatMap(({ name, initialAdvertisePeerUrls: urls }) => urls.map((url) => `${name}=${url}`))
    .join();
  return plans.map((plan) => ({ ...plan, initialCluster }));
}

const namesOf = (members: number): string[] => Array.from({ length: members }, (_, at) => `n${at + 1}`);

async function planOf(flags: FlagOptions, dataDir: string, ports: HeldPorts): Promise<MemberPlan> {
  const { walDir, listenMetricsUrls = [], listenClientHttpUrls = [] } = flags;
  const isSecure = flags.certFile !== undefined || flags.autoTls === true;
  const isSecureForPeers = flags.peerCertFile !== undefined || flags.peerAutoTls === true;
  const { listenClientUrls = anywhere(isSecure), listenPeerUrls = anywhere(isSecureForPeers) } = flags;
  const filled = async (name: keyof FlagOptions, urls: string | readonly string[]): Promise<string[]> => {
    try {
      return await ports.fill(urls);
    } catch (error) {
      throw wrongOption(name, urls, error);
    }
  };
  const clientUrls = await filled('listenClientUrls', listenClientUrls);
  if (clientUrls.length === 0) throw wrongOption('listenClientUrls', listenClientUrls, 'no client could reach it');
  const peerUrls = await filled('listenPeerUrls', listenPeerUrls);
  return {
    ...flags,
    dataDir,
    // The program may change its working directory.
    walDir: typeof walDir === 'string' && walDir !== '' ? resolve(walDir) : walDir,
    listenClientUrls: clientUrls,
    listenPeerUrls: peerUrls,
    listenMetricsUrls: await filled('listenMetricsUrls', listenMetricsUrls),
    listenClientHttpUrls: await filled('listenClientHttpUrls', listenClientHttpUrls),
    advertiseClientUrls: listOf(flags.advertiseClientUrls) ?? reachable(clientUrls),
    initialAdvertisePeerUrls: listOf(flags.initialAdvertisePeerUrls) ?? reachable(peerUrls),
  };
}

const anywhere = (isSecure: boolean): string => `${isSecure ? 'https' : 'http'}://127.0.0.1:0`;

/** Lists are arrays, or text with commas. */
const listOf = (given: string | readonly string[] | undefined): string[] | undefined =>
  given === undefined ? undefined : [given].flat().join().split(',');

/** Rejects if the directory has the data of another number of members, because that data would seem to be lost. */
async function checkDirectory(dataDir: string, members: number): Promise<void> {
  const found = await readdir(dataDir).catch((error: unknown): string[] => {
    if (errorCode(error) === 'ENOENT') return [];
    throw error;
  });
  const before = found.includes('member') ? 1 : found.filter((name) => /^n\d$/.test(name)).length;
  if (before === 0 || before === members) return;
  throw new Error(`${dataDir} holds the data of ${before} member${before === 1 ? '' : 's'}, not of ${members}`);
}

const ANY_HOST: ReadonlySet<string> = new Set(['', '0.0.0.0', '::']);

/**
 * Free ports for servers. A member must name its addresses before it listens there. So a free port is found first, and
 * held until the member listens:
 *
 *     http://127.0.0.1:0   ->   http://127.0.0.1:41873
 */
export class HeldPorts {
  /** By URL. */
  readonly #held = new Map<string, Server>();

  /**
   * Returns the URLs with free ports in place of port 0. Rejects with a ValueError for a wrong URL, and with an Error
   * if a host is not on this machine.
   */
  async fill(urls: string | readonly string[]): Promise<string[]> {
    const filled: string[] = [];
    for (const url of parseUrls([urls].flat().join())) filled.push(url.port === 0 ? await this.#hold(url) : url.text);
    return filled;
  }

  /** Adds the held ports to the URLs, so that the listener at a URL takes over its port. */
  handOver(urls: readonly MemberUrl[]): MemberUrl[] {
    return urls.map((url) => {
      const held = this.#held.get(url.text);
      return held === undefined ? url : { ...url, held };
    });
  }

  /** Releases the ports. To be called when the servers have stopped, or will not start. */
  close(): void {
    for (const server of this.#held.values()) server.close();
    this.#held.clear();
  }

  async #hold({ text, scheme, host }: MemberUrl): Promise<string> {
    if (scheme.startsWith('unix')) return text;
    const { port, held } = await holdPort(host);
    const url = text.replace(/:0$/, `:${port}`);
    this.#held.set(url, held);
    return url;
  }
}

/** The URLs at which this machine reaches a server that listens at `urls`. */
export function reachable(urls: readonly string[]): string[] {
  return parseUrls(urls.join()).map(({ text, scheme, host, port }) =>
    ANY_HOST.has(host) ? `${scheme}://127.0.0.1:${port}` : text,
  );
}
