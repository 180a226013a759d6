/**
 * A registry in another cluster, through which the members of a new cluster find each other. The operator writes their
 * number. Each member writes its address and waits for the others:
 *
 *     /_etcd/registry/TOKEN/_config/size                3
 *     /_etcd/registry/TOKEN/members/8e9e05c52164694d    n1=http://10.0.0.1:2380
 *
 * The first ones are the members, in the order of their keys' create revisions. Later ones are rejected.
 */

import type { Clock, Logger } from '../../base/index.ts';
import { type Client, ClientError, type ClientTls, connect, textOf } from '../../client/index.ts';
import {
  type ClusterDiscovery,
  type DiscoveryTls,
  type InitialMember,
  memberIdOf,
  parseInitialCluster,
} from '../../config/index.ts';
import { pause } from '../../scheduler/index.ts';
import { readCredential } from '../../tls/index.ts';

/** Pause between two polls of the registry. */
const POLL_MS = 1000;

/** Waiting does not help against these. */
const REJECTIONS: ReadonlySet<ClientError['code']> = new Set(['authFailed', 'permissionDenied', 'userEmpty']);

export interface RegistryOptions {
  readonly discovery: ClusterDiscovery;
  readonly own: InitialMember;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Resolves to all members when they have registered. Waits for them, and for the registry, without a limit. Rejects if
 * this member cannot be one of them.
 */
export async function membersInRegistry(options: RegistryOptions): Promise<readonly InitialMember[]> {
  const { discovery, clock, logger } = options;
  await using client = connect({
    endpoints: discovery.endpoints,
    credentials: discovery.credentials,
    deadlineMs: discovery.responseMsMax,
    tls: discovery.tls === undefined ? undefined : clientTls(discovery.tls),
  });
  const registry = new Registry(client, options);
  let said = '';
  for (;;) {
    let state: string;
    try {
      const found = await registry.poll();
      if (found.members !== undefined) return found.members;
      state = `${found.present} of ${found.size} members have come`;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (REJECTIONS.has(error.code)) {
        throw new Error(`the registry refuses this member, check --discovery-user: ${error.message}`, { cause: error });
      }
      state = `the registry does not answer: ${error.message}`;
    }
    if (state !== said)
      logger.warn('waiting for the members of the cluster', { state, endpoints: discovery.endpoints });
    said = state;
    await pause(clock, POLL_MS);
  }
}

function clientTls({ verifies, ...files }: DiscoveryTls): ClientTls {
  const { ca, cert, key } = readCredential(files);
  return { ca: ca?.join('\n'), cert, key, verifies };
}

type RegistryState =
  | { readonly members: readonly InitialMember[] }
  | { readonly members?: undefined; readonly present: number; readonly size: number };

class Registry {
  readonly #client: Client;
  readonly #prefix: string;
  readonly #ownKey: string;
  readonly #ownValue: string;

  constructor(client: Client, { discovery: { token }, own }: RegistryOptions) {
    this.#client = client;
    this.#prefix = `/_etcd/registry/${token}`;
    this.#ownKey = `${this.#prefix}/members/${memberIdOf(own.peerUrls, token).toString(16)}`;
    this.#ownValue = own.peerUrls.map((url) => `${own.name}=${url}`).join(',');
  }

  /** Registers this member if there is space. Returns the members. */
  async poll(): Promise<RegistryState> {
    const size = await this.#size();
    let all = await this.#registered();
    if (!all.has(this.#ownKey) && all.size < size) {
      await this.#client.put(this.#ownKey, this.#ownValue);
      all = await this.#registered();
    }
    const first = new Map([...all].slice(0, size));
    if (!first.has(this.#ownKey)) {
      throw new Error(`the cluster at ${this.#prefix} has its ${size} members already, and this one is none of them`);
    }
    if (first.size < size) return { present: first.size, size };
    const members = parseInitialCluster([...first.values()].join(','));
    if (members.length === size) return { members };
    throw new Error(`members at ${this.#prefix} have the same --name: ${[...first.values()].join(', ')}`);
  }

  async #size(): Promise<number> {
    const key = `${this.#prefix}/_config/size`;
    const text = (await this.#client.get(key)).kvs.map(({ value }) => textOf(value))[0];
    if (text === undefined) throw new Error(`the registry has no key ${key}: it says how many members there will be`);
    if (/^\s*[1-9]\d{0,2}\s*$/.test(text)) return Number(text);
    throw new Error(`the key ${key} of the registry is no number of members: ${JSON.stringify(text)}`);
  }

  /** By key, in the order of their registration. */
  async #registered(): Promise<ReadonlyMap<string, string>> {
    const { kvs } = await this.#client.get(`${this.#prefix}/members/`, {
      prefix: true,
      sort: { by: 'create', order: 'ascend' },
    });
    return new Map(kvs.map(({ key, value }) => [textOf(key), textOf(value).trim()]));
  }
}
