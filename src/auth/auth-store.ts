/**
 * The auth store: users, their roles, the permissions of roles, and whether auth is on. Only log entries change it, so
 * it is the same on every member, and so is every rejection.
 *
 *     user alice -- roles: reader, ops        role reader -- read [a, f), read [k]
 *                                             role ops    -- readwrite [m, infinity)
 *     alice may read [a, f), [k], [m, infinity) and write [m, infinity)
 *
 * Every change of users and roles increases the revision. A request carries the revision at which its user was
 * identified. If the store has changed since, the user must be identified again, because the permissions may have
 * changed. While auth is off, everything is allowed.
 */

import {
  finish,
  type KeyRange,
  type KeysInOrder,
  RangeSet,
  RequestError,
  type Steps,
  unreachable,
} from '../base/index.ts';
import {
  type AuthBackend,
  AuthRecords,
  lowerBound,
  type Role,
  readMark,
  type User,
  writeMark,
} from './auth-records.ts';
import {
  type Access,
  comparePermissions,
  EVERYTHING,
  grants,
  isMeaningful,
  type Permission,
  rangeOfPermission,
} from './permission.ts';
import { type AuthRequest, type AuthUserAddRequest, type Caller, NOBODY } from './request.ts';

export const ROOT_USER = 'root';
export const ROOT_ROLE = 'root';

/** With more users, a change that may concern all of them is applied in steps. */
export const USERS_AT_ONCE_MAX = 1000;

type PermissionRange = Pick<Permission, 'key' | 'rangeEnd'>;

interface Permitted {
  readonly isRoot: boolean;
  readonly read: RangeSet;
  readonly write: RangeSet;
}

export class AuthStore {
  readonly #backend: AuthBackend;
  readonly #users: AuthRecords<User>;
  readonly #roles: AuthRecords<Role>;
  #enabled: boolean;
  #revision: number;
  /** What a user may do, computed from its roles and kept until anything changes. At most one entry per user. */
  readonly #permitted = new Map<string, Permitted>();

