/** Looks up the TTLs of leases. A watch event has only the lease's id, and a grant is not a revision. */

import { type Bytes, type Clock, ERRORS, Recent } from '../../base/index.ts';
import { joined, ProtoReader, ProtoWriter } from '../../codec/index.ts';
import type { Upstream } from '../../replica/index.ts';
import { CallError } from '../../wire/index.ts';

const TIME_TO_LIVE_METHOD = '/etcdserverpb.Lease/LeaseTimeToLive';
const GRANTED_TTL_FIELD = 4;
const REQUESTS_MAX = 64;
const CACHED_MAX = 65_536;
/** A client may grant an id again with another TTL, so a cached one is looked up again after this time. */
const FRESH_MS = 1000;

export class LeaseTtls {
  readonly #upstream: Upstream;
  readonly #clock: Clock;
  readonly #cache = new Recent<bigint, { readonly ttl: number; readonly at: number }>(CACHED_MAX, Infinity);

  constructor(upstream: Upstream, clock: Clock) {
    this.#upstream = upstream;
    this.#clock = clock;
  }

  /** The granted TTLs in seconds; 0 for a lease that ended before its first lookup. Rejects with a CallError. */
  async of(leases: Iterable<bigint>): Promise<ReadonlyMap<bigint, number>> {
    const ttls = new Map<bigint, number>();
    const ids = [...new Set(leases)];
    for (let from = 0; from < ids.length; from += REQUESTS_MAX) {
      await Promise.all(ids.slice(from, from + REQUESTS_MAX).map(async (id) => ttls.set(id, await this.#ttlOf(id))));
    }
    return ttls;
  }

  async #ttlOf(id: bigint): Promise<number> {
    const cached = this.#cache.get(id);
    if (cached !== undefined && this.#clock.now() - cached.at < FRESH_MS) return cached.ttl;
    const ttl = (await this.#lookUp(id)) || (cached?.ttl ?? 0);
    if (ttl > 0) this.#cache.set(id, { ttl, at: this.#clock.now() }, 0);
    return ttl;
  }

  async #lookUp(id: bigint): Promise<number> {
    const request = new ProtoWriter();
    request.bigintField(1, id);
    try {
      return grantedTtlIn(await this.#upstream.call(TIME_TO_LIVE_METHOD, joined(request.finish())));
    } catch (error) {
      if (error instanceof CallError && error.message === ERRORS.leaseNotFound.text) return 0;
      throw error;
    }
  }
}

function grantedTtlIn(response: Bytes): number {
  for (const reader = new ProtoReader(response); reader.next(); reader.skip()) {
    if (reader.field === GRANTED_TTL_FIELD) return reader.number();
  }
  return 0;
}
