/**
 * etcdserverpb.Auth. Changes go through the log, with a hash in place of the password. Users and roles are read from
 * this member's store, after a read index.
 *
 *     Authenticate    read the user's hash -> compare, in a thread -> log { name, token, revision of the auth store }
 *
 * The logged request is rejected if users have changed since that revision, and the comparison is repeated.
 *
 * A JWT is not logged: it contains everything.
 */

import { randomInt } from 'node:crypto';
import type { Caller } from '../auth/index.ts';
import { type Bytes, type Clock, RequestError, STEP_RECORDS, Status } from '../base/index.ts';
import {
  decodeMessage,
  type EncodedMessage,
  encodeAuthenticate,
  encodeMessage,
  encodeUserAdd,
  encodeUserChangePassword,
  ProtoWriter,
  permissionFields,
  writeHeader,
} from '../codec/index.ts';
import { authpb, etcdserverpb as pb } from '../gen/etcd.js';
import { type Member, type Proposal, resultOf } from '../node/index.ts';
import { Slices } from '../scheduler/index.ts';
import { BOLT_KEY_BYTES_MAX } from '../snapshot/index.ts';
import { type CallContext, CallError, type UnaryHandler } from '../wire/index.ts';
import type { Callers } from './auth/callers.ts';
import type { JwtTokens } from './auth/jwt-tokens.ts';
import type { Passwords } from './auth/passwords.ts';
import { headerFields, headerOf } from './header.ts';
import { type ServiceMethods, unaryMethods } from './method-table.ts';

export interface AuthOptions {
  readonly member: Member;
  readonly clock: Clock;
  readonly callers: Callers;
  readonly passwords: Passwords;
  /** Undefined if tokens are simple ones. */
  readonly jwt: JwtTokens | undefined;
}

/** Comparing takes a while, and users may change meanwhile. It is repeated at most this often. */
const AUTHENTICATE_TRIES_MAX = 10;

/** etcd's response from a member that has only the public key. */
const VERIFY_ONLY = { code: Status.unknown, message: 'auth: token signing attempted with verify-only key' };

const LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
const TOKEN_LETTERS = 16;

/** Changes that are logged as received, and whose response is a header. */
const CHANGES: readonly (readonly [string, Proposal['kind']])[] = [
  ['AuthEnable', 'authEnable'],
  ['AuthDisable', 'authDisable'],
  ['UserDelete', 'authUserDelete'],
  ['UserGrantRole', 'authUserGrantRole'],
  ['UserRevokeRole', 'authUserRevokeRole'],
  ['RoleDelete', 'authRoleDelete'],
  ['RoleGrantPermission', 'authRoleGrantPermission'],
  ['RoleRevokePermission', 'authRoleRevokePermission'],
];

export function authMethods(options: AuthOptions): ServiceMethods {
  const service = new AuthService(options);
  const changes = CHANGES.map(([name, kind]): [string, UnaryHandler] => [
    name,
    (request, call) => service.change(kind, request, call),
  ]);
  return unaryMethods('etcdserverpb.Auth', {
    ...Object.fromEntries(changes),
    AuthStatus: () => service.status(),
    Authenticate: (request) => service.authenticate(request),
    UserAdd: (request, call) => service.addUser(request, call),
    UserChangePassword: (request, call) => service.changePassword(request, call),
    UserGet: (request, call) => service.getUser(request, call),
    UserList: (_request, call) => service.listUsers(call),
    RoleAdd: (request, call) => service.addRole(request, call),
    RoleGet: (request, call) => service.getRole(request, call),
    RoleList: (_request, call) => service.listRoles(call),
  });
}

class AuthService {
  readonly #options: AuthOptions;
  readonly #member: Member;

  constructor(options: AuthOptions) {
    this.#options = options;
    this.#member = options.member;
  }

  async change(kind: Proposal['kind'], request: Bytes, call: CallContext): Promise<EncodedMessage> {
    return await this.#change({ kind, request, by: this.#options.callers.of(call), caller: call });
  }

  async addRole(request: Bytes, call: CallContext): Promise<EncodedMessage> {
    checkLength(decodeMessage(pb.AuthRoleAddRequest, request).name ?? '');
    return await this.change('authRoleAdd', request, call);
  }

  async addUser(request: Bytes, call: CallContext): Promise<EncodedMessage> {
    const decoded = decodeMessage(pb.AuthUserAddRequest, request);
    const by = this.#options.callers.of(call);
    // Checked before hashing, so that a user without the permission to add users cannot keep the hashing thread busy.
    // The machine checks again.
    this.#member.auth.checkAdmin(by);
    if (!decoded.name) throw new RequestError('userEmpty');
    checkLength(decoded.name);
    const noPassword = decoded.options?.no_password === true;
    const passwordHash = noPassword
      ? ''
      : (givenHash(decoded) ?? (await this.#options.passwords.hash(decoded.password ?? '')));
    const logged = encodeUserAdd({ name: decoded.name, passwordHash, noPassword });
    return await this.#change({ kind: 'authUserAdd', request: logged, by, caller: call });
  }

  async changePassword(request: Bytes, call: CallContext): Promise<EncodedMessage> {
    const decoded = decodeMessage(pb.AuthUserChangePasswordRequest, request);
    const { name, password } = decoded;
    const by = this.#options.callers.of(call);
    this.#member.auth.checkAdmin(by);
    // With neither a password nor a hash, the user can authenticate by certificate only.
    const passwordHash = !password ? (givenHash(decoded) ?? '') : await this.#options.passwords.hash(password);
    return await this.#change({
      kind: 'authUserChangePassword',
      request: encodeUserChangePassword(name ?? '', passwordHash),
      by,
      caller: call,
    });
  }

