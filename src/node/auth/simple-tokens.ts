/**
 * Simple tokens: what Authenticate returns and later calls send instead of name and password. The token is in a log
 * entry, without the password, so every member that applies the entry knows it. Each member measures by itself how long
 * a token has been idle.
 *
 *     kmXSRtzHYvNRMYZB.1742      16 random letters, and the index of the entry
 *
 * Tokens are in memory only. A client must authenticate again when its member has restarted, its password has changed,
 * or its user was removed.
 */

import type { AuthStore } from '../../auth/index.ts';
import type { Clock, Timer } from '../../base/index.ts';
import type { MachineRequest } from '../../machine/index.ts';

/** Beyond this number the token that has been idle longest ends. */
export const TOKENS_MAX = 100_000;

/** How often tokens that were idle for too long are looked for. */
const SWEEP_MS = 1000;

/** A token moves to the end at most this often. Deleting and adding one key again and again is slow in a large Map. */
const MOVE_MS = 1000;

interface Known {
  readonly user: string;
  expiresMs: number;
  movedMs: number;
}

export class SimpleTokens {
  readonly #clock: Clock;
  readonly #ttlMs: number;
  /** Ordered by last use, to within MOVE_MS: Maps keep the order of insertion. */
  readonly #tokens = new Map<string, Known>();
  #sweep: Timer | undefined;

  constructor(clock: Clock, ttlMs: number) {
    this.#clock = clock;
    this.#ttlMs = ttlMs;
  }

  get size(): number {
    return this.#tokens.size;
  }

  assign(token: string, user: string): void {
    if (this.#tokens.size >= TOKENS_MAX) {
      const [idle] = this.#tokens.keys();
      if (idle !== undefined) this.#tokens.delete(idle);
    }
    const now = this.#clock.now();
    this.#tokens.set(token, { user, expiresMs: now + this.#ttlMs, movedMs: now });
    this.#armSweep();
  }

  /** The token's user; renews the token. Undefined for an unknown or expired token. */
  userOf(token: string): string | undefined {
    const known = this.#tokens.get(token);
    if (known === undefined) return undefined;
    const now = this.#clock.now();
    if (known.expiresMs <= now) return undefined;
    known.expiresMs = now + this.#ttlMs;
    if (now - known.movedMs >= MOVE_MS) {
      known.movedMs = now;
      this.#tokens.delete(token);
      this.#tokens.set(token, known);
    }
    return known.user;
  }

  forgetUser(user: string): void {
    for (const [token, known] of this.#tokens) if (known.user === user) this.#tokens.delete(token);
  }

  forgetAll(): void {
    this.#tokens.clear();
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }

  #armSweep(): void {
    this.#sweep ??= this.#clock.after(SWEEP_MS, () => {
      this.#sweep = undefined;
      const now = this.#clock.now();
      for (const [token, { expiresMs }] of this.#tokens) {
        if (expiresMs > now) break;
        this.#tokens.delete(token);
      }
      if (this.#tokens.size > 0) this.#armSweep();
    });
  }
}

/**
 * Follows what applied entries change for authenticated users: tokens begin and end, and permissions change. Long-lived
 * calls, above all watches, must then be checked again.
 */
export class AuthTracker {
  readonly tokens: SimpleTokens;
  readonly #auth: () => AuthStore;
  /** Whether auth was enabled when the listeners were last called. */
  #enabled = false;
  #revision = 1;
  readonly #listeners = new Set<() => void>();

  constructor(clock: Clock, tokenTtlMs: number, auth: () => AuthStore) {
    this.#auth = auth;
    this.tokens = new SimpleTokens(clock, tokenTtlMs);
  }

  /** `listener` is called after every change of permissions. */
  onAuthChanged(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** The entry at this index was applied and not rejected. */
  applied(request: MachineRequest, index: number): void {
    const { kind } = request;
    if (kind === 'authenticate') this.tokens.assign(`${request.token}.${index}`, request.name);
    else if (kind === 'authDisable') this.tokens.forgetAll();
    else if (kind === 'authUserDelete' || kind === 'authUserChangePassword') this.tokens.forgetUser(request.name);
    const { enabled, revision } = this.#auth();
    if (enabled === this.#enabled && revision === this.#revision) return;
    this.#enabled = enabled;
    this.#revision = revision;
    this.#changed();
  }

  /** A snapshot has replaced the state, so anything may have changed. */
  replaced(): void {
    this.tokens.forgetAll();
    this.#changed();
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }
}
