/**
 * Chooses the endpoint for new calls. All go to the same one until it fails, then to the next.
 *
 *     a: connection refused | b: works ... hangs | c: works ... no leader | a: connects again
 *
 * A bad endpoint also loses its connection (route.ts). That matters even if it is the only one: its name may have
 * another address by now, or it is a load balancer that has a healthy member for the next connection.
 */

import { present } from '../base/index.ts';
import { type FailoverClock, PROBE_TIMEOUT_MS } from './health-probe.ts';
import { Route, type RouteConnection } from './route.ts';

export interface BalancerOptions<Connection extends RouteConnection> {
  /** At least one. */
  readonly endpoints: readonly string[];
  readonly clock: FailoverClock;
  /** Starts connecting to `route.endpoint`. The connection reports its calls and their failures to the route. */
  readonly open: (route: Route<Connection>) => Connection;
  /** Whether a member gets a health check when calls wait and it is silent. After a failed call it always gets one. */
  readonly probesWhenSilent: boolean;
  /** Called when the main route of an endpoint is dropped. */
  readonly onDrop?: (endpoint: string, reason: string) => void;
}

/** Connecting may take longer than a health check. Its time doubles with each attempt that hangs, up to this. */
const FIRST_PROBE_TIMEOUT_MS_MAX = 8000;

interface Endpoint<Connection extends RouteConnection> {
  readonly name: string;
  /** The active routes. The first is the main one. */
  routes: readonly Route<Connection>[];
  firstProbeTimeoutMs: number;
}

export class Balancer<Connection extends RouteConnection> {
  readonly #options: BalancerOptions<Connection>;
  readonly #endpoints: readonly Endpoint<Connection>[];
  /** All routes that are not closed, also dropped ones whose calls are finishing. */
  readonly #open = new Set<Route<Connection>>();
  #index = 0;

  constructor(options: BalancerOptions<Connection>) {
    this.#options = options;
    this.#endpoints = options.endpoints.map((name) => ({ name, routes: [], firstProbeTimeoutMs: PROBE_TIMEOUT_MS }));
  }

  /** The endpoint for new calls. */
  get endpoint(): string {
    return this.#current.name;
  }

  /** The route for new calls, if it has been opened. */
  get opened(): Route<Connection> | undefined {
    return this.#current.routes[0];
  }

  /** The route for new calls. Opens it if necessary. */
  route(): Route<Connection> {
    return this.opened ?? this.#add(this.#current);
  }

  /**
   * Opens one more route to the endpoint of an active route, for calls that its connection has no streams for. It is
   * dropped together with the main route. Its own failures concern only itself.
   */
  addRoute(main: Route<Connection>): Route<Connection> {
    const endpoint = this.#endpoints.find(({ routes }) => routes[0] === main);
    return this.#add(present(endpoint, 'the endpoint of an active route'));
  }

  /** Closes all connections without ending their calls. */
  close(): void {
    for (const endpoint of this.#endpoints) endpoint.routes = [];
    for (const route of this.#open) route.close();
  }

  get #current(): Endpoint<Connection> {
    return present(this.#endpoints[this.#index], 'the current endpoint');
  }

  #add(endpoint: Endpoint<Connection>): Route<Connection> {
    const { clock, open, probesWhenSilent } = this.#options;
    const route: Route<Connection> = new Route({
      endpoint: endpoint.name,
      clock,
      open,
      probesWhenSilent,
      firstProbeTimeoutMs: endpoint.firstProbeTimeoutMs,
      hasAlternative: this.#endpoints.length > 1,
      onSkip: () => this.#skip(route),
      onDrop: (reason, isHung) => this.#dropped(endpoint, route, reason, isHung),
      onClose: () => void this.#open.delete(route),
    });
    endpoint.routes = [...endpoint.routes, route];
    this.#open.add(route);
    return route;
  }

  /** Many calls fail on one route together. Only the first of them moves the index. */
  #skip(route: Route<Connection>): void {
    if (this.opened === route) this.#index = (this.#index + 1) % this.#endpoints.length;
  }

  #dropped(endpoint: Endpoint<Connection>, route: Route<Connection>, reason: string, isHung: boolean): void {
    const [main, ...extra] = endpoint.routes;
    if (route !== main) {
      endpoint.routes = endpoint.routes.filter((other) => other !== route);
      return;
    }
    this.#skip(route);
    endpoint.routes = [];
    const longerMs = Math.min(2 * endpoint.firstProbeTimeoutMs, FIRST_PROBE_TIMEOUT_MS_MAX);
    endpoint.firstProbeTimeoutMs = isHung && !route.hasReceived ? longerMs : PROBE_TIMEOUT_MS;
    this.#options.onDrop?.(endpoint.name, reason);
    for (const other of extra) other.drop(reason);
  }
}
