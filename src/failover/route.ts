/**
 * One connection to an endpoint, with the calls that are in flight on it. When the route is dropped, its calls fare
 * differently:
 *
 *     movable    watches, keepalives, calls not sent yet     end at once; their owners open them again elsewhere
 *     pinned     a write, a snapshot                         may finish; they end if the member hangs
 *
 * The connection is closed after the last one.
 */

import { type Failure, isTransient, isUnusable } from './failure.ts';
import { type FailoverClock, HealthProbe, type ProbeDone } from './health-probe.ts';

/** What a route needs of a connection. */
export interface RouteConnection {
  /** Calls HEALTH_METHOD with `hasleader: true`. Returns a function that cancels the call. */
  probe(done: ProbeDone): () => void;
  close(): void;
}

export interface TrackedCall {
  readonly isMovable: boolean;
  /** Cancels the call, and makes it fail as unavailable. */
  readonly abort: (reason: string) => void;
}

export interface RouteOptions<Connection extends RouteConnection> {
  readonly endpoint: string;
  readonly clock: FailoverClock;
  readonly open: (route: Route<Connection>) => Connection;
  readonly probesWhenSilent: boolean;
  readonly firstProbeTimeoutMs: number;
  /** Whether there is another endpoint. Without one, pinned calls wait for a member that hangs. */
  readonly hasAlternative: boolean;
  /** New calls are to use the next endpoint. */
  readonly onSkip: () => void;
  readonly onDrop: (reason: string, isHung: boolean) => void;
  readonly onClose: () => void;
}

/** A younger connection is kept when its endpoint is left. So an outage causes one reconnect per second at most. */
export const RECONNECT_MS = 1000;

export class Route<Connection extends RouteConnection> {
  readonly endpoint: string;
  readonly connection: Connection;
  readonly #options: RouteOptions<Connection>;
  readonly #openedAt: number;
  readonly #probe: HealthProbe;
  readonly #calls = new Set<TrackedCall>();
  #state: 'active' | 'dropped' | 'closed' = 'active';

  constructor(options: RouteOptions<Connection>) {
    this.endpoint = options.endpoint;
    this.#options = options;
    this.#openedAt = options.clock.now();
    this.#probe = new HealthProbe({
      clock: options.clock,
      send: (done) => this.connection.probe(done),
      firstTimeoutMs: options.firstProbeTimeoutMs,
      onUnusable: (reason) => this.leave(reason),
      onHang: (reason) => this.#drop(`${this.endpoint} hangs: ${reason}`, true),
    });
    this.connection = options.open(this);
  }

  /** Whether new calls may use it. */
  get isActive(): boolean {
    return this.#state === 'active';
  }

  /** The number of calls in flight. */
  get size(): number {
    return this.#calls.size;
  }

  get hasReceived(): boolean {
    return this.#probe.hasReceived;
  }

  /** Registers a call. Returns a function to call when it has ended. */
  track(call: TrackedCall): () => void {
    this.#calls.add(call);
    if (this.#options.probesWhenSilent && this.#state !== 'closed') this.#probe.monitor(true);
    return () => {
      if (this.#calls.delete(call)) this.#closeIfDrained();
    };
  }

  /** Call this for each message from the member. */
  received(): void {
    this.#probe.received();
  }

  /** Reports a failed call. See failure.ts for what follows. */
  failed(failure: Failure): void {
    if (isUnusable(failure)) this.leave(failure.message);
    else if (isTransient(failure)) this.suspect();
  }

  /** Sends new calls to the next endpoint, and checks whether this one still works. */
  suspect(): void {
    if (!this.isActive) return;
    this.#options.onSkip();
    this.#probe.check();
  }

  /** Drops the route because its member is unusable. If it was just opened, only new calls move. */
  leave(reason: string): void {
    if (!this.isActive) return;
    if (this.#options.clock.now() - this.#openedAt >= RECONNECT_MS) this.drop(reason);
    else this.#options.onSkip();
  }

  /** Takes the route out of use. The next call to this endpoint resolves its name and connects again. */
  drop(reason: string): void {
    this.#drop(reason, false);
  }

  /** Closes the connection without ending the calls. */
  close(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#probe.close();
    this.#options.onClose();
    this.connection.close();
  }

  #drop(reason: string, isHung: boolean): void {
    if (this.isActive) {
      this.#state = 'dropped';
      this.#options.onDrop(reason, isHung);
    }
    const abortsAll = isHung && this.#options.hasAlternative;
    for (const call of this.#calls) {
      if (!call.isMovable && !abortsAll) continue;
      this.#calls.delete(call);
      call.abort(reason);
    }
    this.#closeIfDrained();
  }

  #closeIfDrained(): void {
    if (this.#calls.size > 0) return;
    if (this.isActive) this.#probe.monitor(false);
    else this.close();
  }
}
