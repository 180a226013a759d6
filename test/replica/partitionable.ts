/** A replica whose connection to its upstream can be partitioned. */

import { HEALTHY, Link, LinkProxy } from '../../cluster/proxy/index.ts';
import { type Client, connect } from '../../src/client/index.ts';
import { type Running, running } from '../support/servers.ts';
import { replicaOf } from './replicas.ts';

const HOST = '127.0.0.1';

export class PartitionableReplica implements AsyncDisposable {
  readonly client: Client;
  readonly #replica: Running;
  readonly #proxies: readonly LinkProxy[];
  readonly #links: readonly Link[];

  private constructor(replica: Running, proxies: readonly LinkProxy[], links: readonly Link[]) {
    this.#replica = replica;
    this.#proxies = proxies;
    this.#links = links;
    this.client = connect({ endpoints: [replica.server.endpoint] });
  }

  /** The replica listens at `port`, its links to the upstream at the ports that follow. */
  static async start(upstream: readonly string[], port: number): Promise<PartitionableReplica> {
    const [forth, back] = [new Link(), new Link()];
    const proxies: LinkProxy[] = [];
    const routes = upstream.map((endpoint, at) => ({
      listen: { host: HOST, port: port + 1 + at },
      target: { host: HOST, port: Number(endpoint.split(':').at(-1)) },
    }));
    for (const route of routes) {
      proxies.push(await LinkProxy.listen({ ...route, routeOf: async () => ({ forth, back }) }));
    }
    const replica = await running(replicaOf(routes.map(({ listen }) => `${HOST}:${listen.port}`)), port);
    return new PartitionableReplica(replica, proxies, [forth, back]);
  }

  /** Holds back all traffic without closing connections. */
  partition(): void {
    for (const link of this.#links) link.set({ cut: true });
  }

  /** Lets traffic through again. Held-back traffic is lost. */
  heal(): void {
    for (const link of this.#links) {
      link.reset();
      link.set(HEALTHY);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.#replica[Symbol.asyncDispose]();
    for (const proxy of this.#proxies) await proxy.close();
  }
}
