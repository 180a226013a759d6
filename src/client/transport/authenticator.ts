/** The token of a client with a user. The client logs in before its first call, and again when a token is rejected. */

import type { Bytes } from '../../base/index.ts';
import { REAL_CLOCK } from '../../clock/index.ts';
import { TokenCache } from '../../failover/index.ts';
import { etcdserverpb } from '../../gen/etcd.js';

/** A user's name and password. */
export interface Credentials {
  readonly name: string;
  readonly password: string;
}

/** A program may wait for its user to be added, so it must not wait long for the next login. */
const LOGIN_BACKOFF_MS_MAX = 2000;

export class Authenticator {
  readonly #credentials: Credentials;
  readonly #call: (method: string, request: Bytes) => Promise<Bytes>;
  readonly #cache: TokenCache;

  /** `call` makes a call without a token. */
  constructor(credentials: Credentials, call: (method: string, request: Bytes) => Promise<Bytes>) {
    this.#credentials = credentials;
    this.#call = call;
    const password = (): string => credentials.password;
    this.#cache = new TokenCache({ clock: REAL_CLOCK, password, backoffMsMax: LOGIN_BACKOFF_MS_MAX });
  }

  /** The token, if there is no need to wait for one. */
  get cached(): string | undefined {
    return this.#cache.token;
  }

  /** Rejects with the error of the login. */
  token(): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#cache.get(
        // oxlint-disable-next-line promise/no-callback-in-promise -- the pure core takes callbacks
        (password, done) => void this.#login(password).then(done, done),
        (result) => (typeof result === 'string' ? resolve(result) : reject(result)),
      );
    });
  }

  /** Forgets a token that a server has rejected. A newer one stays. */
  invalidate(token: string | undefined): void {
    this.#cache.invalidate(token);
  }

  async #login(password: string): Promise<string> {
    const request = etcdserverpb.AuthenticateRequest.encode({ name: this.#credentials.name, password }).finish();
    const response = await this.#call('/etcdserverpb.Auth/Authenticate', request);
    return etcdserverpb.AuthenticateResponse.decode(response).token;
  }
}
