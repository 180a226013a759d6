/**
 * One connection to a member, on a route of src/failover. It is checked before it is used, and it reports its calls and
 * their failures to the route.
 */

import { type Clock, EMPTY_BYTES, messageOf, Status } from '../../base/index.ts';
import {
  HEALTH_METHOD,
  isLearnerRejection,
  isMemberRejection,
  isUnusable,
  type ProbeDone,
  type Route,
} from '../../failover/index.ts';
import { CallError, type CallListener, type CallMetadata, type CallStatus } from '../../wire/index.ts';
import { rejectsPlaceholder, withoutPlaceholder } from '../auth/identity.ts';
import {
  type ConnectionCall,
  isUnavailable,
  MalformedResponseError,
  type OpenUpstream,
  REQUIRE_LEADER,
  type UpstreamConnection,
  type WireConnection,
} from './connection.ts';

/** Why an endpoint cannot be used. */
export interface Problem {
  readonly endpoint: string;
  readonly reason: string;
  /** True if waiting does not help, because the settings are wrong. */
  readonly isLasting: boolean;
}

export interface ChannelOptions {
  readonly open: OpenUpstream;
  readonly clock: Clock;
  /** Checks a new connection before it is used. Rejects if it is the wrong one. */
  readonly admit: (connection: UpstreamConnection) => Promise<void>;
  /** Whether the replica shows a certificate upstream. */
  readonly showsCertificate: boolean;
}

/** Streams that their callers open again when they end as unavailable. */
const MOVABLE: ReadonlySet<string> = new Set([
  '/etcdserverpb.Watch/Watch',
  '/etcdserverpb.Lease/LeaseKeepAlive',
  '/v3electionpb.Election/Observe',
]);

/** After this time without a frame from the server, the next endpoint is tried. */
const OPEN_MS_MAX = 3000;

/** Unknown host names, bad certificates, and servers that speak another protocol. */
const LASTING = /ENOTFOUND|certificate|ERR_TLS|SSL|EPROTO|breaks the protocol/i;

export class UpstreamChannel implements UpstreamConnection {
  readonly route: Route<UpstreamChannel>;
  readonly #options: ChannelOptions;
  readonly #wire: WireConnection;
  /** Resolves when the server has sent a frame, or to the reason why it has not. */
  readonly #opened: Promise<string | undefined>;
  #rejectsPlaceholder = false;

  constructor(route: Route<UpstreamChannel>, options: ChannelOptions) {
    this.route = route;
    this.#options = options;
    let settle: (problem?: string) => void;
    this.#opened = new Promise((resolve) => {
      const timer = options.clock.after(OPEN_MS_MAX, () => resolve(`no answer in ${OPEN_MS_MAX} ms`));
      settle = (problem) => {
        timer.cancel();
        resolve(problem);
      };
    });
    this.#wire = options.open(route.endpoint, {
      onOpen: () => settle(),
      onClosed: (problem) => {
        settle(problem);
        route.drop(problem);
      },
    });
  }

  get isOpen(): boolean {
    return this.route.isActive && this.#wire.isOpen;
  }

  /** Whether the server allows one more call. One stream stays free for health checks. */
  get hasCapacity(): boolean {
    return this.route.size < Math.max(1, (this.#wire.streamsMax ?? Infinity) - 1);
  }

  /**
   * Waits for the connection and checks it. Resolves to the problem if it cannot be used; its route is dropped then.
   */
  async admit(): Promise<Problem | undefined> {
    const problem = await this.#check();
    if (problem === undefined) return undefined;
    this.route.drop(problem.reason);
    return { ...problem, endpoint: this.route.endpoint };
  }

  /** If the listener throws MalformedResponseError for a message, the call ends with that status. */
  call(path: string, listener: CallListener, metadata?: CallMetadata): ConnectionCall {
    const { route } = this;
    const call = this.#wire.call(
      path,
      {
        message: (bytes) => {
          route.received();
          try {
            listener.message(bytes);
          } catch (error) {
            if (!(error instanceof MalformedResponseError)) throw error;
            call.cancel();
            untrack();
            listener.ended(error.status);
          }
        },
        ...(listener.streamed && {
          streamed: (message, head) => {
            route.received();
            listener.streamed?.(message, head);
          },
        }),
        writable: () => listener.writable?.(),
        ended: (status) => {
          untrack();
          listener.ended(this.#ended(status));
        },
      },
      this.#rejectsPlaceholder && metadata !== undefined ? withoutPlaceholder(metadata) : metadata,
    );
    const untrack = route.track({
      isMovable: MOVABLE.has(path),
      abort: (reason) => {
        call.cancel();
        listener.ended({ code: Status.unavailable, message: `the replica has left its upstream member: ${reason}` });
      },
    });
    return {
      write: (message) => call.write(message),
      end: () => call.end(),
      pause: () => call.pause(),
      resume: () => call.resume(),
      cancel: () => {
        call.cancel();
        untrack();
      },
    };
  }

  probe(done: ProbeDone): () => void {
    // A connection that takes no more calls ends its own when its pings get no response.
    if (!this.#wire.isOpen) {
      done(undefined);
      return () => undefined;
    }
    const ended = ({ code, message }: CallStatus): void =>
      done(code === Status.ok ? undefined : { status: code, message });
    const call = this.#wire.call(HEALTH_METHOD, { message: () => this.route.received(), ended }, REQUIRE_LEADER);
    call.write(EMPTY_BYTES);
    call.end();
    return () => call.cancel();
  }

  close(): void {
    this.#wire.close();
  }

  async #check(): Promise<Omit<Problem, 'endpoint'> | undefined> {
    const { admit, clock, showsCertificate } = this.#options;
    const problem = await this.#opened;
    if (problem !== undefined) return { reason: problem, isLasting: LASTING.test(problem) };
    try {
      await admit(this);
      this.#rejectsPlaceholder = showsCertificate && (await rejectsPlaceholder(this, clock));
      return undefined;
    } catch (error) {
      return { reason: messageOf(error), isLasting: !(error instanceof CallError) || !isUnavailable(error) };
    }
  }

  /** Reports a failure of the member to the route. Returns the status for the caller. */
  #ended(status: CallStatus): CallStatus {
    if (status.code === Status.ok) return status;
    const failure = { status: status.code, message: status.message };
    // A timeout may be caused by one client's request. The replica's own requests find a member that is too slow.
    if (isUnusable(failure) || isMemberRejection(failure)) this.route.failed(failure);
    // Another member will accept the call, so callers must not take this rejection for a final one.
    return isLearnerRejection(failure) ? { code: Status.unavailable, message: status.message } : status;
  }
}
