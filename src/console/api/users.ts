/** Users and roles by etcd's API: every user may read its own, root all. */

import { type Key, prefixEnd } from '../text/bytes.ts';
import { call, user } from './call.ts';

export interface KeyRange {
  readonly key: Key;
  /** '' for the one key, '\0' for all from there on. */
  readonly end: Key;
}

export interface Permission extends KeyRange {
  readonly access: 'READ' | 'WRITE' | 'READWRITE';
}

interface RoleResponse {
  readonly perm?: readonly {
    readonly permType?: Permission['access'];
    readonly key?: string;
    readonly range_end?: string;
  }[];
}

export async function rolesOf(name: string, signal?: AbortSignal): Promise<readonly string[]> {
  const { roles = [] } = await call<{ roles?: readonly string[] }>('v3/auth/user/get', { name }, signal);
  return roles;
}

export async function permissionsOf(role: string, signal?: AbortSignal): Promise<readonly Permission[]> {
  const { perm = [] } = await call<RoleResponse>('v3/auth/role/get', { role }, signal);
  // JSON leaves out zeros, and 0 is READ.
  return perm.map(({ permType = 'READ', key = '', range_end = '' }) => ({
    access: permType,
    key: atob(key),
    end: atob(range_end),
  }));
}

export async function userNames(signal?: AbortSignal): Promise<readonly string[]> {
  const { users = [] } = await call<{ users?: readonly string[] }>('v3/auth/user/list', {}, signal);
  return users;
}

export async function roleNames(signal?: AbortSignal): Promise<readonly string[]> {
  const { roles = [] } = await call<{ roles?: readonly string[] }>('v3/auth/role/list', {}, signal);
  return roles;
}

/** The ranges that the visitor may read among the keys that begin with `prefix`. */
export async function readableRanges(prefix: Key, signal: AbortSignal): Promise<readonly KeyRange[]> {
  const roles = await rolesOf(user.value, signal);
  const permissions = (await Promise.all(roles.map((role) => permissionsOf(role, signal)))).flat();
  const isWithin = ({ key, end }: KeyRange): boolean =>
    key.startsWith(prefix) || (key <= prefix && (end === '\0' || prefixEnd(prefix) <= end));
  return permissions
    .filter(({ access }) => access !== 'WRITE')
    .filter(isWithin)
    .toSorted((a, b) => (a.key < b.key ? -1 : 1));
}
