/** Shows users, their roles, and the keys that these give access to. */

import { user } from '../api/call.ts';
import { cluster } from '../api/cluster.ts';
import { usePoll } from '../api/poll.ts';
import { type Permission, permissionsOf, roleNames, rolesOf, userNames } from '../api/users.ts';
import { Empty, Failure, Loading } from '../parts/notice.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { prefixEnd, shown } from '../text/bytes.ts';

/** Each user and role takes a request, so only this many are shown. */
const SHOWN_MAX = 100;

interface User {
  readonly name: string;
  readonly roles: readonly string[];
}

interface Role {
  readonly name: string;
  readonly permissions: readonly Permission[];
}

interface Users {
  /** Only root sees other users. */
  readonly isAll: boolean;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
}

async function usersSeen(signal: AbortSignal): Promise<Users> {
  const own = await rolesOf(user.value, signal);
  const isAll = own.includes('root');
  const names = isAll ? (await userNames(signal)).slice(0, SHOWN_MAX) : [user.value];
  const roles = isAll ? (await roleNames(signal)).slice(0, SHOWN_MAX) : own;
  return {
    isAll,
    users: await Promise.all(names.map(async (name) => ({ name, roles: await rolesOf(name, signal) }))),
    roles: await Promise.all(roles.map(async (name) => ({ name, permissions: await permissionsOf(name, signal) }))),
  };
}

export function UsersView() {
  const { data } = cluster.value;
  return (
    <>
      <div class="head">
        <h1>Users</h1>
      </div>
      {data === undefined && <Loading />}
      {data?.hasAuth === false && <NoAuth />}
      {data?.hasAuth === true && <Known />}
    </>
  );
}

function NoAuth() {
  return (
    <section class="card" aria-label="Users">
      <Empty icon="users" title="Authentication is off">
        <p>Every client may read and change every key. To have people log in:</p>
        <pre>{'etcdctl user add root\netcdctl user grant-role root root\netcdctl auth enable'}</pre>
      </Empty>
    </section>
  );
}

function Known() {
  const { data, error } = usePoll(10_000, usersSeen).value;
  if (data === undefined) return error === undefined ? <Loading /> : <Failure error={error} />;
  return (
    <>
      {!data.isAll && <p class="soft">You see yourself and your roles. Users with the role root see everybody.</p>}
      <section class="card" aria-label="Users">
        <Table label="Users" columns={USER_COLUMNS} rows={data.users} keyOf={({ name }) => name} />
      </section>
      <section class="card" aria-label="Roles">
        {data.roles.length === 0 ? (
          <p class="soft note">There are no roles. Only root may read and write keys.</p>
        ) : (
          <Table label="Roles" columns={ROLE_COLUMNS} rows={data.roles} keyOf={({ name }) => name} />
        )}
      </section>
    </>
  );
}

const USER_COLUMNS: readonly Column<User>[] = [
  { name: 'User', isWide: true, cell: ({ name }) => <strong>{name}</strong> },
  {
    name: 'Roles',
    isWide: true,
    cell: ({ roles }) =>
      roles.length === 0 ? (
        <span class="soft">none</span>
      ) : (
        roles.map((role) => (
          <span key={role} class="tag">
            {role}
          </span>
        ))
      ),
  },
];

const ACCESS: Readonly<Record<Permission['access'], string>> = {
  READ: 'read',
  WRITE: 'write',
  READWRITE: 'read and write',
};

const ROLE_COLUMNS: readonly Column<Role>[] = [
  { name: 'Role', isWide: true, cell: ({ name }) => <strong>{name}</strong> },
  {
    name: 'May',
    isWide: true,
    cell: ({ permissions }) =>
      permissions.length === 0 ? (
        <span class="soft">nothing</span>
      ) : (
        permissions.map((permission) => (
          <span key={`${permission.key} ${permission.end}`} class="line">
            {ACCESS[permission.access]} <span class="mono">{rangeText(permission)}</span>
          </span>
        ))
      ),
  },
];

function rangeText({ key, end }: Permission): string {
  if (end === '') return shown(key);
  if (end === '\0') return key === '' || key === '\0' ? 'all keys' : `${shown(key)} and after`;
  return end === prefixEnd(key) ? `${shown(key)}*` : `${shown(key)} to ${shown(end)}`;
}
