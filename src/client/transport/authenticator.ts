/**
 * The token of a client with a user. The client gets it with its name and password before the first call, and uses it
 * for all calls. If a server rejects a call because of its token, the client gets another one and repeats the call.
 * That is safe for writes too, because a rejected call had no effect.
 */

import { ClientError } from '../error.ts';

/** A user's name and password. */
export interface Credentials {
  readonly name: string;
  readonly password: string;
}

/** In place of a token while auth is off. */
export const NO_TOKEN = '';

const STALE: ReadonlySet<string> = new Set(['invalidAuthToken', 'oldAuthRevision', 'userEmpty']);

/** Whether a call was rejected because of its token. */
export function isStaleToken(error: unknown): boolean {
  return error instanceof ClientError && STALE.has(error.code);
}

export class SignIn {
  readonly #authenticate: () => Promise<string>;
  #token: Promise<string> | undefined;
  #known: string | undefined;

  constructor(authenticate: () => Promise<string>) {
    this.#authenticate = authenticate;
  }

  /** The token, if there is no need to wait for one. */
  get known(): string | undefined {
    return this.#known;
  }

  /** Rejects with the error of the login. The next call logs in again. */
  token(): Promise<string> {
    this.#token ??= this.#ask().then((token) => (this.#known = token));
    return this.#token;
  }

  /** Forgets a token that was rejected. A newer one stays. */
  refused(token: string): void {
    if (token !== this.#known) return;
    this.#known = undefined;
    this.#token = undefined;
  }

  async #ask(): Promise<string> {
    try {
      return await this.#authenticate();
    } catch (error) {
      if (error instanceof ClientError && error.code === 'authNotEnabled') return NO_TOKEN;
      this.#token = undefined;
      throw error;
    }
  }
}
