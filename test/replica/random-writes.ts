/** Makes random writes: puts, deletes, transactions, leases that end or are revoked, compactions. */

import { below, type Prng } from '../../src/base/index.ts';
import { type Client, ClientError, del, type Operation, put } from '../../src/client/index.ts';

const KEYS = 40;

export class RandomWrites {
  readonly #client: Client;
  readonly #prng: Prng;
  readonly #leases: bigint[] = [];
  #count = 0;
  /** The revision of the newest write that was acknowledged. */
  revision = 1;
  /** The revision of the newest compaction. */
  compacted = 0;

  constructor(client: Client, prng: Prng) {
    this.#client = client;
    this.#prng = prng;
  }

  async write(times: number): Promise<void> {
    for (let i = 0; i < times; i++) {
      try {
        this.revision = Math.max(this.revision, await this.#one());
      } catch (error) {
        // The lease has ended, or the outcome is unknown. The upstream's history shows what happened.
        if (!(error instanceof ClientError)) throw error;
      }
    }
  }

  /** Compacts the older half of the history, or everything before `revision`. */
  async compact(revision: number = Math.floor((this.compacted + this.revision) / 2)): Promise<void> {
    await this.#client.compact(revision);
    this.compacted = revision;
  }

  async #one(): Promise<number> {
    const kind = below(this.#prng, 20);
    if (kind < 10) return (await this.#client.put(this.#key(), this.#value())).revision;
    if (kind < 12) return (await this.#client.del(this.#key())).revision;
    if (kind < 13) return (await this.#client.del('k1', { prefix: true })).revision;
    if (kind < 17) return (await this.#client.txn({ success: this.#operations() })).revision;
    if (kind === 17) {
      // The shortest lease ends while the test runs.
      this.#leases.push((await this.#client.leaseGrant(1)).id);
      return 0;
    }
    const lease = this.#leases.at(-1 - below(this.#prng, 3));
    if (lease === undefined) return 0;
    if (kind === 18) return (await this.#client.put(this.#key(), this.#value(), { lease })).revision;
    await this.#client.leaseRevoke(lease);
    return 0;
  }

  /** Each key appears once, because etcd rejects duplicates. */
  #operations(): Operation[] {
    const keys = new Set(Array.from({ length: 1 + below(this.#prng, 5) }, () => this.#key()));
    return Array.from(keys, (key) => (below(this.#prng, 3) === 0 ? del(key) : put(key, this.#value())));
  }

  #key(): string {
    return `k${below(this.#prng, KEYS)}`;
  }

  #value(): string {
    return `v${this.#count++}`;
  }
}
