/**
 * Follows what applied entries change for authenticated users: tokens begin and end, and permissions change. Long-lived
 * calls, above all watches, must then be checked again.
 */

import type { AuthStore } from '../../auth/index.ts';
import type { Clock } from '../../base/index.ts';
import type { MachineRequest } from '../../machine/index.ts';
import { SimpleTokens } from './simple-tokens.ts';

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
