/**
 * Finds out whether auth is enabled at the upstream, and what each caller may read. Only the upstream knows users,
 * roles and tokens, and a replica may not be allowed to see them. So it sends a probe with the caller's token: a read
 * at a revision far in the future.
 *
 *     range /app/x at 2^53    permission denied    the caller may not read it
 *                             future revision      the caller may, and nothing was read to find out
 */

import { type Clock, ERRORS, type ErrorCode, type KeyRange, type Logger, type Timer } from '../../base/index.ts';
import { CallError, type CallMetadata } from '../../wire/index.ts';
import { EVERYTHING, encodeRangeRequest } from '../upstream/messages.ts';
import { RANGE_METHOD, type Upstream } from '../upstream/upstream.ts';
import { CallerPermissions, FRESH_MS, type PermissionSource } from './caller-permissions.ts';
import { UserReview } from './user-review.ts';
import type { Verdict } from './watched-ranges.ts';

/** Callers that are cached. Beyond that, the least recently used one is evicted. */
export const CALLERS_MAX = 10_000;
/** A caller moves to the end at most this often. Deleting and adding one key again and again is slow in a large Map. */
const MOVE_MS = 1000;
/** The pause after a failed check. */
const RETRY_MS = 1000;

/** Rejections that concern the caller. Any other error may be transient. */
const REJECTIONS: readonly ErrorCode[] = ['permissionDenied', 'userEmpty', 'invalidAuthToken', 'oldAuthRevision'];

const WITHOUT_ROOT =
  'a watch whose JWT has expired ends at the next change of users or roles, and its client must resume it. ' +
  "If the replica's user had the role root, it would continue while its user has the permission";

export interface UpstreamPermissionsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly upstream: Pick<Upstream, 'now' | 'token' | 'call' | 'callAs' | 'identity'>;
  /** Whether auth was enabled at the last check; undefined if there was none. */
  readonly wasEnabled: boolean | undefined;
  /** Called when it is first known whether auth is enabled, and when that changes. Resolves when it is saved. */
  readonly changed: (enabled: boolean) => Promise<void>;
}

export class UpstreamPermissions implements PermissionSource {
  readonly clock: Clock;
  readonly review: UserReview;
  /** Why the last check failed; undefined if it succeeded. */
  problem: string | undefined;
  readonly #options: UpstreamPermissionsOptions;
  /** All callers by token, sorted by their last request to within MOVE_MS. */
  readonly #callers = new Map<string, CallerPermissions>();
  /** Undefined until it is known. */
  #enabled: boolean | undefined;
  #timer: Timer | undefined;
  #isStopped = false;
  #hasCheckedOwnUser = false;
  #onEnabled: () => void = () => undefined;

  constructor(options: UpstreamPermissionsOptions) {
    this.#options = options;
    this.clock = options.clock;
    this.review = new UserReview(options.upstream);
    this.#enabled = options.wasEnabled;
  }

  /** Whether permissions are checked. They are while it is unknown whether auth is enabled. */
  get enabled(): boolean {
    return this.#enabled !== false;
  }

  /** Resolves when auth is enabled at the upstream. Clients must then reconnect. Only one caller waits at a time. */
  untilEnabled(): Promise<void> {
    return new Promise((resolve) => {
      this.#onEnabled = resolve;
    });
  }

  /** Returns the caller with this token; '' stands for callers without one. */
  caller(token: string, metadata: CallMetadata): CallerPermissions {
    const cached = this.#callers.get(token);
    const now = this.clock.now();
    if (cached !== undefined && now - cached.movedMs < MOVE_MS) return cached;
    const { nobody } = this.#options.upstream.identity;
    const caller = cached ?? new CallerPermissions(this, token, token === '' ? nobody : metadata);
    if (cached === undefined && this.#callers.size >= CALLERS_MAX) this.#evictOne();
    caller.movedMs = now;
    this.#callers.delete(token);
    this.#callers.set(token, caller);
    return caller;
  }

  /** Checks whether auth is enabled and renews the permissions of watchers, now and then regularly. */
  async check(): Promise<void> {
    try {
      const { rejection } = await this.probe(EVERYTHING, this.#options.upstream.identity.nobody);
      this.problem = undefined;
      await this.#set(rejection !== undefined);
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      this.problem = error.message;
    }
    if (this.enabled) await this.#renewWatchers();
    if (this.enabled && this.problem === undefined && !this.#hasCheckedOwnUser) await this.#checkOwnUser();
    const pauseMs = this.problem === undefined ? FRESH_MS : RETRY_MS;
    if (!this.#isStopped) this.#timer = this.clock.after(pauseMs, () => void this.check());
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async probe(range: KeyRange, metadata: CallMetadata, previous?: Verdict): Promise<Verdict> {
    const asOf = this.clock.now();
    try {
      const request = { range, revision: Number.MAX_SAFE_INTEGER, limit: 1, countOnly: true, serializable: true };
      await this.#options.upstream.callAs(metadata, RANGE_METHOD, encodeRangeRequest(request));
      return { range, rejection: undefined, asOf };
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      if (error.message === ERRORS.futureRevision.text) return { range, rejection: undefined, asOf };
      const rejection = REJECTIONS.find((code) => ERRORS[code].text === error.message);
      if (rejection !== undefined) return { range, rejection, asOf };
      if (previous !== undefined) return previous;
      throw error;
    }
  }

  async #renewWatchers(): Promise<void> {
    let revision: Promise<number | undefined> | undefined;
    const authRevision = (): Promise<number | undefined> => (revision ??= this.review.authRevision());
    const watching = [...this.#callers.values()].filter(({ hasStreams }) => hasStreams);
    await Promise.all(watching.map((caller) => caller.renew(authRevision)));
  }

  /** Logs once what the replica cannot do without the role root. */
  async #checkOwnUser(): Promise<void> {
    try {
      if (!(await this.review.coversExpiredTokens())) this.#options.logger.info(WITHOUT_ROOT);
      this.#hasCheckedOwnUser = true;
    } catch (error) {
      // The next check tries again.
      if (!(error instanceof CallError)) throw error;
    }
  }

  async #set(enabled: boolean): Promise<void> {
    if (enabled === this.#enabled) return;
    const wasDisabled = this.#enabled === false;
    this.#enabled = enabled;
    if (wasDisabled) this.#onEnabled();
    await this.#options.changed(enabled);
  }

  #evictOne(): void {
    for (const [token, caller] of this.#callers) {
      if (caller.hasStreams) continue;
      this.#callers.delete(token);
      return;
    }
  }
}
