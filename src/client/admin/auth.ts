/**
 * Users, roles and permissions.
 *
 *     await client.auth.roleAdd('reader');
 *     await client.auth.roleGrantPermission('reader', 'read', 'config/', { prefix: true });
 *     await client.auth.userAdd('ann', 'secret');
 *     await client.auth.userGrantRole('ann', 'reader');
 */

import { type Bytes, EMPTY_BYTES } from '../../base/index.ts';
import type { Retry } from '../../failover/index.ts';
import { authpb, etcdserverpb as pb } from '../../gen/etcd.js';
import { type BytesInput, described, type Extent, kindOf } from '../kv/key-input.ts';
import { WHOLE_STORE } from '../kv/keyspace.ts';
import { numberOf } from '../message.ts';
import type { CallOptions } from '../transport/transport.ts';

/** What a permission allows. */
export type PermissionType = 'read' | 'write' | 'readwrite';

/** A permission of a role. */
export interface Permission {
  readonly type: PermissionType;
  /** The key, or the first key of the range. */
  readonly key: Bytes;
  /** The end of the range, which is not in it. Empty: only `key`. One zero byte: all keys from `key` on. */
  readonly rangeEnd: Bytes;
}

/** The state of auth in the cluster. */
export interface AuthStatus {
  readonly enabled: boolean;
  /** Grows with each change of users, roles and permissions. */
  readonly authRevision: number;
}

type AuthCall = (method: string, request: Bytes, retry: Retry, options?: CallOptions) => Promise<Bytes>;

interface RequestEncoder<Fields> {
  encode(fields: Fields): { finish(): Bytes };
}

const TYPES: readonly PermissionType[] = ['read', 'write', 'readwrite'];
/** The fields of requests that are text. */
const TEXTS: ReadonlySet<string> = new Set(['name', 'password', 'user', 'role']);

/**
 * Changes and lists users, roles and permissions: `client.auth`. A change is in force when its promise resolves. All
 * methods reject with a ClientError: `userNotFound` for example, or `permissionDenied` if the client is not root.
 */
export class Auth {
  readonly #call: AuthCall;

  /** @internal */
  constructor(call: AuthCall) {
    this.#call = call;
  }

  /** Turns auth on: each call then needs a user. A user `root` with the role `root` must exist. */
  async enable(options?: CallOptions): Promise<void> {
    await this.#change('AuthEnable', pb.AuthEnableRequest, {}, options);
  }

  /** Turns auth off: everybody may do everything. */
  async disable(options?: CallOptions): Promise<void> {
    await this.#change('AuthDisable', pb.AuthDisableRequest, {}, options);
  }

