/**
 * Watchers over raw connections, and what they receive: each message is a response read in place (watch-response.ts).
 */

import { etcdserverpb } from '../../src/gen/etcd.js';
import { grpcMessage, requestHeaders } from './http2-frame.ts';
import { LatencyHistogram } from './latency-histogram.ts';
import type { PutLoad } from './put-load.ts';
import { WATCH_PATH } from './raw-call.ts';
import { RawConnection, type Sink, type StreamWindow } from './raw-client.ts';
import { WatchResponse } from './watch-response.ts';

export interface WatcherPlan {
  readonly connections: number;
  /** In all, spread over the connections. */
  readonly streams: number;
  readonly watchersPerStream: number;
  /** Watchers take these in turn. */
  readonly keys: readonly string[];
  /** The size of the values, from 128 to 16,383. */
  readonly valueBytes: number;
}

export class WatchLoad implements Sink {
  created = 0;
  messages = 0;
  events = 0;
  /** From the put to its event, while this is set. */
  latencies: LatencyHistogram | undefined;
  /** By put, the latency of its last event so far, while this is set. */
  lastLatencies: Map<number, number> | undefined;
  readonly #plan: WatcherPlan;
  readonly #failed: (error: Error) => void;
  readonly #response: WatchResponse;
  readonly #connections: RawConnection[] = [];
  #puts: PutLoad | undefined;
  #wanted: { readonly met: () => boolean; readonly resolve: () => void } | undefined;

  constructor(plan: WatcherPlan, failed: (error: Error) => void) {
    this.#plan = plan;
    this.#failed = failed;
    this.#response = new WatchResponse(plan.valueBytes);
  }

  /** Opens all connections, streams and watchers, and resolves when every one of them is created. */
  async open(port: number): Promise<void> {
    const { connections, streams, watchersPerStream } = this.#plan;
    for (let i = 0; i < connections; i++) this.#connections.push(await RawConnection.open(port));
    let watcher = 0;
    for (let stream = 0; stream < streams; stream++) {
      const connection = this.#connections[stream % connections];
      if (connection === undefined) break;
      const number = openWatchStream(connection, port, 'wide', this);
      for (let i = 0; i < watchersPerStream; i++, watcher++) {
        connection.send(number, createMessage(this.#plan.keys[watcher % this.#plan.keys.length] ?? ''), false);
      }
      connection.flush();
    }
    await this.#until(() => this.created === streams * watchersPerStream);
  }

  /** The puts whose events are awaited, to know when they were sent. */
  follow(puts: PutLoad): void {
    this.#puts = puts;
  }

  /** Resolves when so many events have come. */
  async received(events: number): Promise<void> {
    await this.#until(() => this.events >= events);
  }

  /** A connection, for a stream of another kind on it. */
  get firstConnection(): RawConnection | undefined {
    return this.#connections[0];
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  message(bytes: DataView, start: number, end: number, readAt: number): void {
    this.messages += 1;
    const response = this.#response;
    response.read(bytes, start, end);
    if (response.isCreated) this.created += 1;
    if (response.isCanceled) this.#failed(new Error('a watcher was canceled'));
    for (let event = 0; event < response.events; event++) this.#event(response.putNumber(event, bytes), readAt);
    if (this.#wanted?.met() === true) this.#wanted.resolve();
  }

  ended(_messages: number, connectionError?: Error): void {
    this.#failed(connectionError ?? new Error('a watch stream ended'));
  }

  #event(put: number | undefined, readAt: number): void {
    this.events += 1;
    if (put === undefined) {
      this.#failed(new Error('an event does not end with the value that was put'));
      return;
    }
    if (this.#puts === undefined || (this.latencies ?? this.lastLatencies) === undefined) return;
    const latency = readAt - this.#puts.sentAt(put);
    this.latencies?.add(latency, 1);
    this.lastLatencies?.set(put, latency);
  }

  async #until(met: () => boolean): Promise<void> {
    if (!met()) await new Promise<void>((resolve) => (this.#wanted = { met, resolve }));
    this.#wanted = undefined;
  }
}

/** Opens a watch stream with no watcher yet. */
export function openWatchStream(connection: RawConnection, port: number, window: StreamWindow, sink: Sink): number {
  return connection.openStream(requestHeaders(WATCH_PATH, `127.0.0.1:${port}`), window, sink);
}

/** The request for a watcher of one key, or of all from this to below another, from now on. */
export function createMessage(key: string, end = ''): Buffer {
  const range = { key: Buffer.from(key), ...(end === '' ? {} : { range_end: Buffer.from(end) }) };
  return grpcMessage(etcdserverpb.WatchRequest.encode({ create_request: range }).finish());
}
