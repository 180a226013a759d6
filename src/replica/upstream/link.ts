/**
 * The connection to the upstream. There is one at a time, to an endpoint that answers and belongs to the right cluster.
 * All calls share it.
 *
 *     endpoint 1: rejected | endpoint 2: silent for 3 s | endpoint 3: open ... lost | endpoint 1: open
 */

import { type Bytes, type Clock, messageOf, Status } from '../../base/index.ts';
import { pause } from '../../node/index.ts';
import {
  CallError,
  type CallListener,
  type CallMetadata,
  type ClientCall,
  type ClientConnection,
} from '../../wire/index.ts';

/** The part of a connection that a replica uses. The simulation implements it without a network. */
export interface Connection extends Pick<ClientConnection, 'isOpen' | 'close'> {
  call(path: string, listener: CallListener, metadata?: CallMetadata): ConnectionCall;
}

export type ConnectionCall = Pick<ClientCall, 'write' | 'end' | 'cancel' | 'pause' | 'resume'>;

/** Connects to an endpoint. Calls `onOpen` when the server has answered, and `onClosed` once when no call can begin. */
export type OpenUpstream = (
  endpoint: string,
  hears: { readonly onOpen: () => void; readonly onClosed: (problem: string) => void },
) => Connection;

/** Why an endpoint cannot be used. */
export interface Problem {
  readonly endpoint: string;
  readonly reason: string;
  /** True if waiting does not help, because the settings are wrong. */
  readonly isLasting: boolean;
}

export interface LinkOptions {
  readonly endpoints: readonly string[];
  readonly open: OpenUpstream;
  readonly clock: Clock;
  /** Checks a new connection before it is used. Rejects if it is the wrong one. */
  readonly admit: (connection: Connection) => Promise<void>;
  readonly onProblem: (problem: Problem) => void;
}

/** After this time without an answer the next endpoint is tried. */
const OPEN_MS_MAX = 3000;
/** The pause between two rounds through all endpoints. */
const ROUND_PAUSE_MS = 250;
/** How long a call waits for a connection. Most clients wait 5 s, so they still hear the reason. */
const PATIENCE_MS = 3000;

export class Link {
  readonly #options: LinkOptions;
  #at = 0;
  #connection: Connection | undefined;
  #connecting: Promise<Connection> | undefined;
  #problem = 'it has not been reached yet';
  #isClosed = false;
  #onLeft: () => void = () => undefined;

  constructor(options: LinkOptions) {
    this.#options = options;
  }

  /** The connection, if there is one that accepts calls. */
  get current(): Connection | undefined {
    return this.#connection?.isOpen === true ? this.#connection : undefined;
  }

  /** The reason why there is no connection; undefined if there is one. */
  get problem(): string | undefined {
    return this.current === undefined ? this.#problem : undefined;
  }

