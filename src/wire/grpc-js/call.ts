/** One call of grpc-js: its context for the handler, and the one place that knows whether and how it has ended. */

import type { PeerCertificate } from 'node:tls';
import type { Metadata } from '@grpc/grpc-js';
import { Status } from '../../base/index.ts';
import { commonNameOf } from '../../tls/index.ts';
import { STOPPED } from '../call-status.ts';
import type { CallContext } from '../port.ts';
import type { MethodObserver } from '../server.ts';

/** What grpc-js's calls of every kind have. */
export interface GrpcJsSurface {
  readonly cancelled: boolean;
  readonly metadata: Metadata;
  getPeer(): string;
  getDeadline(): Date | number;
  getAuthContext(): { readonly sslPeerCertificate?: PeerCertificate | undefined };
  on(event: 'cancelled', listener: () => void): unknown;
}

export class GrpcJsCall implements CallContext {
  readonly method: string;
  readonly #surface: GrpcJsSurface;
  readonly #observer: MethodObserver;
  readonly #onError: (method: string, error: unknown) => void;
  readonly #startedAt = performance.now();
  #metadata: ReadonlyMap<string, string> | undefined;
  #state: 'open' | 'cancelled' | 'ended' = 'open';
  #listeners: (() => void)[] = [];
  readonly #open: Set<GrpcJsCall>;
  #onEnded: (() => void) | undefined;

  /** Ends a bidirectional stream gracefully because the server shuts down. */
  leave: () => void = () => undefined;
  /** Sends the status "server stopped". */
  sendStopped: () => void = () => undefined;

  /**
   * `onError` gets errors of listeners and observers, which no client must see. `open` has the call while it is open.
   */
  constructor(
    method: string,
    surface: GrpcJsSurface,
    observer: MethodObserver,
    onError: (method: string, error: unknown) => void,
    open: Set<GrpcJsCall>,
  ) {
    this.#open = open;
    open.add(this);
    this.method = method;
    this.#onError = onError;
    this.#surface = surface;
    this.#observer = observer;
    observer.started();
    // grpc-js emits this after every call, however it ended.
    surface.on('cancelled', () => this.#cancel());
    if (surface.cancelled) this.#cancel();
  }

  get metadata(): ReadonlyMap<string, string> {
    this.#metadata ??= this.#readMetadata();
    return this.#metadata;
  }

  get peer(): string {
    const peer = this.#surface.getPeer();
    const colon = peer.lastIndexOf(':');
    // grpc-js puts no brackets around an IPv6 address.
    return peer.indexOf(':') === colon ? peer : `[${peer.slice(0, colon)}]${peer.slice(colon)}`;
  }

  get commonName(): string | undefined {
    return commonNameOf(this.#surface.getAuthContext().sslPeerCertificate ?? null);
  }

  get cancelled(): boolean {
    return this.#state === 'cancelled';
  }

  /** Neither cancelled nor ended by the handler. */
  get isOpen(): boolean {
    return this.#state === 'open';
  }

  onCancelled(listener: () => void): void {
    if (this.#state === 'open') this.#listeners.push(listener);
    else if (this.#state === 'cancelled') queueMicrotask(() => this.#notify(listener));
  }

  onEnded(listener: () => void): void {
    if (this.#state === 'open') this.#onEnded = listener;
    else queueMicrotask(() => this.#notify(listener));
  }

  /** Ends the call for its handler. `sendStatus` runs before any listener. Does nothing if the call is over. */
  end(code: Status, sendStatus: () => void): void {
    if (this.#state === 'open') this.#finish('ended', code, sendStatus);
  }

  /** The server has stopped: sends the status, then notifies the handler. */
  abort(): void {
    this.cancel(STOPPED.code, this.sendStopped);
  }

  /** Ends the call without its handler, which is notified after the client. Does nothing if the call is over. */
  cancel(code: Status, sendStatus: () => void): void {
    if (this.#state !== 'open') return;
    const listeners = this.#listeners;
    this.#finish('cancelled', code, () => {
      sendStatus();
      for (const listener of listeners) this.#notify(listener);
    });
  }

  #cancel(): void {
    const isLate = Number(this.#surface.getDeadline()) <= Date.now();
    this.cancel(isLate ? Status.deadlineExceeded : Status.canceled, () => undefined);
  }

  #finish(state: 'cancelled' | 'ended', code: Status, sendStatus: () => void): void {
    this.#state = state;
    this.#listeners = [];
    this.#open.delete(this);
    sendStatus();
    this.#notify(() => this.#onEnded?.());
    this.#notify(() => this.#observer.handled(code, (performance.now() - this.#startedAt) / 1000));
  }

  /** The call is over, so an error of its listener cannot end it any more. */
  #notify(listener: () => void): void {
    try {
      listener();
    } catch (error) {
      this.#onError(this.method, error);
    }
  }

  #readMetadata(): ReadonlyMap<string, string> {
    const { metadata } = this.#surface;
    const map = new Map<string, string>();
    for (const name of Object.keys(metadata.getMap())) {
      if (!name.endsWith('-bin')) map.set(name, metadata.get(name).join(', '));
    }
    return map;
  }
}