  async authenticate(request: Bytes): Promise<EncodedMessage> {
    const decoded = decodeMessage(pb.AuthenticateRequest, request);
    const [name, password] = [decoded.name ?? '', decoded.password ?? ''];
    const { jwt, passwords } = this.#options;
    await this.#member.readIndex();
    for (let attempt = 1; ; attempt++) {
      const { auth } = this.#member;
      if (!auth.enabled) throw new RequestError('authNotEnabled');
      const checked = auth.callerNamed(name);
      if (!(await passwords.isRight(password, auth.user(name)?.passwordHash ?? '')))
        throw new RequestError('authFailed');
      if (jwt?.canSign === false) throw new CallError(VERIFY_ONLY);
      const token =
        jwt === undefined
          ? await this.#simpleToken(checked)
          : this.#isCurrent(checked)
            ? await jwt.sign(name, checked.authRevision)
            : undefined;
      if (token !== undefined) {
        return encodeMessage(pb.AuthenticateResponse, { header: headerFields(this.#member), token });
      }
      if (attempt === AUTHENTICATE_TRIES_MAX) throw new RequestError('oldAuthRevision');
    }
  }

  /** Undefined if users have changed since the password was compared. */
  async #simpleToken(checked: Caller): Promise<string | undefined> {
    let letters = '';
    for (let i = 0; i < TOKEN_LETTERS; i++) letters += LETTERS.charAt(randomInt(LETTERS.length));
    const request = encodeAuthenticate(checked.username, letters);
    const outcome = await this.#member.propose({ kind: 'authenticate', request, by: checked });
    if (!outcome.ok && outcome.error === 'oldAuthRevision') return undefined;
    return `${letters}.${resultOf(outcome, 'auth').index}`;
  }

  #isCurrent({ authRevision }: { readonly authRevision: number }): boolean {
    return this.#member.auth.revision === authRevision;
  }

  async status(): Promise<EncodedMessage> {
    await this.#member.readIndex();
    const { enabled, revision } = this.#member.auth;
    return encodeMessage(pb.AuthStatusResponse, {
      header: headerFields(this.#member),
      enabled,
      authRevision: revision,
    });
  }

  async getUser(request: Bytes, call: CallContext): Promise<EncodedMessage> {
    const name = decodeMessage(pb.AuthUserGetRequest, request).name ?? '';
    await this.#member.readIndex();
    const { auth } = this.#member;
    auth.checkUserGet(this.#options.callers.of(call), name);
    return await this.#list(auth.rolesOf(name), (name) => Buffer.from(name));
  }

  async listUsers(call: CallContext): Promise<EncodedMessage> {
    await this.#member.readIndex();
    const { auth } = this.#member;
    auth.checkAdmin(this.#options.callers.of(call));
    return await this.#list(auth.users(), (name) => Buffer.from(name));
  }

  async getRole(request: Bytes, call: CallContext): Promise<EncodedMessage> {
    const role = decodeMessage(pb.AuthRoleGetRequest, request).role ?? '';
    await this.#member.readIndex();
    const { auth } = this.#member;
    auth.checkRoleGet(this.#options.callers.of(call), role);
    return await this.#list(auth.permissionsOf(role), (permission) =>
      encodeMessage(authpb.Permission, { ...permissionFields(permission) }),
    );
  }

  async listRoles(call: CallContext): Promise<EncodedMessage> {
    await this.#member.readIndex();
    const { auth } = this.#member;
    auth.checkAdmin(this.#options.callers.of(call));
    return await this.#list(auth.roles(), (name) => Buffer.from(name));
  }

  /** All responses with a list have it in field 2, behind the header. There may be a hundred thousand items. */
  async #list<T>(items: readonly T[], encoded: (item: T) => Bytes): Promise<EncodedMessage> {
    const header = headerOf(this.#member);
    const writer = new ProtoWriter();
    const slices = new Slices(this.#options.clock);
    // From last to first, because the writer works backwards.
    for (let i = items.length - 1; i >= 0; i--) {
      writer.bytesField(2, encoded(items[i] as T));
      if (i % STEP_RECORDS === 0 && slices.isOver) await slices.next();
    }
    writeHeader(writer, header);
    return writer.finish();
  }

  /** The response to a change is only a header. */
  async #change(proposal: Proposal): Promise<EncodedMessage> {
    const { revision } = resultOf(await this.#member.propose(proposal), 'auth');
    return encodeMessage(pb.AuthEnableResponse, { header: headerFields(this.#member, revision) });
  }
}

/** In a snapshot the name of a user or role is a key of bbolt. */
function checkLength(name: string): void {
  if (Buffer.byteLength(name) <= BOLT_KEY_BYTES_MAX) return;
  throw new CallError({ code: Status.invalidArgument, message: `a name may have at most ${BOLT_KEY_BYTES_MAX} bytes` });
}

const BCRYPT_HASH = /^\$2[aby]\$(?:0[4-9]|[12]\d|3[01])\$[./A-Za-z0-9]{53}$/;

/** The hash that a request has instead of a password. Throws RequestError if it is no bcrypt hash in base64. */
function givenHash({ password, hashedPassword }: pb.IAuthUserChangePasswordRequest): string | undefined {
  if (password || !hashedPassword) return undefined;
  const hash = Buffer.from(hashedPassword, 'base64').toString('latin1').trimEnd();
  if (!BCRYPT_HASH.test(hash)) throw new RequestError('invalidAuthManagement');
  return hash;
}
