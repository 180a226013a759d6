/** A request's header block that does not fit into its HEADERS frame and continues in CONTINUATION frames. */

import { ConnectionError, ErrorCode } from './frame.ts';
import { CONTINUATIONS_MAX, HEADER_BLOCK_BYTES_MAX } from './limits.ts';

export class OpenBlock {
  readonly streamId: number;
  readonly isEndOfStream: boolean;
  readonly #parts: Buffer[];
  #bytes: number;

  /** Begins with `part`, which is valid only during this call. */
  constructor(streamId: number, isEndOfStream: boolean, part: Buffer) {
    this.streamId = streamId;
    this.isEndOfStream = isEndOfStream;
    this.#parts = [Buffer.from(part)];
    this.#bytes = part.length;
  }

  /** Throws ConnectionError if it becomes too large. */
  add(part: Buffer): void {
    this.#parts.push(Buffer.from(part));
    this.#bytes += part.length;
    if (this.#bytes > HEADER_BLOCK_BYTES_MAX || this.#parts.length > CONTINUATIONS_MAX) {
      throw new ConnectionError(ErrorCode.enhanceYourCalm, 'a header block too large');
    }
  }

  whole(): Buffer {
    return Buffer.concat(this.#parts);
  }
}
