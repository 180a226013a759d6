/**
 * The beginning of a message that spans frames. Its memory is used again: with a new buffer for each, the client spent
 * its time collecting garbage, and its own latencies were counted as the server's.
 */

const BYTES_MIN = 1024;

/** There are never more of them than there were streams with a partial message at one time. */
const unused: PartialMessage[] = [];

export class PartialMessage {
  #bytes = new Uint8Array(BYTES_MIN);
  view: DataView = new DataView(this.#bytes.buffer);
  length = 0;

  static of(from: DataView, start: number, end: number): PartialMessage {
    const partial = unused.pop() ?? new PartialMessage();
    partial.add(from, start, end);
    return partial;
  }

  add(from: DataView, start: number, end: number): void {
    const length = this.length + end - start;
    if (length > this.#bytes.length) {
      const grown = new Uint8Array(2 * length);
      grown.set(this.#bytes);
      this.#bytes = grown;
      this.view = new DataView(grown.buffer);
    }
    this.#bytes.set(new Uint8Array(from.buffer, from.byteOffset + start, end - start), this.length);
    this.length = length;
  }

  release(): void {
    this.length = 0;
    unused.push(this);
  }
}
