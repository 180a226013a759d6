/**
 * The parts that a client shares with those of `client.within`: the transport, the watch streams, and the keepalives.
 * They are closed together.
 */

import { type Keyspace, WHOLE_STORE } from './kv/keyspace.ts';
import { KeepAlives } from './lease/keep-alive.ts';
import type { Transport } from './transport/transport.ts';
import { WatchStream } from './watch/watch-stream.ts';

export class Core {
  readonly transport: Transport;
  readonly keepAlives: KeepAlives;
  readonly #streams = new Set<WatchStream>();
  #sharedStream: WatchStream | undefined;
  #promptStream: WatchStream | undefined;

  constructor(transport: Transport) {
    this.transport = transport;
    this.keepAlives = new KeepAlives(transport);
  }

  /** The stream of `client.watch`. */
  get sharedStream(): WatchStream {
    this.#sharedStream ??= this.newStream(WHOLE_STORE, true);
    return this.#sharedStream;
  }

  /**
   * The stream for watches of the client itself, which are read at once. So a slow reader of the shared stream does not
   * hold them back. They end when the stream is lost.
   */
  get promptStream(): WatchStream {
    this.#promptStream ??= this.newStream(WHOLE_STORE, false);
    return this.#promptStream;
  }

  newStream(space: Keyspace, resumes: boolean): WatchStream {
    const onClose = (): void => void this.#streams.delete(stream);
    const stream: WatchStream = new WatchStream({ transport: this.transport, space, resumes, onClose });
    this.#streams.add(stream);
    return stream;
  }

  close(): void {
    for (const stream of this.#streams) stream.close();
    this.keepAlives.close();
    this.transport.close();
  }
}
