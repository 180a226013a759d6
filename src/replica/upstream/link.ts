/**
 * The replica's way to the upstream: a connection to an endpoint that responds and belongs to the right cluster. All
 * calls share it. src/failover decides when an endpoint is left, and which calls end then.
 *
 *     endpoint 1: refused | endpoint 2: silent for 3 s | endpoint 3: open ... no leader | endpoint 1: open
 */

import { Status } from '../../base/index.ts';
import { Balancer } from '../../failover/index.ts';
import { pause } from '../../scheduler/index.ts';
import { CallError } from '../../wire/index.ts';
import { type ChannelOptions, type Problem, UpstreamChannel } from './channel.ts';
import { ChannelPool } from './channel-pool.ts';
import type { UpstreamConnection } from './connection.ts';

export type { Problem } from './channel.ts';

export interface LinkOptions extends ChannelOptions {
  readonly endpoints: readonly string[];
  readonly onProblem: (problem: Problem) => void;
}

/** The pause between two rounds through all endpoints; the longer one follows a problem that waiting does not solve. */
const ROUND_PAUSE_MS = 250;
const LASTING_PAUSE_MS = 1000;
/** How long a call waits for a connection. Most clients wait 5 s, so they still get the reason. */
const WAIT_MS_MAX = 3000;

export class Link {
  readonly #options: LinkOptions;
  readonly #balancer: Balancer<UpstreamChannel>;
  /** The pool of each main channel that was admitted. */
  readonly #pools = new WeakMap<UpstreamChannel, ChannelPool>();
  #connecting: Promise<UpstreamConnection> | undefined;
  #problem = 'it has not been reached yet';
  #isClosed = false;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#balancer = new Balancer({
      endpoints: options.endpoints,
      clock: options.clock,
      open: (route) => new UpstreamChannel(route, options),
      probesWhenSilent: true,
      onDrop: (endpoint, reason) => {
        this.#problem = `${endpoint}: ${reason}`;
      },
    });
  }

  /** The connection, if there is one that accepts calls. */
  get current(): UpstreamConnection | undefined {
    const channel = this.#balancer.opened?.connection;
    return channel?.isOpen === true ? this.#pools.get(channel) : undefined;
  }

  /** The reason why there is no connection; undefined if there is one. */
  get problem(): string | undefined {
    return this.current === undefined ? this.#problem : undefined;
  }

  /** The endpoint that is connected or being tried. */
  get endpoint(): string {
    return this.#balancer.endpoint;
  }

  /** Resolves when there is a connection. Rejects with a CallError if there is none for WAIT_MS_MAX. */
  connection(): Promise<UpstreamConnection> {
    const { current } = this;
    if (current !== undefined) return Promise.resolve(current);
    return new Promise((resolve, reject) => {
      const timer = this.#options.clock.after(WAIT_MS_MAX, () => {
        const message = `the upstream cannot be reached: ${this.#problem}`;
        reject(new CallError({ code: Status.unavailable, message }));
      });
      this.connected()
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
  }

  /** Resolves when there is a connection, however long it takes. Rejects only when the link is closed. */
  connected(): Promise<UpstreamConnection> {
    const { current } = this;
    if (current !== undefined) return Promise.resolve(current);
    this.#connecting ??= this.#connect().finally(() => {
      this.#connecting = undefined;
    });
    return this.#connecting;
  }

  /**
   * Gives up a connection whose member does not serve. New calls use the next endpoint, or a new connection to the only
   * one. Watches and keepalives end as unavailable. Other calls in flight may still succeed.
   */
  leave(connection: UpstreamConnection, reason = 'it does not serve requests'): void {
    if (connection instanceof ChannelPool) connection.main.route.leave(reason);
  }

  close(): void {
    this.#isClosed = true;
    this.#balancer.close();
  }

  async #connect(): Promise<UpstreamConnection> {
    const { clock, endpoints, onProblem } = this.#options;
    for (let failures = 0; !this.#isClosed; ) {
      const { current } = this;
      if (current !== undefined) return current;
      const channel = this.#balancer.route().connection;
      if (this.#pools.has(channel)) {
        channel.route.drop('the server takes no more calls on the connection');
        continue;
      }
      const problem = await channel.admit();
      if (problem === undefined) {
        this.#pools.set(channel, new ChannelPool(channel, this.#balancer, clock));
      } else if (!this.#isClosed) {
        this.#problem = `${problem.endpoint}: ${problem.reason}`;
        onProblem(problem);
        if (++failures % endpoints.length === 0)
          await pause(clock, problem.isLasting ? LASTING_PAUSE_MS : ROUND_PAUSE_MS);
      }
    }
    throw new CallError({ code: Status.canceled, message: 'the replica stops' });
  }
}