  /** The endpoint that is connected or being tried. */
  get endpoint(): string {
    const { endpoints } = this.#options;
    return endpoints[this.#at % endpoints.length] ?? '';
  }

  /** Resolves when there is a connection. Rejects with a CallError if there is none for PATIENCE_MS. */
  connection(): Promise<Connection> {
    const { current } = this;
    return current === undefined ? this.#patiently(this.connected()) : Promise.resolve(current);
  }

  /** Resolves when there is a connection, however long it takes. Rejects only when the link is closed. */
  connected(): Promise<Connection> {
    const { current } = this;
    if (current !== undefined) return Promise.resolve(current);
    this.#connecting ??= this.#connect().finally(() => {
      this.#connecting = undefined;
    });
    return this.#connecting;
  }

  /**
   * Gives up a connection that is open but useless, because its member has no leader or does not answer. New calls go
   * to another endpoint, if there is one. Calls under way may still succeed.
   */
  leave(connection: Connection): void {
    if (this.#connection !== connection || this.#options.endpoints.length === 1) return;
    this.#connection = undefined;
    this.#at++;
    connection.close();
    this.#onLeft();
  }

  /** Sets the one listener that is called each time a connection is given up. */
  whenLeft(listener: () => void): void {
    this.#onLeft = listener;
  }

  close(): void {
    this.#isClosed = true;
    this.#connection?.close();
    this.#connection = undefined;
  }

  async #connect(): Promise<Connection> {
    for (let failures = 1; !this.#isClosed; failures++) {
      const result = await this.#try(this.endpoint);
      if (this.#isClosed) {
        if (!('reason' in result)) result.close();
        break;
      }
      if (!('reason' in result)) {
        this.#connection = result;
        return result;
      }
      this.#problem = `${result.endpoint}: ${result.reason}`;
      this.#options.onProblem(result);
      this.#at++;
      if (failures % this.#options.endpoints.length === 0) await pause(this.#options.clock, ROUND_PAUSE_MS);
    }
    throw new CallError({ code: Status.canceled, message: 'the replica stops' });
  }

  async #try(endpoint: string): Promise<Connection | Problem> {
    const connection = await this.#open(endpoint);
    if (typeof connection === 'string') return { endpoint, reason: connection, isLasting: isLasting(connection) };
    try {
      await this.#options.admit(connection);
      return connection;
    } catch (error) {
      connection.close();
      const reason = messageOf(error);
      return { endpoint, reason, isLasting: !(error instanceof CallError) || !isAway(error) };
    }
  }

  /** Resolves to a connection on which the server has answered, or to the reason why there is none. */
  #open(endpoint: string): Promise<Connection | string> {
    return new Promise((resolve) => {
      const connection = this.#options.open(endpoint, {
        onOpen: () => {
          timer.cancel();
          resolve(connection);
        },
        onClosed: (problem) => {
          timer.cancel();
          resolve(problem);
        },
      });
      const timer = this.#options.clock.after(OPEN_MS_MAX, () => {
        resolve(`no answer in ${OPEN_MS_MAX} ms`);
        connection.close();
      });
    });
  }

  #patiently(connecting: Promise<Connection>): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const timer = this.#options.clock.after(PATIENCE_MS, () => {
        reject(
          new CallError({ code: Status.unavailable, message: `the upstream cannot be reached: ${this.#problem}` }),
        );
      });
      connecting.finally(() => timer.cancel()).then(resolve, reject);
    });
  }
}

/** True for unknown host names, bad certificates, and servers that speak another protocol. */
function isLasting(problem: string): boolean {
  return /ENOTFOUND|certificate|ERR_TLS|SSL|EPROTO|breaks the protocol/i.test(problem);
}

/** Whether the upstream cannot answer now but may later. */
export function isAway(error: CallError): boolean {
  const { code } = error.status;
  return code === Status.unavailable || code === Status.deadlineExceeded;
}

/** A call was given up because its answer took too long. */
export class NoResponseError extends CallError {
  constructor(timeoutMs: number) {
    super({ code: Status.unavailable, message: `the upstream has not answered in ${timeoutMs} ms` });
  }
}

/** Begins a call. Throws a CallError if the connection has closed since it was handed out. */
export function callOn(
  connection: Connection,
  path: string,
  listener: CallListener,
  metadata: CallMetadata,
): ConnectionCall {
  if (!connection.isOpen) throw new CallError({ code: Status.unavailable, message: 'the connection is gone' });
  return connection.call(path, listener, metadata);
}

/** Makes a unary call on this connection. Rejects with a CallError that has the server's status. */
export function ask(
  connection: Connection,
  path: string,
  request: Bytes,
  {
    metadata,
    clock,
    timeoutMs,
  }: { readonly metadata: CallMetadata; readonly clock: Clock; readonly timeoutMs: number },
): Promise<Bytes> {
  return new Promise((resolve, reject) => {
    let answer: Bytes | undefined;
    const listener: CallListener = {
      message: (bytes) => {
        answer = bytes;
      },
      ended: (status) => {
        timer.cancel();
        if (status.code === Status.ok && answer !== undefined) resolve(answer);
        else reject(new CallError(status));
      },
    };
    const call = callOn(connection, path, listener, metadata);
    const timer = clock.after(timeoutMs, () => {
      call.cancel();
      reject(new NoResponseError(timeoutMs));
    });
    call.write(request);
    call.end();
  });
}
