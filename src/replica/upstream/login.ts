/** The replica's login as the user of --upstream-user. */

import { type Clock, messageOf, Status } from '../../base/index.ts';
import { NO_TOKEN, TokenCache } from '../../failover/index.ts';
import { etcdserverpb } from '../../gen/etcd.js';
import { CallError } from '../../wire/index.ts';
import { callUnary, decodeResponse, REQUIRE_LEADER, RESPONSE_MS_MAX, type UpstreamConnection } from './connection.ts';

export interface UpstreamUser {
  readonly name: string;
  /** A function is called before each login, so a password file may change. */
  readonly password: string | (() => string);
}

const AUTHENTICATE_METHOD = '/etcdserverpb.Auth/Authenticate';
/** A replica whose password is rejected logs in twice a minute. A changed password is tried at once. */
const LOGIN_BACKOFF_MS_MAX = 30_000;

export class Login {
  readonly #credentials: UpstreamUser;
  readonly #clock: Clock;
  readonly #cache: TokenCache;

  constructor(credentials: UpstreamUser, clock: Clock) {
    this.#credentials = credentials;
    this.#clock = clock;
    this.#cache = new TokenCache({ clock, password: () => this.#password(), backoffMsMax: LOGIN_BACKOFF_MS_MAX });
  }

  /** Resolves to the token, or to undefined while auth is off. Logs in if necessary. Rejects with a CallError. */
  token(connection: UpstreamConnection): Promise<string | undefined> {
    return new Promise((resolve, reject) => {
      this.#cache.get(
        // oxlint-disable-next-line promise/no-callback-in-promise -- the pure core takes callbacks
        (password, done) => void this.#authenticate(connection, password).then(done, done),
        (result) => (typeof result === 'string' ? resolve(result === NO_TOKEN ? undefined : result) : reject(result)),
      );
    });
  }

  /** Forgets the token, because the upstream has rejected it. */
  invalidate(): void {
    this.#cache.invalidate(this.#cache.token);
  }

  #password(): string {
    const { password } = this.#credentials;
    try {
      return typeof password === 'string' ? password : password();
    } catch (error) {
      // The file may be missing for a moment while it is replaced.
      throw new CallError({ code: Status.unavailable, message: messageOf(error) });
    }
  }

  async #authenticate(connection: UpstreamConnection, password: string): Promise<string> {
    const request = etcdserverpb.AuthenticateRequest.encode({ name: this.#credentials.name, password }).finish();
    // Without a leader the login would wait, and then fail with an error that depends on etcd's version.
    const options = { clock: this.#clock, timeoutMs: RESPONSE_MS_MAX, metadata: REQUIRE_LEADER };
    return decodeResponse(
      etcdserverpb.AuthenticateResponse,
      await callUnary(connection, AUTHENTICATE_METHOD, request, options),
    ).token;
  }
}
