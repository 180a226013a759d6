/** Who makes a request, and the requests of the log to the auth store. No log contains a password, only its hash. */

import type { Permission } from './permission.ts';

/**
 * The user on whose behalf a request is made. It goes through the log with the request and is checked again when that
 * is applied.
 */
export interface Caller {
  /** '' for a caller without a user. */
  readonly username: string;
  /**
   * The auth store's revision when the caller was identified; 0 without a user. A request with an older revision is
   * rejected.
   */
  readonly authRevision: number;
}

export const NOBODY: Caller = { username: '', authRevision: 0 };

/**
 * A caller, or a member that acts by itself: it ends expired leases, raises alarms and compacts, and may do everything.
 */
export type Author = Caller | 'member';

export type AuthRequest =
  | { readonly kind: 'authEnable' }
  | { readonly kind: 'authDisable' }
  /** The password was correct. From here on the token stands for the user. */
  | { readonly kind: 'authenticate'; readonly name: string; readonly token: string }
  | AuthUserAddRequest
  | { readonly kind: 'authUserDelete'; readonly name: string }
  | { readonly kind: 'authUserChangePassword'; readonly name: string; readonly passwordHash: string }
  | { readonly kind: 'authUserGrantRole'; readonly name: string; readonly role: string }
  | { readonly kind: 'authUserRevokeRole'; readonly name: string; readonly role: string }
  | { readonly kind: 'authRoleAdd'; readonly role: string }
  | { readonly kind: 'authRoleDelete'; readonly role: string }
  | { readonly kind: 'authRoleGrantPermission'; readonly role: string; readonly permission: Permission | undefined }
  | {
      readonly kind: 'authRoleRevokePermission';
      readonly role: string;
      readonly range: Pick<Permission, 'key' | 'rangeEnd'>;
    };

export interface AuthUserAddRequest {
  readonly kind: 'authUserAdd';
  readonly name: string;
  /** A bcrypt hash in its usual form, '$2a$10$...'. */
  readonly passwordHash: string;
  /** The user can authenticate with a client certificate only. */
  readonly noPassword: boolean;
}

export type AuthKind = AuthRequest['kind'];

/** Whether a request is for the auth store: all these kinds begin with `auth`, and no others do. */
export function isAuthKind<Kind extends string>(kind: Kind): kind is Kind & AuthKind {
  return kind.startsWith('auth');
}

export function isAuthRequest<Request extends { readonly kind: string }>(
  request: Request,
): request is Request & AuthRequest {
  return isAuthKind(request.kind);
}
