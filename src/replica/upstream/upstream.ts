/**
 * The replica's own calls to the upstream, made as the user of --upstream-user if there is one. That user only needs to
 * read keys. When the upstream rejects a token as invalid, the replica signs in again and repeats the call.
 */

import { type Bytes, EMPTY_BYTES, Status } from '../../base/index.ts';
import { isStaleTokenMessage } from '../../failover/index.ts';
import { CallError, type CallListener, type CallMetadata } from '../../wire/index.ts';
import { Identity } from '../auth/identity.ts';
import { ask, type Connection, type ConnectionCall, callOn, isAway, Link, type LinkOptions } from './link.ts';
import { type Credentials, Login } from './login.ts';
import {
  decodeHeader,
  decodeLeader,
  decodeRangeAnswer,
  EVERYTHING,
  encodeRangeRequest,
  type RangeAnswer,
  type RangeRequest,
  type UpstreamHeader,
} from './messages.ts';

export interface UpstreamOptions extends Omit<LinkOptions, 'admit'> {
  readonly credentials?: Credentials | undefined;
  /** Whether it shows a certificate upstream. */
  readonly showsCertificate: boolean;
}

export const RANGE_METHOD = '/etcdserverpb.KV/Range';
export const WATCH_METHOD = '/etcdserverpb.Watch/Watch';
const STATUS_METHOD = '/etcdserverpb.Maintenance/Status';

/** etcd gives a proposal 5 s and two elections. */
export const RESPONSE_MS_MAX = 7000;

/** Beyond this a member is taken for one that is cut off, and another one is asked. */
const QUESTION_MS_MAX = 4000;

const NO_METADATA: CallMetadata = new Map();

/** The upstream is not the cluster that was copied. */
export class OtherClusterError extends Error {
  override readonly name = 'OtherClusterError';

  constructor(there: bigint, here: bigint) {
    super(
      `it is cluster ${there.toString(16)}, and what is here is a copy of cluster ${here.toString(16)}. ` +
        'To copy the other one, empty --data-dir',
    );
  }
}

/** Auth is on at the upstream, and the replica has no user. */
class NoUserError extends CallError {
  constructor() {
    const message = 'auth is on there, and the replica has no user to sign in as: give it --upstream-user';
    super({ code: Status.unauthenticated, message });
  }
}

export class Upstream {
  readonly link: Link;
  /** Identifies the replica's callers to the upstream. */
  readonly identity: Identity;
  readonly #options: UpstreamOptions;
  readonly #login: Login | undefined;
  /** The cluster that the replica belongs to; 0n until it is known. */
  #clusterId = 0n;
  #leader = 0n;

  constructor(options: UpstreamOptions) {
    this.#options = options;
    this.#login = options.credentials && new Login(options.credentials, options.clock);
    this.identity = new Identity(options.showsCertificate);
    this.link = new Link({ ...options, admit: (connection) => this.#admit(connection) });
  }

  get clusterId(): bigint {
    return this.#clusterId;
  }

  /** Whether there has ever been a usable connection. */
  get wasReached(): boolean {
    return this.#leader !== 0n;
  }

  /** The leader at the time of the last connection. */
  get leader(): bigint {
    return this.#leader;
  }

  /** Sets the cluster. Connections to others are rejected. */
  expect(clusterId: bigint): void {
    this.#clusterId = clusterId;
  }

  /** Reads keys. Rejects with a CallError. */
  async range(request: RangeRequest): Promise<RangeAnswer> {
    return decodeRangeAnswer(await this.#ask(RANGE_METHOD, encodeRangeRequest(request)));
  }

  /**
   * Where the upstream is: a revision that has everything acknowledged before the call. Rejects with a CallError,
   * always as unavailable: the replica's own user may be rejected, but the clients that wait are not.
   */
  async now(): Promise<UpstreamHeader> {
    const request = encodeRangeRequest({ range: { key: EVERYTHING.key, end: undefined }, limit: 1, countOnly: true });
    const connection = await this.link.connection();
    try {
      return decodeHeader(await this.#askOn(connection, RANGE_METHOD, request, QUESTION_MS_MAX));
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      if (!isAway(error)) throw new CallError({ code: Status.unavailable, message: `the upstream: ${error.message}` });
      this.link.leave(connection);
      throw error;
    }
  }

  /** Makes a call with a caller's metadata. Rejects with a CallError. */
  async askAs(metadata: CallMetadata, path: string, request: Bytes): Promise<Bytes> {
    const { clock } = this.#options;
    return await ask(await this.link.connection(), path, request, { clock, timeoutMs: RESPONSE_MS_MAX, metadata });
  }

  /**
   * Opens a stream on this connection. The member ends it when it loses its leader, because another member may still
   * have one.
   */
  async open(
    connection: Connection,
    path: string,
    about: CallMetadata,
    listener: CallListener,
  ): Promise<ConnectionCall> {
    const metadata = new Map([...(await this.#signedIn(connection)), ['hasleader', 'true'], ...about]);
    return callOn(connection, path, listener, metadata);
  }

  /** Forgets the token, because the upstream has rejected it. */
  refused(): void {
    this.#login?.invalidate();
  }

  async #admit(connection: Connection): Promise<void> {
    const status = await this.#askOn(connection, STATUS_METHOD, EMPTY_BYTES);
    const { clusterId } = decodeHeader(status);
    if (this.#clusterId === 0n) this.#clusterId = clusterId;
    if (clusterId !== this.#clusterId) throw new OtherClusterError(clusterId, this.#clusterId);
    // A member that answers may not know the leader yet. Any id but 0 says that there is one.
    this.#leader = decodeLeader(status) || clusterId;
  }

  async #ask(path: string, request: Bytes): Promise<Bytes> {
    return await this.#askOn(await this.link.connection(), path, request);
  }

  async #askOn(
    connection: Connection,
    path: string,
    request: Bytes,
    timeoutMs: number = RESPONSE_MS_MAX,
  ): Promise<Bytes> {
    const { clock, credentials } = this.#options;
    const options = { clock, timeoutMs };
    try {
      return await ask(connection, path, request, { ...options, metadata: await this.#signedIn(connection) });
    } catch (error) {
      if (credentials === undefined && isStaleToken(error)) throw new NoUserError();
      if (!isStaleToken(error)) throw error;
      this.refused();
      return await ask(connection, path, request, { ...options, metadata: await this.#signedIn(connection) });
    }
  }

  /** The metadata of the replica's own calls. */
  async #signedIn(connection: Connection): Promise<CallMetadata> {
    const token = await this.#login?.token(connection);
    return token === undefined ? NO_METADATA : new Map([['token', token]]);
  }
}

/** Whether a call was rejected because of its token. */
export function isStaleToken(error: unknown): boolean {
  return error instanceof CallError && isStaleTokenMessage(error.message);
}
