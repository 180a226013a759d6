/**
 * Rechecks the permissions of a caller whose JWT the upstream no longer accepts. A JWT is rejected when it expires, and
 * after any change to users or roles. Running watches outlive both, but must end when their permission is revoked.
 *
 *     the auth revision is unchanged          nothing was revoked
 *     else, read the user's roles             with the caller's token, which may read its own user until it expires
 *                                             or as the replica's user, if that has the root role
 *     neither can read them                   the watch ends, and its client resumes it with a new token
 *
 * The last case cannot be avoided. To a user without the role root, adding some user and revoking the caller's role
 * look the same: the auth revision grows by one, and UserGet of another user is denied.
 */

import { type Bytes, EMPTY_BYTES, type KeyRange, keyOf, RangeSet, rangeOf } from '../../base/index.ts';
import { encodeMessage } from '../../codec/index.ts';
import { authpb, etcdserverpb as pb } from '../../gen/etcd.js';
import { CallError, type CallMetadata } from '../../wire/index.ts';
import { decodeResponse, isUnavailable } from '../upstream/connection.ts';
import { EVERYTHING } from '../upstream/messages.ts';
import type { Upstream } from '../upstream/upstream.ts';

const AUTH_STATUS = '/etcdserverpb.Auth/AuthStatus';
/** Only root may call it. */
export const ROLE_LIST = '/etcdserverpb.Auth/RoleList';
const USER_GET = '/etcdserverpb.Auth/UserGet';
const ROLE_GET = '/etcdserverpb.Auth/RoleGet';

export interface Claims {
  readonly username: string;
  /** The revision of the auth store when the token was issued. */
  readonly revision: number;
}

/** Undefined for a simple token. The signature is not verified: use only tokens that the upstream has accepted. */
export function claimsOf(token: string): Claims | undefined {
  const [, payload, signature] = token.split('.');
  if (payload === undefined || signature === undefined) return undefined;
  try {
    const { username, revision } = Object(JSON.parse(Buffer.from(payload, 'base64url').toString('utf8'))) as Claims;
    return typeof username === 'string' && typeof revision === 'number' ? { username, revision } : undefined;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

type SendRequest = (path: string, request: Bytes) => Promise<Bytes>;

/** Each method rejects with a CallError if the upstream is unreachable. */
export class UserReview {
  readonly #upstream: Pick<Upstream, 'now' | 'token' | 'call' | 'callAs'>;

  constructor(upstream: Pick<Upstream, 'now' | 'token' | 'call' | 'callAs'>) {
    this.#upstream = upstream;
  }

  /** The current revision of the auth store; undefined if the replica may not know it. */
  async authRevision(): Promise<number | undefined> {
    // The read renews the replica's own token if auth has changed. Unlike AuthStatus, it adds nothing to etcd's log.
    await this.#upstream.now();
    const own = claimsOf((await this.#upstream.token()) ?? '');
    if (own !== undefined) return own.revision;
    const status = await unlessRejected(this.#upstream.call(AUTH_STATUS, EMPTY_BYTES));
    return status && Number(decodeResponse(pb.AuthStatusResponse, status).authRevision);
  }

  /** Whether the replica can read the user of an expired JWT. Also true if the upstream issues simple tokens. */
  async coversExpiredTokens(): Promise<boolean> {
    const own = await this.#upstream.token();
    if (own !== undefined && claimsOf(own) === undefined) return true;
    return (await unlessRejected(this.#upstream.call(ROLE_LIST, EMPTY_BYTES))) !== undefined;
  }

  /** The keys that the user may read; undefined if that cannot be found out, or if the user is gone. */
  async readable(username: string, metadata: CallMetadata): Promise<RangeSet | undefined> {
    const upstream = this.#upstream;
    return (
      (await unlessRejected(readableBy(username, (path, request) => upstream.callAs(metadata, path, request)))) ??
      (await unlessRejected(readableBy(username, (path, request) => upstream.call(path, request))))
    );
  }
}

async function readableBy(name: string, call: SendRequest): Promise<RangeSet> {
  const { roles } = decodeResponse(
    pb.AuthUserGetResponse,
    await call(USER_GET, encodeMessage(pb.AuthUserGetRequest, { name })),
  );
  if (roles.includes('root')) return new RangeSet([EVERYTHING]);
  const ranges: KeyRange[] = [];
  for (const role of roles) {
    const { perm } = decodeResponse(
      pb.AuthRoleGetResponse,
      await call(ROLE_GET, encodeMessage(pb.AuthRoleGetRequest, { role })),
    );
    for (const { permType, key, range_end: end } of perm) {
      if (permType === authpb.Permission.Type.WRITE) continue;
      ranges.push(rangeOf(keyOf(Buffer.from(key ?? [])), keyOf(Buffer.from(end ?? []))));
    }
  }
  return new RangeSet(ranges);
}

async function unlessRejected<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof CallError && !isUnavailable(error)) return undefined;
    throw error;
  }
}
