/** Lists of very many users, roles and permissions: whole, in order, and made in slices. */

import { expect, test } from 'vitest';
import type { AuthRequest } from '../../src/auth/index.ts';
import type { Clock } from '../../src/base/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { authMethods } from '../../src/rpc/auth.ts';
import { FakeMember } from '../support/fake-member.ts';
import { longResponse } from '../support/long-response.ts';
import { people, testAuth, tokenOf } from '../support/test-auth.ts';

const COUNT = 3600;
/** In no order. */
const NAMES: readonly string[] = Array.from({ length: COUNT }, (_, i) => `n\u20ac${(i * 7919) % COUNT}`);

const callMethod = (member: FakeMember, name: string, request: Uint8Array = new Uint8Array()): Promise<Uint8Array> => {
  const methods = (clock: Clock) => authMethods({ member, clock, ...testAuth(member) });
  return longResponse(methods, `/etcdserverpb.Auth/${name}`, request, { token: tokenOf('root') });
};

function memberWith(change: (name: string) => AuthRequest): FakeMember {
  const member = new FakeMember();
  people(member, {});
  for (const name of NAMES) member.auth.apply(change(name));
  return member;
}

test('users', async () => {
  const member = memberWith((name) => ({ kind: 'authUserAdd', name, passwordHash: '', noPassword: true }));
  const { users, header } = pb.AuthUserListResponse.decode(await callMethod(member, 'UserList'));
  expect(users).toEqual([...NAMES, 'root'].sort());
  expect(Number(header?.revision)).toBe(member.revision);
});

test('roles', async () => {
  const member = memberWith((role) => ({ kind: 'authRoleAdd', role }));
  expect(pb.AuthRoleListResponse.decode(await callMethod(member, 'RoleList')).roles).toEqual([...NAMES].sort());
});

test('permissions of a role', async () => {
  const member = new FakeMember();
  const names = NAMES.map((name) => name.slice(2));
  people(member, { big: names.map((key) => ({ type: 'write', key, rangeEnd: '' })) });
  const request = pb.AuthRoleGetRequest.encode({ role: 'big' }).finish();
  const { perm } = pb.AuthRoleGetResponse.decode(await callMethod(member, 'RoleGet', request));
  expect(perm.map(({ key }) => Buffer.from(key ?? []).toString())).toEqual([...names].sort());
  expect(perm[0]?.permType).toBe(1);
});