  /** The backend must have been loaded. */
  constructor(backend: AuthBackend) {
    this.#backend = backend;
    this.#users = new AuthRecords<User>(backend, 'users');
    this.#roles = new AuthRecords<Role>(backend, 'roles');
    ({ enabled: this.#enabled, revision: this.#revision } = readMark(backend));
  }

  get enabled(): boolean {
    return this.#enabled;
  }

  get revision(): number {
    return this.#revision;
  }

  // ---- Users and roles. All throw RequestError userNotFound or roleNotFound. ----

  user(name: string): User | undefined {
    return this.#users.get(name);
  }

  users(): readonly string[] {
    return this.#users.names();
  }

  roles(): readonly string[] {
    return this.#roles.names();
  }

  rolesOf(name: string): readonly string[] {
    return this.#user(name).roles;
  }

  permissionsOf(role: string): readonly Permission[] {
    const { permissions } = this.#role(role);
    return role === ROOT_ROLE ? [EVERYTHING] : permissions;
  }

  // ---- Permissions. Each check throws a RequestError or does nothing. ----

  /** The caller with the current revision, as if it had just been identified. */
  callerNamed(username: string): Caller {
    return this.#enabled ? { username, authRevision: this.#revision } : NOBODY;
  }

  /** For keys: userEmpty, oldAuthRevision, permissionDenied. */
  check(caller: Caller, access: Access, range: KeyRange): void {
    if (!this.#enabled) return;
    this.#checkCurrent(caller);
    if (!this.allows(caller.username, access, range)) throw new RequestError('permissionDenied');
  }

  /** For each of the keys of a lease. A lease without keys is open to every user. */
  checkKeys(caller: Caller, access: Access, keys: KeysInOrder): void {
    if (!this.#enabled || keys.firstFrom('') === undefined) return;
    this.#checkCurrent(caller);
    if (!this.allowsKeys(caller.username, access, keys)) throw new RequestError('permissionDenied');
  }

  #checkCurrent({ authRevision }: Caller): void {
    if (authRevision === 0) throw new RequestError('userEmpty');
    if (authRevision < this.#revision) throw new RequestError('oldAuthRevision');
  }

  /** For requests that only role root may make: userEmpty, userNotFound, permissionDenied. */
  checkAdmin({ username }: Caller): void {
    if (!this.#enabled) return;
    if (username === '') throw new RequestError('userEmpty');
    if (!this.#user(username).roles.includes(ROOT_ROLE)) throw new RequestError('permissionDenied');
  }

  /** For requests that every user may make: userEmpty, userNotFound. */
  checkUser({ username }: Caller): void {
    if (!this.#enabled) return;
    if (username === '') throw new RequestError('userEmpty');
    this.#user(username);
  }

  /** A user may read its own record; role root may read all. */
  checkUserGet(caller: Caller, name: string): void {
    if (caller.username !== name || name === '') this.checkAdmin(caller);
  }

  checkRoleGet(caller: Caller, role: string): void {
    const own = this.#users.get(caller.username)?.roles.includes(role) === true;
    if (!own) this.checkAdmin(caller);
  }

  /**
   * Throws oldAuthRevision if the store has changed since the caller was identified. Needed after a pause between a
   * check and a read.
   */
  checkUnmoved({ authRevision }: Caller): void {
    if (authRevision !== 0 && authRevision !== this.#revision) throw new RequestError('oldAuthRevision');
  }

  /** Whether the user may do this at the current revision. True if auth is off. */
  allows(username: string, access: Access, range: KeyRange): boolean {
    if (!this.#enabled) return true;
    const permitted = this.#permittedTo(username);
    return permitted !== undefined && (permitted.isRoot || permitted[access].contains(range));
  }

  /** The same for each of several keys. It looks at no more keys than the user has ranges. */
  allowsKeys(username: string, access: Access, keys: KeysInOrder): boolean {
    if (!this.#enabled) return true;
    const permitted = this.#permittedTo(username);
    return permitted !== undefined && (permitted.isRoot || permitted[access].containsAll(keys));
  }

  /** Whether the user may do everything, so that single permissions need no check. */
  allowsAll(username: string): boolean {
    return !this.#enabled || this.#permittedTo(username)?.isRoot === true;
  }

  #permittedTo(username: string): Permitted | undefined {
    const known = this.#permitted.get(username);
    if (known !== undefined) return known;
    const user = this.#users.get(username);
    if (user === undefined) return undefined;
    const permissions = user.roles.flatMap((role) => this.#roles.get(role)?.permissions ?? []);
    const ranges = (access: Access): RangeSet =>
      new RangeSet(permissions.filter((permission) => grants(permission, access)).map(rangeOfPermission));
    const permitted = { isRoot: user.roles.includes(ROOT_ROLE), read: ranges('read'), write: ranges('write') };
    this.#permitted.set(username, permitted);
    return permitted;
  }

  // ---- Changes ----

  /**
   * Applies a request from the log. Throws RequestError, and then nothing has changed. The caller's permission is
   * checked elsewhere.
   */
  apply(request: AuthRequest): void {
    switch (request.kind) {
      case 'authEnable':
        return this.#enable();
      case 'authDisable':
        return this.#disable();
      case 'authenticate':
        return this.#authenticate(request.name);
      case 'authUserAdd':
        return this.#addUser(request);
      case 'authUserDelete':
        return this.#deleteUser(request.name);
      case 'authUserChangePassword':
        return this.#changePassword(request.name, request.passwordHash);
      case 'authUserGrantRole':
        return this.#grantRole(request.name, request.role);
      case 'authUserRevokeRole':
        return this.#revokeRole(request.name, request.role);
      case 'authRoleAdd':
        return this.#addRole(request.role);
      case 'authRoleDelete':
        return finish(this.#deleteRole(request.role));
      case 'authRoleGrantPermission':
        return this.#grantPermission(request.role, request.permission);
      case 'authRoleRevokePermission':
        return this.#revokePermission(request.role, request.range);
      default:
        return unreachable(request);
    }
  }

  /** Whether the request should be applied in steps. */
  isLong(request: AuthRequest): boolean {
    return request.kind === 'authRoleDelete' && this.#users.size > USERS_AT_ONCE_MAX;
  }

  /** Does what `apply` does. Until the last step, nothing seems to have changed. */
  *applySteps(request: AuthRequest): Steps<void> {
    if (request.kind === 'authRoleDelete') yield* this.#deleteRole(request.role);
    else this.apply(request);
  }

  #enable(): void {
    if (this.#enabled) return;
    const root = this.#users.get(ROOT_USER);
    if (root === undefined) throw new RequestError('rootUserMissing');
    if (!root.roles.includes(ROOT_ROLE)) throw new RequestError('rootRoleMissing');
    this.#enabled = true;
    writeMark(this.#backend, { enabled: true, revision: this.#revision });
  }

  #disable(): void {
    if (!this.#enabled) return;
    this.#enabled = false;
    this.#changed();
  }

  /** The member that proposed the entry has compared the password, at this very revision. */
  #authenticate(name: string): void {
    if (!this.#enabled) throw new RequestError('authNotEnabled');
    const user = this.#users.get(name);
    if (user === undefined || user.noPassword) throw new RequestError('authFailed');
  }

  #addUser({ name, passwordHash, noPassword }: AuthUserAddRequest): void {
    if (name === '') throw new RequestError('userEmpty');
    if (this.#users.get(name) !== undefined) throw new RequestError('userExists');
    this.#users.put({ name, passwordHash: noPassword ? '' : passwordHash, noPassword, roles: [] });
    this.#changed();
  }

  #deleteUser(name: string): void {
    if (this.#enabled && name === ROOT_USER) throw new RequestError('invalidAuthManagement');
    this.#user(name);
    this.#users.delete(name);
    this.#changed();
  }

  #changePassword(name: string, passwordHash: string): void {
    const user = this.#user(name);
    this.#users.put({ ...user, passwordHash: user.noPassword ? '' : passwordHash });
    this.#changed();
  }

  /** Role root can be granted without existing: it allows everything, whatever its record says. */
  #grantRole(name: string, role: string): void {
    const user = this.#user(name);
    if (role !== ROOT_ROLE) this.#role(role);
    if (user.roles.includes(role)) return;
    this.#users.put({ ...user, roles: [...user.roles, role].sort() });
    this.#changed();
  }

  #revokeRole(name: string, role: string): void {
    if (this.#enabled && name === ROOT_USER && role === ROOT_ROLE) throw new RequestError('invalidAuthManagement');
    const user = this.#user(name);
    if (!user.roles.includes(role)) throw new RequestError('roleNotGranted');
    this.#users.put({ ...user, roles: user.roles.filter((other) => other !== role) });
    this.#changed();
  }

  #addRole(name: string): void {
    if (name === '') throw new RequestError('roleEmpty');
    if (this.#roles.get(name) !== undefined) throw new RequestError('roleExists');
    this.#roles.put({ name, permissions: [] });
    this.#changed();
  }

  *#deleteRole(name: string): Steps<void> {
    if (this.#enabled && name === ROOT_ROLE) throw new RequestError('invalidAuthManagement');
    this.#role(name);
    yield* this.#users.changeAll((user) =>
      user.roles.includes(name) ? { ...user, roles: user.roles.filter((other) => other !== name) } : user,
    );
    this.#roles.delete(name);
    this.#changed();
  }

  /** A range that the role already has gets the new kind of permission. */
  #grantPermission(name: string, permission: Permission | undefined): void {
    if (permission === undefined) throw new RequestError('permissionNotGiven');
    if (!isMeaningful(permission)) throw new RequestError('invalidAuthManagement');
    const { permissions } = this.#role(name);
    const index = lowerBound(permissions, (other) => comparePermissions(other, permission));
    const existing = permissions[index];
    const isThere = existing !== undefined && comparePermissions(existing, permission) === 0;
    this.#roles.put({ name, permissions: permissions.toSpliced(index, isThere ? 1 : 0, permission) });
    this.#changed();
  }

  #revokePermission(name: string, range: PermissionRange): void {
    const { permissions } = this.#role(name);
    const others = permissions.filter((other) => !sameRange(other, range));
    if (others.length === permissions.length) throw new RequestError('permissionNotGranted');
    this.#roles.put({ name, permissions: others });
    this.#changed();
  }

  #changed(): void {
    this.#revision++;
    this.#permitted.clear();
    writeMark(this.#backend, { enabled: this.#enabled, revision: this.#revision });
  }

  #user(name: string): User {
    const user = this.#users.get(name);
    if (user === undefined) throw new RequestError('userNotFound');
    return user;
  }

  #role(name: string): Role {
    const role = this.#roles.get(name);
    if (role === undefined) throw new RequestError('roleNotFound');
    return role;
  }
}

function sameRange(a: PermissionRange, b: PermissionRange): boolean {
  return a.key === b.key && a.rangeEnd === b.rangeEnd;
}
