/**
 * Whether a stream's client may watch a range. Checked when a watcher is created, and again for every watcher when
 * users, roles or permissions change. A watcher belongs to the user who created it. It continues when the user's token
 * expires, and ends when the user may no longer read the range.
 */

import { type ErrorCode, type KeyRange, RequestError } from '../../base/index.ts';
import type { Member } from '../../node/index.ts';
import type { CallContext } from '../../wire/index.ts';
import type { Callers } from '../auth/callers.ts';

export interface WatchPermissions {
  /** Why a watcher of this range may not be created; undefined if it may. */
  rejectionOfCreate(range: KeyRange): ErrorCode | undefined;
  /** Whether the user may watch everything, so that watchers need not be checked one by one. */
  readonly allowsAll: boolean;
  /** Why a watcher of this range must end; undefined if it may continue. */
  reasonToCancel(range: KeyRange): ErrorCode | undefined;
}

/** Where the watch service gets permissions from. */
export interface WatchAccess {
  permissionsOf(call: CallContext): WatchPermissions;
  /** The user's name, for /debug/watchers and the console. */
  userOf?(call: CallContext): string | undefined;
  /** Calls `listener` when users, roles or permissions have changed. */
  onChanged?(listener: () => void): void;
}

export function memberWatchAccess(member: Pick<Member, 'auth' | 'authTracker'>, callers: Callers): WatchAccess {
  return {
    permissionsOf: (call) => new WatchAuthorizer(member, callers, call),
    userOf: (call) => callers.userOf(call),
    onChanged: (listener) => member.authTracker.onAuthChanged(listener),
  };
}

class WatchAuthorizer implements WatchPermissions {
  readonly #member: Pick<Member, 'auth'>;
  readonly #callers: Callers;
  readonly #call: CallContext;
  /** Set when a watcher is created while auth is on. */
  #user: string | undefined;

  constructor(member: Pick<Member, 'auth'>, callers: Callers, call: CallContext) {
    this.#member = member;
    this.#callers = callers;
    this.#call = call;
  }

  rejectionOfCreate(range: KeyRange): ErrorCode | undefined {
    const { auth } = this.#member;
    if (!auth.enabled) return undefined;
    try {
      const caller = this.#callers.of(this.#call);
      auth.check(caller, 'read', range);
      this.#user = caller.username;
      return undefined;
    } catch (error) {
      if (error instanceof RequestError) return error.code;
      throw error;
    }
  }

  get allowsAll(): boolean {
    const { auth } = this.#member;
    return !auth.enabled || auth.allowsAll(this.#userNow() ?? '');
  }

  reasonToCancel(range: KeyRange): ErrorCode | undefined {
    const { auth } = this.#member;
    if (!auth.enabled) return undefined;
    const user = this.#userNow();
    if (user === undefined) return 'userEmpty';
    return auth.allows(user, 'read', range) ? undefined : 'permissionDenied';
  }

  #userNow(): string | undefined {
    this.#user ??= this.#callers.userOf(this.#call);
    return this.#user;
  }
}