  /** Whether auth is on. */
  async status(options?: CallOptions): Promise<AuthStatus> {
    const response = pb.AuthStatusResponse.decode(await this.#read('AuthStatus', pb.AuthStatusRequest, {}, options));
    return { enabled: response.enabled, authRevision: numberOf(response.authRevision) };
  }

  /** Adds a user. One whose password is undefined can log in only by a client certificate. */
  async userAdd(name: string, password: string | undefined, options?: CallOptions): Promise<void> {
    const hasNone = password === undefined;
    const fields = { name, password: hasNone ? '' : password, options: { no_password: hasNone } };
    await this.#change('UserAdd', pb.AuthUserAddRequest, fields, options);
  }

  /** Deletes a user. */
  async userDelete(name: string, options?: CallOptions): Promise<void> {
    await this.#change('UserDelete', pb.AuthUserDeleteRequest, { name }, options);
  }

  /** Gives a user another password. */
  async userChangePassword(name: string, password: string, options?: CallOptions): Promise<void> {
    await this.#change('UserChangePassword', pb.AuthUserChangePasswordRequest, { name, password }, options);
  }

  /** Gives a role to a user. */
  async userGrantRole(user: string, role: string, options?: CallOptions): Promise<void> {
    await this.#change('UserGrantRole', pb.AuthUserGrantRoleRequest, { user, role }, options);
  }

  /** Takes a role from a user. */
  async userRevokeRole(name: string, role: string, options?: CallOptions): Promise<void> {
    await this.#change('UserRevokeRole', pb.AuthUserRevokeRoleRequest, { name, role }, options);
  }

  /** The roles of a user. */
  async userGet(name: string, options?: CallOptions): Promise<readonly string[]> {
    return pb.AuthUserGetResponse.decode(await this.#read('UserGet', pb.AuthUserGetRequest, { name }, options)).roles;
  }

  /** The names of all users. */
  async users(options?: CallOptions): Promise<readonly string[]> {
    return pb.AuthUserListResponse.decode(await this.#read('UserList', pb.AuthUserListRequest, {}, options)).users;
  }

  /** Adds a role, without permissions. */
  async roleAdd(name: string, options?: CallOptions): Promise<void> {
    await this.#change('RoleAdd', pb.AuthRoleAddRequest, { name }, options);
  }

  /** Deletes a role, and takes it from its users. */
  async roleDelete(role: string, options?: CallOptions): Promise<void> {
    await this.#change('RoleDelete', pb.AuthRoleDeleteRequest, { role }, options);
  }

  /** The permissions of a role. */
  async roleGet(role: string, options?: CallOptions): Promise<readonly Permission[]> {
    const response = await this.#read('RoleGet', pb.AuthRoleGetRequest, { role }, options);
    return pb.AuthRoleGetResponse.decode(response).perm.map(permissionOf);
  }

  /** The names of all roles. */
  async roles(options?: CallOptions): Promise<readonly string[]> {
    return pb.AuthRoleListResponse.decode(await this.#read('RoleList', pb.AuthRoleListRequest, {}, options)).roles;
  }

  /** Allows a role to read or write a key, or a range if the options name one. */
  async roleGrantPermission(
    role: string,
    type: PermissionType,
    key: BytesInput,
    options: Extent & CallOptions = {},
  ): Promise<void> {
    if (!TYPES.includes(type)) throw new TypeError(`a permission is ${TYPES.join(', ')}, not ${described(type)}`);
    const perm = authpb.Permission.fromObject({ permType: TYPES.indexOf(type), ...WHOLE_STORE.range(key, options) });
    await this.#change('RoleGrantPermission', pb.AuthRoleGrantPermissionRequest, { name: role, perm }, options);
  }

  /** Takes a permission from a role. Key and range must be the same as when it was granted. */
  async roleRevokePermission(role: string, key: BytesInput, options: Extent & CallOptions = {}): Promise<void> {
    await this.#change(
      'RoleRevokePermission',
      pb.AuthRoleRevokePermissionRequest,
      { role, ...WHOLE_STORE.range(key, options) },
      options,
    );
  }

  #read<Fields extends object>(
    method: string,
    message: RequestEncoder<Fields>,
    fields: Fields,
    options?: CallOptions,
  ): Promise<Bytes> {
    return this.#call(`/etcdserverpb.Auth/${method}`, encoded(message, fields), 'safe', options);
  }

  async #change<Fields extends object>(
    method: string,
    message: RequestEncoder<Fields>,
    fields: Fields,
    options?: CallOptions,
  ): Promise<void> {
    await this.#call(`/etcdserverpb.Auth/${method}`, encoded(message, fields), 'unsent', options);
  }
}

/** Throws a TypeError for names and passwords that are no text. The generated code would send an empty one. */
function encoded<Fields extends object>(message: RequestEncoder<Fields>, fields: Fields): Bytes {
  for (const [name, value] of Object.entries(fields)) {
    const isMissing = TEXTS.has(name) && typeof value !== 'string';
    if (isMissing) throw new TypeError(`the ${name} must be text, not ${kindOf(value)}`);
  }
  return message.encode(fields).finish();
}

function permissionOf({ permType, key, range_end }: authpb.Permission.$Properties): Permission {
  return {
    type: TYPES[permType ?? 0] ?? 'read',
    key: key ?? EMPTY_BYTES,
    rangeEnd: range_end ?? EMPTY_BYTES,
  };
}
