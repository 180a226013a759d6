/**
 * The auth token of a caller with a password. Concurrent calls share one login.
 *
 * A wrong password costs the server a bcrypt hash and a log line each time. So after a few rejections the same password
 * is sent ever more rarely, and callers get the last rejection meanwhile. Another password is tried at once.
 */

import { ERRORS } from '../base/index.ts';
import type { FailoverClock } from './health-probe.ts';

/** Stands for the token while auth is off. */
export const NO_TOKEN = '';

/** A token, or the error of the login. */
export type LoginResult = string | Error;

/** Calls Auth/Authenticate. */
export type Authenticate = (password: string, done: (result: LoginResult) => void) => void;

export interface TokenCacheOptions {
  readonly clock: FailoverClock;
  /** Called before each login. It may throw. */
  readonly password: () => string;
  /** The longest time between two logins with a rejected password. */
  readonly backoffMsMax: number;
}

/** The number of rejections before the backoff begins. The user may be about to be created. */
const FREE_REJECTIONS = 3;
const BACKOFF_MS_FIRST = 500;

interface RejectedLogin {
  readonly password: string;
  readonly error: Error;
  readonly count: number;
  readonly retryAt: number;
}

export class TokenCache {
  readonly #options: TokenCacheOptions;
  #token: string | undefined;
  /** The callers that wait for the login in flight. */
  #waiting: ((result: LoginResult) => void)[] = [];
  #rejection: RejectedLogin | undefined;

  constructor(options: TokenCacheOptions) {
    this.#options = options;
  }

  /** The token, if there is no need to wait for one. */
  get token(): string | undefined {
    return this.#token;
  }

  /** Passes the token to `done`, after a login if there is none. Throws what `password` throws. */
  get(login: Authenticate, done: (result: LoginResult) => void): void {
    if (this.#token !== undefined) return done(this.#token);
    if (this.#waiting.length > 0) return void this.#waiting.push(done);
    const password = this.#options.password();
    const rejection = this.#rejection;
    if (rejection?.password === password && this.#options.clock.now() < rejection.retryAt) return done(rejection.error);
    this.#waiting.push(done);
    return login(password, (result) => this.#loggedIn(password, result));
  }

  /** Forgets a token that a server has rejected. A newer one stays. */
  invalidate(token: string | undefined): void {
    if (token === this.#token) this.#token = undefined;
  }

  #loggedIn(password: string, response: LoginResult): void {
    const result =
      typeof response !== 'string' && response.message === ERRORS.authNotEnabled.text ? NO_TOKEN : response;
    if (typeof result === 'string') {
      this.#token = result;
      this.#rejection = undefined;
    } else if (result.message === ERRORS.authFailed.text) {
      this.#rejected(password, result);
    }
    for (const done of this.#waiting.splice(0)) done(result);
  }

  #rejected(password: string, error: Error): void {
    const { clock, backoffMsMax } = this.#options;
    const count = this.#rejection?.password === password ? this.#rejection.count + 1 : 1;
    const backoffMs = count < FREE_REJECTIONS ? 0 : BACKOFF_MS_FIRST * 2 ** (count - FREE_REJECTIONS);
    this.#rejection = { password, error, count, retryAt: clock.now() + Math.min(backoffMs, backoffMsMax) };
  }
}
