/**
 * The replica's own calls to the upstream, made as the user of --upstream-user if there is one. That user only needs to
 * read keys. When the upstream rejects a token as invalid, the replica authenticates again and repeats the call.
 */

import { type Bytes, ERRORS, present, Status } from '../../base/index.ts';
import { isStaleTokenMessage } from '../../failover/index.ts';
import { CallError, type CallListener, type CallMetadata } from '../../wire/index.ts';
import { CallerIdentity } from '../auth/identity.ts';
import {
  type ConnectionCall,
  callOn,
  callUnary,
  isUnavailable,
  NO_METADATA,
  REQUIRE_LEADER,
  RESPONSE_MS_MAX,
  type UpstreamConnection,
} from './connection.ts';
import { Link, type LinkOptions } from './link.ts';
import { Login, type UpstreamUser } from './login.ts';
import {
  decodeHeader,
  decodeRangeResponse,
  EVERYTHING,
  encodeRangeRequest,
  type RangeRequest,
  type UpstreamHeader,
  type UpstreamRange,
} from './messages.ts';

export interface UpstreamOptions extends Omit<LinkOptions, 'admit'> {
  readonly credentials?: UpstreamUser | undefined;
  /** Whether it shows a certificate upstream. */
  readonly showsCertificate: boolean;
}

export const RANGE_METHOD = '/etcdserverpb.KV/Range';
export const WATCH_METHOD = '/etcdserverpb.Watch/Watch';

/** A member that takes longer for a read of one key counts as partitioned, and another one is tried. */
const PROBE_MS_MAX = 4000;

/** The upstream is not the cluster that was copied. */
export class OtherClusterError extends Error {
  override readonly name = 'OtherClusterError';

  constructor(there: bigint, here: bigint) {
    super(
      `it is cluster ${there.toString(16)}, and what is here is a copy of cluster ${here.toString(16)}. ` +
        'To copy the other one, empty --data-dir, or give an archiver a new --to',
    );
  }
}

/** Auth is on at the upstream, and the replica has no user. */
class NoUserError extends CallError {
  constructor() {
    const message = 'auth is enabled there, and no user is given: use --upstream-user';
    super({ code: Status.unauthenticated, message });
  }
}

export class Upstream {
  readonly link: Link;
  /** Identifies the replica's callers to the upstream. */
  readonly identity: CallerIdentity;
  readonly #options: UpstreamOptions;
  readonly #login: Login | undefined;
  /** The cluster that the replica belongs to; 0n until it is known. */
  #clusterId = 0n;
  #wasReached = false;

