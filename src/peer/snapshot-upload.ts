/**
 * The leader's side of snapshot installation. Sends a snapshot to a peer, on a connection of its own: hello and
 * message, the state in chunks at the peer's pace, then the checksum. The peer's response confirms that it has
 * everything.
 *
 *     -> hello, installSnapshot      <- (FailedPrecondition, ResourceExhausted: not wanted; at any time)
 *     -> data -> data -> data
 *     -> crc, last                   <- SnapshotAck
 */

import { assert, type Bytes, type Clock, type Logger, Status, type Timer } from '../base/index.ts';
import { encodeSnapshotChunk, type PeerHello, quickCrc32c } from '../codec/index.ts';
import type { MessageOf } from '../raft/index.ts';
import type { ClientCall, ClientConnection } from '../wire/index.ts';
import type { OpenChannel } from './channel.ts';
import { SNAPSHOT_METHOD } from './hello.ts';
import { Interruption } from './interruption.ts';
import { SNAPSHOT_INSTALL_MS_MAX, SNAPSHOT_STALLED_MS_MAX } from './limits.ts';
import { SNAPSHOT_CHUNK_BYTES_MAX } from './transport.ts';

export interface SnapshotUploadOptions {
  readonly url: string;
  readonly openChannel: OpenChannel;
  readonly hello: PeerHello;
  readonly message: MessageOf<'installSnapshot'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called after each frame. */
  readonly sent: (bytes: number) => void;
}

export class SnapshotUpload {
  readonly #options: SnapshotUploadOptions;
  readonly #channel: ClientConnection;
  readonly #call: ClientCall;
  readonly #interruption = new Interruption();
  #isAllSent = false;
  #confirmed: (() => void) | undefined;
  /** Resolves the wait for flow control. */
  #go: (() => void) | undefined;
  #stalled: Timer | undefined;

  /** Throws a TypeError for an invalid URL. */
  constructor(options: SnapshotUploadOptions) {
    this.#options = options;
    this.#channel = options.openChannel(options.url);
    this.#call = this.#channel.call(SNAPSHOT_METHOD, {
      // The response has no content.
      message: () => {},
      writable: () => this.#go?.(),
      ended: ({ code, message }) => {
        if (code !== Status.ok) this.cut(message);
        else if (this.#isAllSent) this.#confirmed?.();
        else this.cut('the peer has answered before it had all of the snapshot');
      },
    });
  }

  /** Resolves when the peer has confirmed everything. Rejects if it has not, or after `cut`. May be called once. */
  async run(chunks: AsyncIterable<Bytes>): Promise<void> {
    const { hello, message, logger } = this.#options;
    const response = new Promise<void>((resolve) => {
      this.#confirmed = resolve;
    });
    const iterator = chunks[Symbol.asyncIterator]();
    let crc = 0;
    try {
      await this.#write(encodeSnapshotChunk({ hello, message }));
      for (;;) {
        const next = await this.#interruption.unless(iterator.next());
        if (next.done === true) break;
        const data = next.value;
        assert(data.length <= SNAPSHOT_CHUNK_BYTES_MAX, `a chunk of ${data.length} bytes`);
        crc = quickCrc32c(data, crc);
        await this.#write(encodeSnapshotChunk({ data }));
      }
      this.#isAllSent = true;
      await this.#write(encodeSnapshotChunk({ crc, last: true }));
      this.#call.end();
      this.#allow(SNAPSHOT_INSTALL_MS_MAX);
      await this.#interruption.unless(response);
    } finally {
      this.#stalled?.cancel();
      this.#call.cancel();
      this.#channel.close();
      // Not awaited: the source may hang.
      void iterator.return?.().catch((error: unknown) => logger.warn('could not close a snapshot', { error }));
    }
  }

  /** Stops sending. */
  cut(why: string): void {
    this.#interruption.interrupt(new Error(why));
  }

  /** Resolves when flow control has accepted the chunk. */
  async #write(chunk: Bytes): Promise<void> {
    this.#allow(SNAPSHOT_STALLED_MS_MAX);
    if (!this.#call.write(chunk)) await this.#interruption.unless(new Promise<void>((resolve) => (this.#go = resolve)));
    this.#options.sent(chunk.length);
  }

  /** Sets the time limit of the next step. */
  #allow(ms: number): void {
    this.#stalled?.cancel();
    this.#stalled = this.#options.clock.after(ms, () => this.cut(`no progress for ${ms} ms`));
  }
}
