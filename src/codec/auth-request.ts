/** The requests of the Auth service as plain data. They are rare, so the generated classes are fast enough. */

import { type AuthKind, type AuthRequest, PERMISSION_TYPES, type Permission } from '../auth/index.ts';
import { type Bytes, bytesOf, EMPTY_BYTES, keyOf, unreachable } from '../base/index.ts';
import { type authpb, etcdserverpb as pb } from '../gen/etcd.js';
import { decodeMessage } from './generated.ts';

/** Throws ProtocolError. */
export function decodeAuthRequest(kind: AuthKind, bytes: Bytes): AuthRequest {
  switch (kind) {
    case 'authEnable':
    case 'authDisable':
      return { kind };
    case 'authenticate': {
      const { name, simple_token: token } = decodeMessage(pb.InternalAuthenticateRequest, bytes);
      return { kind, name, token };
    }
    case 'authUserAdd': {
      const { name, hashedPassword, options } = decodeMessage(pb.AuthUserAddRequest, bytes);
      return { kind, name, passwordHash: hashOf(hashedPassword), noPassword: options?.no_password === true };
    }
    case 'authUserDelete':
      return { kind, name: decodeMessage(pb.AuthUserDeleteRequest, bytes).name };
    case 'authUserChangePassword': {
      const { name, hashedPassword } = decodeMessage(pb.AuthUserChangePasswordRequest, bytes);
      return { kind, name, passwordHash: hashOf(hashedPassword) };
    }
    case 'authUserGrantRole': {
      const { user, role } = decodeMessage(pb.AuthUserGrantRoleRequest, bytes);
      return { kind, name: user, role };
    }
    case 'authUserRevokeRole': {
      const { name, role } = decodeMessage(pb.AuthUserRevokeRoleRequest, bytes);
      return { kind, name, role };
    }
    case 'authRoleAdd':
      return { kind, role: decodeMessage(pb.AuthRoleAddRequest, bytes).name };
    case 'authRoleDelete':
      return { kind, role: decodeMessage(pb.AuthRoleDeleteRequest, bytes).role };
    case 'authRoleGrantPermission': {
      const { name, perm } = decodeMessage(pb.AuthRoleGrantPermissionRequest, bytes);
      return { kind, role: name, permission: perm == null ? undefined : permissionOf(perm) };
    }
    case 'authRoleRevokePermission': {
      const { role, key, range_end: rangeEnd } = decodeMessage(pb.AuthRoleRevokePermissionRequest, bytes);
      return { kind, role, range: { key: keyOf(key), rangeEnd: keyOf(rangeEnd) } };
    }
    default:
      return unreachable(kind);
  }
}

/** An unknown type counts as READ, like the number 0. */
function permissionOf({ permType, key, range_end }: authpb.Permission.$Properties): Permission {
  return {
    type: PERMISSION_TYPES[permType ?? 0] ?? 'read',
    key: keyOf(key ?? EMPTY_BYTES),
    rangeEnd: keyOf(range_end ?? EMPTY_BYTES),
  };
}

/** For the response to RoleGet. */
export function permissionFields({ type, key, rangeEnd }: Permission): object {
  return { permType: PERMISSION_TYPES.indexOf(type), key: bytesOf(key), range_end: bytesOf(rangeEnd) };
}

/** On the wire a hash is base64, as in etcd. */
function hashOf(base64: string): string {
  return Buffer.from(base64, 'base64').toString('latin1');
}

export interface UserAddFields {
  readonly name: string;
  /** '' for a user without a password. */
  readonly passwordHash: string;
  readonly noPassword: boolean;
}

/** The logged form of a UserAdd: with the hash in place of the password. */
export function encodeUserAdd({ name, passwordHash, noPassword }: UserAddFields): Bytes {
  const hashedPassword = base64Of(passwordHash);
  return pb.AuthUserAddRequest.encode({ name, hashedPassword, options: { no_password: noPassword } }).finish();
}

export function encodeUserChangePassword(name: string, passwordHash: string): Bytes {
  return pb.AuthUserChangePasswordRequest.encode({ name, hashedPassword: base64Of(passwordHash) }).finish();
}

/** The logged form of an Authenticate whose password was right. */
export function encodeAuthenticate(name: string, token: string): Bytes {
  return pb.InternalAuthenticateRequest.encode({ name, simple_token: token }).finish();
}

function base64Of(hash: string): string {
  return Buffer.from(hash, 'latin1').toString('base64');
}
