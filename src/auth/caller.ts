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