  constructor(options: UpstreamOptions) {
    this.#options = options;
    this.#login = options.credentials && new Login(options.credentials, options.clock);
    this.identity = new CallerIdentity(options.showsCertificate);
    this.link = new Link({ ...options, admit: (connection) => this.#admit(connection) });
  }

  get clusterId(): bigint {
    return this.#clusterId;
  }

  /** Whether there has ever been a usable connection. */
  get wasReached(): boolean {
    return this.#wasReached;
  }

  /** Sets the cluster. Connections to others are rejected. */
  expect(clusterId: bigint): void {
    this.#clusterId = clusterId;
  }

  /** Makes a unary call as the replica's user. Rejects with a CallError. */
  async call(path: string, request: Bytes): Promise<Bytes> {
    return await this.#callOn(await this.link.connection(), path, request);
  }

  /** Makes a unary call with a caller's metadata. Rejects with a CallError. */
  async callAs(
    metadata: CallMetadata,
    path: string,
    request: Bytes,
    timeoutMs: number = RESPONSE_MS_MAX,
  ): Promise<Bytes> {
    const { clock } = this.#options;
    return await callUnary(await this.link.connection(), path, request, { clock, timeoutMs, metadata });
  }

  /** Reads keys. Rejects with a CallError. */
  async range(request: RangeRequest): Promise<UpstreamRange> {
    return decodeRangeResponse(await this.call(RANGE_METHOD, encodeRangeRequest(request)));
  }

  /**
   * A header whose revision has everything acknowledged before the call. Rejects with a CallError, always as
   * unavailable: the replica's own user may be rejected, but the clients that wait are not.
   */
  async now(): Promise<UpstreamHeader> {
    return present(await this.#probe(0), 'the newest revision is never compacted');
  }

  /** Whether the upstream can still read at a revision. The read is linearizable. Rejects like now(). */
  async retains(revision: number): Promise<boolean> {
    return (await this.#probe(revision)) !== undefined;
  }

  /** The token of the replica's user; undefined if it has none. Rejects with a CallError. */
  async token(): Promise<string | undefined> {
    return (await this.#ownMetadata(await this.link.connection())).get('token');
  }

  /**
   * Opens a stream on this connection. The member ends it when it loses its leader, because another member may still
   * have one.
   */
  async open(
    connection: UpstreamConnection,
    path: string,
    extra: CallMetadata,
    listener: CallListener,
  ): Promise<ConnectionCall> {
    const metadata = new Map([...(await this.#ownMetadata(connection)), ...REQUIRE_LEADER, ...extra]);
    return callOn(connection, path, listener, metadata);
  }

  /** Forgets the token, because the upstream has rejected it. */
  invalidateToken(): void {
    this.#login?.invalidate();
  }

  /** A linearizable read needs no more than the replica's permissions, and fails at a member that is of no use. */
  async #admit(connection: UpstreamConnection): Promise<void> {
    const { clusterId } = decodeHeader(await this.#callOn(connection, RANGE_METHOD, probeAt(0), PROBE_MS_MAX));
    if (this.#clusterId === 0n) this.#clusterId = clusterId;
    if (clusterId !== this.#clusterId) throw new OtherClusterError(clusterId, this.#clusterId);
    this.#wasReached = true;
  }

  /** Resolves to undefined if the revision is compacted. */
  async #probe(revision: number): Promise<UpstreamHeader | undefined> {
    const connection = await this.link.connection();
    try {
      return decodeHeader(await this.#callOn(connection, RANGE_METHOD, probeAt(revision), PROBE_MS_MAX));
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      if (error.message === ERRORS.compacted.text) return undefined;
      if (!isUnavailable(error))
        throw new CallError({ code: Status.unavailable, message: `the upstream: ${error.message}` });
      this.link.leave(connection);
      throw error;
    }
  }

  async #callOn(
    connection: UpstreamConnection,
    path: string,
    request: Bytes,
    timeoutMs: number = RESPONSE_MS_MAX,
  ): Promise<Bytes> {
    const { clock, credentials } = this.#options;
    const attempt = async (): Promise<Bytes> => {
      const metadata = new Map([...(await this.#ownMetadata(connection)), ...REQUIRE_LEADER]);
      return await callUnary(connection, path, request, { clock, timeoutMs, metadata });
    };
    try {
      return await attempt();
    } catch (error) {
      if (credentials === undefined && isStaleToken(error)) throw new NoUserError();
      if (path === RANGE_METHOD && error instanceof CallError && error.message === ERRORS.permissionDenied.text) {
        const message = `${error.message}. Its user must be allowed to read all keys`;
        throw new CallError({ code: error.status.code, message });
      }
      if (!isStaleToken(error)) throw error;
      this.invalidateToken();
      return await attempt();
    }
  }

  /** The metadata of the replica's own calls. */
  async #ownMetadata(connection: UpstreamConnection): Promise<CallMetadata> {
    const token = await this.#login?.token(connection);
    return token === undefined ? NO_METADATA : new Map([['token', token]]);
  }
}

/** The cheapest linearizable read: it counts one key. */
function probeAt(revision: number): Bytes {
  return encodeRangeRequest({ range: { key: EVERYTHING.key, end: undefined }, revision, limit: 1, countOnly: true });
}

/** Whether a call was rejected because of its token. */
export function isStaleToken(error: unknown): boolean {
  return error instanceof CallError && isStaleTokenMessage(error.message);
}
