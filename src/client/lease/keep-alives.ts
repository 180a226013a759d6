/**
 * The leases that a client keeps alive, on several streams. grpc-js sends one message per stream in each
 * event-loop iteration. In a busy process these are long, so a single stream could not renew thousands of leases in
 * time.
 *
 *     1 2 3 ... 32      one stream
 *     ... 1024          a stream for each 32
 *     ... more          32 streams, and more on each
 */

import type { Clock } from '../../base/index.ts';
import { REAL_CLOCK } from '../../clock/index.ts';
import { type KeepAlive, KeepAliveStream, type KeepAliveTransport } from './keep-alive.ts';

const LEASES_PER_STREAM = 32;
const STREAMS_MAX = 32;

export class KeepAlives {
  readonly #transport: KeepAliveTransport;
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #streams: KeepAliveStream[] = [];

  constructor(transport: KeepAliveTransport, clock: Pick<Clock, 'now' | 'after'> = REAL_CLOCK) {
    this.#transport = transport;
    this.#clock = clock;
  }

  keepAlive(id: bigint): KeepAlive {
    return this.#streamFor(id).keepAlive(id);
  }

  close(): void {
    for (const stream of this.#streams) stream.close();
  }

  /** Returns the stream that keeps the lease already, else the one with the fewest leases, or a new one. */
  #streamFor(id: bigint): KeepAliveStream {
    const streams = this.#streams;
    const own = streams.find((stream) => stream.keeps(id));
    if (own !== undefined) return own;
    const emptiest = streams.toSorted((a, b) => a.size - b.size)[0];
    if (emptiest !== undefined && (emptiest.size < LEASES_PER_STREAM || streams.length === STREAMS_MAX))
      return emptiest;
    const added = new KeepAliveStream(this.#transport, this.#clock);
    streams.push(added);
    return added;
  }
}
