/**
 * Finds the user behind a call: from the token in its metadata (`token` or `authorization`), or from the name in the
 * client's certificate. `guard` then checks that the user may call the method.
 *
 *     token kmXS....1742      simple: valid once entry 1742 is applied; if this member is behind, it catches up first
 *     token eyJhbGci...       JWT: signed, for a user and a revision of the auth store
 *     no token                the certificate's common name, if certificates are required (--client-cert-auth)
 *
 * The token is verified once, when the call begins. The user is looked up again whenever it matters: tokens expire and
 * users are removed while a stream is open.
 */

import { type Caller, NOBODY } from '../../auth/index.ts';
import { type Clock, present, RequestError } from '../../base/index.ts';
import type { Member } from '../../node/index.ts';
import { type CallContext, type CallHandler, type Interceptor, whenReady } from '../../wire/index.ts';
import { METHOD_TABLE } from '../method-table.ts';
import type { JwtClaims, JwtTokens } from './jwt-tokens.ts';

export interface CallersOptions {
  readonly member: Pick<Member, 'auth' | 'authTracker' | 'readIndex' | 'status'>;
  readonly clock: Clock;
  /** Undefined if tokens are simple ones. */
  readonly jwt: JwtTokens | undefined;
  /** --client-cert-auth */
  readonly usesCertificates: boolean;
}

/** The hash distinguishes a user from a later one of the same name, and shows a change of the password. */
interface Admitted {
  readonly username: string;
  readonly passwordHash: string;
}

export class Callers {
  readonly #options: CallersOptions;
  /** Claims of verified tokens; null for an invalid one. */
  readonly #claims = new WeakMap<CallContext, JwtClaims | null>();
  /** Users of verified JWTs, by the metadata that has the token: interceptors may pass on another context. */
  readonly #names = new WeakMap<CallContext['metadata'], string>();
  readonly #admitted = new WeakMap<CallContext, Admitted>();

  constructor(options: CallersOptions) {
    this.#options = options;
  }

  /**
   * Prepares of(). Undefined if it can respond at once; otherwise it can when the promise resolves. Rejects if the user
   * cannot be found at the moment. A stream is always identified, because auth may be enabled while it is open.
   */
  identify(call: CallContext, isStream: boolean): Promise<void> | undefined {
    const token = tokenOf(call);
    const { jwt, member } = this.#options;
    if (token === undefined || !(member.auth.enabled || (isStream && jwt !== undefined))) return undefined;
    if (this.#admitted.has(call)) return undefined;
    if (jwt !== undefined) return this.#verify(jwt, call, token);
    if (member.authTracker.tokens.userOf(token) !== undefined || !isAhead(token, member)) return undefined;
    return member.readIndex();
  }

  /** The current user of the call. Throws RequestError invalidAuthToken. */
  of(call: CallContext): Caller {
    const { auth } = this.#options.member;
    if (!auth.enabled) return NOBODY;
    const admitted = this.#admitted.get(call);
    if (admitted !== undefined) {
      const { username, passwordHash } = admitted;
      if (auth.user(username)?.passwordHash !== passwordHash) throw new RequestError('invalidAuthToken');
      return auth.callerNamed(username);
    }
    const claims = this.#claims.get(call);
    if (claims === undefined) {
      const user = this.userOf(call);
      if (user === undefined && tokenOf(call) !== undefined) throw new RequestError('invalidAuthToken');
      return user === undefined ? NOBODY : auth.callerNamed(user);
    }
    if (claims === null || claims.expiresMs <= this.#options.clock.wall()) throw new RequestError('invalidAuthToken');
    return { username: claims.username, authRevision: claims.authRevision };
  }

  /** The user of a call whose token may have expired. Undefined for a call without a user, and for an invalid token. */
  userOf(call: CallContext): string | undefined {
    const { member, usesCertificates } = this.#options;
    const claims = this.#claims.get(call);
    if (claims !== undefined) return claims?.username;
    const token = tokenOf(call);
    if (token !== undefined) return member.authTracker.tokens.userOf(token);
    return usesCertificates && call.commonName ? call.commonName : undefined;
  }

  /** For logs and reports, not for permissions. '' if the call has no user, or its JWT has not been verified yet. */
  readonly nameOf = (call: CallContext): string => this.userOf(call) ?? this.#names.get(call.metadata) ?? '';

  /**
   * For a call that waits, once its token has been accepted. From now on of() gives its user also when the token has
   * expired, until the user is removed or gets another password. The same holds for `twin`, which acts for the call.
   */
  admit(call: CallContext, twin: CallContext): void {
    const { auth } = this.#options.member;
    if (!auth.enabled || tokenOf(call) === undefined || this.#admitted.has(call)) return;
    const isOld = (this.#claims.get(call)?.authRevision ?? auth.revision) < auth.revision;
    const username = this.userOf(call) ?? '';
    const passwordHash = auth.user(username)?.passwordHash;
    if (isOld || passwordHash === undefined) return;
    for (const one of [call, twin]) this.#admitted.set(one, { username, passwordHash });
  }

  async #verify(jwt: JwtTokens, call: CallContext, token: string): Promise<void> {
    const claims = await jwt.verify(token);
    this.#claims.set(call, claims ?? null);
    if (claims !== undefined) this.#names.set(call.metadata, claims.username);
  }
}

/** The token itself, or after `Bearer`, as in HTTP. */
export function tokenOf({ metadata }: CallContext): string | undefined {
  return (metadata.get('token') ?? metadata.get('authorization'))?.replace(/^Bearer /, '');
}

/** Whether the token comes from an entry that this member may not have applied yet. */
function isAhead(token: string, member: CallersOptions['member']): boolean {
  const index = /^[A-Za-z]{16}\.(\d{1,15})$/.exec(token)?.[1];
  return index !== undefined && Number(index) > member.status().appliedIndex;
}

/**
 * The interceptor that authenticates a call and applies its rule in METHOD_TABLE. With auth off it only reads a flag.
 */
export function guard(member: Pick<Member, 'auth'>, callers: Callers): Interceptor {
  return (next, { name, kind }) => {
    const rule = present(METHOD_TABLE.get(name)?.rule, `the rule for ${name}`);
    if (rule === 'open') return next;
    const authorize: CallHandler = (call) => {
      const { auth } = member;
      if (!auth.enabled) return next(call);
      if (rule === 'admin') auth.checkAdmin(callers.of(call.context));
      else if (rule === 'user' && callers.of(call.context).username === '') throw new RequestError('userEmpty');
      return next(call);
    };
    return (call) => whenReady(callers.identify(call.context, kind !== 'unary'), call, authorize);
  };
}
