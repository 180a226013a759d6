/**
 * A key that exists while its process works, so that others find it.
 *
 *     await using registration = await client.register('services/web/1', '10.0.0.1:8080');
 *
 * The key has a lease. If the lease is lost, because the process was paused or could reach no server, the key is
 * written again with another one:
 *
 *     key ........ lost (paused for 30 s) .. key ............ close()
 */

import { Status } from '../../base/index.ts';
import type { ClientCalls } from '../calls.ts';
import { asError, ClientError } from '../error.ts';
import type { BytesInput } from '../kv/key-input.ts';
import { printAs } from '../printing.ts';
import { backoffMs, sleep } from '../transport/deadline.ts';
import { Session, type SessionOptions } from './session.ts';

/** A key that is kept in the store until `close`. Made by `client.register()`. */
export class Registration implements AsyncDisposable {
  readonly #client: ClientCalls;
  readonly #key: BytesInput;
  readonly #value: BytesInput;
  readonly #ttl: number | undefined;
  readonly #closing = new AbortController();
  #session: Session | undefined;
  #failure: Error | undefined;
  #kept: Promise<void> | undefined;

  private constructor(client: ClientCalls, key: BytesInput, value: BytesInput, ttl: number | undefined) {
    this.#client = client;
    this.#key = key;
    this.#value = value;
    this.#ttl = ttl;
  }

  /** @internal */
  static async begin(
    client: ClientCalls,
    key: BytesInput,
    value: BytesInput,
    options: SessionOptions,
  ): Promise<Registration> {
    const registration = new Registration(client, key, value, options.ttl);
    registration.#kept = registration.#keep(await registration.#write(options));
    return registration;
  }

  /** Whether the key certainly exists at this moment, unless somebody has deleted it. */
  get isRegistered(): boolean {
    return this.#session?.isAlive === true;
  }

  /** The error that keeps the key from being written again, such as a permission that was revoked. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /** Deletes the key. If no server can be reached, that happens when the TTL has passed. Does not reject. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#kept;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #write(options: SessionOptions): Promise<Session> {
    const session = await Session.begin(this.#client, options);
    try {
      await this.#client.put(this.#key, this.#value, { lease: session.lease, signal: options.signal });
    } catch (error) {
      await session.abandon();
      throw error;
    }
    this.#session = session;
    return session;
  }

  /** Writes the key again whenever its lease is lost, until `close`. */
  async #keep(first: Session): Promise<void> {
    const { signal } = this.#closing;
    for (let session: Session | undefined = first; session !== undefined; session = await this.#again()) {
      await eitherAborted(session.signal, signal);
      if (signal.aborted) await session.close();
    }
  }

  /** Retries the write until it succeeds. Resolves to undefined if the registration or the client is closed. */
  async #again(): Promise<Session | undefined> {
    const { signal } = this.#closing;
    for (let attempt = 1; !signal.aborted; attempt++) {
      try {
        const session = await this.#write({ ttl: this.#ttl, signal });
        this.#failure = undefined;
        return session;
      } catch (error) {
        if (error instanceof ClientError && error.status === Status.canceled) return undefined;
        this.#failure = asError(error);
        await sleep(backoffMs(attempt), signal);
      }
    }
    return undefined;
  }

  static {
    printAs('Registration', Registration.prototype, ({ isRegistered, failure }) => ({ isRegistered, failure }));
  }
}

function eitherAborted(...signals: readonly AbortSignal[]): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      for (const signal of signals) signal.removeEventListener('abort', done);
      resolve();
    };
    for (const signal of signals) signal.addEventListener('abort', done);
    if (signals.some(({ aborted }) => aborted)) done();
  });
}
