/**
 * Sessions: leases that are kept alive while their process runs. The keys of a session are deleted when the session is
 * closed, when the process dies, or when it cannot reach a server for as long as the TTL.
 *
 *     await using session = await client.session({ ttl: 10 });
 *     await client.put('workers/7', 'here', { lease: session.lease });
 */

import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { isTransient } from '../../failover/index.ts';
import type { ClientCalls } from '../calls.ts';
import { ClientError } from '../error.ts';
import { checkNames, type Names } from '../options.ts';
import { printAs } from '../printing.ts';
import { unlessAborted } from '../transport/deadline.ts';
import type { KeepAlive } from './keep-alive.ts';

/** Options of `client.session`. */
export interface SessionOptions {
  /** Seconds until the session ends when its process has died. Default: 10. The server may choose a longer time. */
  readonly ttl?: number | undefined;
  /** Ends the attempt to begin: the promise rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

const SESSION: Names<SessionOptions> = { ttl: true, signal: true };

const TTL_DEFAULT = 10;
/** The number of attempts to get a lease. Each has the client's deadline. */
const GRANTS_MAX = 3;
const ABANDON_WITHIN_MS = 1000;

/** A lease that is kept alive. Made by `client.session()`. */
export class Session implements AsyncDisposable {
  /** The id of the lease, for `put(…, { lease })`. */
  readonly lease: bigint;
  readonly #client: ClientCalls;
  readonly #alive: KeepAlive;
  #isClosed = false;

  private constructor(client: ClientCalls, alive: KeepAlive) {
    this.#client = client;
    this.#alive = alive;
    this.lease = alive.id;
  }

  /** @internal */
  static async begin(client: ClientCalls, options: SessionOptions): Promise<Session> {
    checkNames('session', options, SESSION);
    const { ttl = TTL_DEFAULT, signal } = options;
    const session = new Session(client, client.keepAlive(await grant(client, ttl, signal)));
    try {
      await unlessAborted(session.#alive.begun, signal);
      signal?.throwIfAborted();
      return session;
    } catch (error) {
      await session.abandon();
      throw error;
    }
  }

  /** Aborted when the lease is lost. The reason is a LeaseLostError or a ClientError. `close` does not abort it. */
  get signal(): AbortSignal {
    return this.#alive.signal;
  }

  /**
   * Whether the lease certainly lives at this moment, by the clock of this process. So it is false at once in a process
   * that was stopped for longer than the TTL.
   */
  get isAlive(): boolean {
    return !this.#isClosed && !this.signal.aborted && performance.now() < this.#alive.aliveUntil;
  }

  /**
   * Ends the lease and deletes the keys that were put with it. If no server can be reached, that happens when the TTL
   * has passed. Does not reject, and may be called again.
   */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#alive.stop();
    // A second request does no harm if the first one had an effect. If both fail, the lease ends with its TTL.
    for (let attempt = 1; attempt <= 2; attempt++) {
      try {
        await this.#client.leaseRevoke(this.lease);
        return;
      } catch (error) {
        if (!(error instanceof ClientError) || !isTransient(error)) return;
      }
    }
  }

  /**
   * As `close`, for a caller that has given up. If no server can be reached, it does not wait for one.
   * @internal
   */
  abandon(): Promise<void> {
    return Promise.race([this.close(), sleep(ABANDON_WITHIN_MS, undefined, { ref: false })]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  static {
    printAs('Session', Session.prototype, ({ lease, isAlive }) => ({ lease: lease.toString(16), isAlive }));
  }
}

/**
 * Gets a lease. The client chooses its id, so it can repeat the request: if the first one had an effect, the id exists.
 */
async function grant(client: ClientCalls, ttl: number, signal: AbortSignal | undefined): Promise<bigint> {
  // 63 bits: etcd's ids are signed, and Go's recipes expect positive ones in the names of keys.
  const id = BigInt.asUintN(63, crypto.getRandomValues(new BigUint64Array(1))[0] ?? 1n);
  for (let attempt = 1; ; attempt++) {
    try {
      return (await client.leaseGrant(ttl, { id, signal })).id;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (attempt > 1 && error.code === 'leaseExists') return id;
      if (error.definite || attempt === GRANTS_MAX) throw error;
    }
  }
}
