/**
 * The streams of a connection: those that are open, and what may still arrive for those that are not (RFC 9113, section
 * 5.1).
 *
 *     1 3 5 7 9          begun in this order; the next is 11, or 13, and then 11 will never begin
 *     x x . x .          5 and 9 are open
 *     a   b              a: the client has ended it and may send nothing more
 *                        b: the server has ended it, and frames that the client sent before may still arrive
 *
 * The number of finished streams has no limit, so only the last few that the server ended first are remembered. Frames
 * for older ones are ignored.
 */

import { AscendingMap } from '../../base/index.ts';
import type { OpenStream } from './stream-host.ts';

/** How many streams that the server ended first are remembered. */
const CUT_SHORT_MAX = 100;

/** Who ended a stream that is over: the client, or the server first. 'never': it was skipped and has never begun. */
export type Past = 'ended' | 'cutShort' | 'never';

export class StreamTable {
  readonly #open = new AscendingMap<OpenStream>();
  #lastId = 0;
  /** The last range of ids that were skipped. */
  #skippedFrom = 0;
  #skippedTo = 0;
  readonly #cutShort = new Set<number>();
  /** Up to this id, it is not known who ended a stream. */
  #forgottenId = 0;
  /** The content that is still to come on streams that announced its length. */
  readonly #promisedBytes = new AscendingMap<{ left: number }>();

  get size(): number {
    return this.#open.size;
  }

  get lastId(): number {
    return this.#lastId;
  }

  get(id: number): OpenStream | undefined {
    return this.#open.get(id);
  }

  all(): readonly OpenStream[] {
    return this.#open.values();
  }

  /** Whether no stream with this id has begun yet. Even ids never begin. */
  isIdle(id: number): boolean {
    return id > this.#lastId || id % 2 === 0;
  }

  /** For a stream that is neither open nor idle. */
  past(id: number): Past {
    if (this.#cutShort.has(id)) return 'cutShort';
    if (id > this.#skippedFrom && id < this.#skippedTo) return 'never';
    return id <= this.#forgottenId ? 'cutShort' : 'ended';
  }

  /** The client has begun this stream. */
  begin(id: number): void {
    if (id > this.#lastId + 2) {
      this.#skippedFrom = this.#lastId;
      this.#skippedTo = id;
    }
    this.#lastId = id;
  }

  /** `contentBytes` is the length that the client has announced, if any. */
  add(stream: OpenStream, contentBytes: number | undefined): void {
    this.#open.set(stream.id, stream);
    if (contentBytes !== undefined) this.#promisedBytes.set(stream.id, { left: contentBytes });
  }

  /** The stream is over. Does nothing if it was not open. */
  remove(id: number): void {
    const stream = this.#open.delete(id);
    if (stream === undefined) return;
    this.#promisedBytes.delete(id);
    if (!stream.isHalfClosed) this.cutShort(id);
  }

  /** The server has ended the stream first. */
  cutShort(id: number): void {
    this.#cutShort.add(id);
    if (this.#cutShort.size <= CUT_SHORT_MAX) return;
    const [oldest = 0] = this.#cutShort;
    this.#cutShort.delete(oldest);
    this.#forgottenId = Math.max(this.#forgottenId, oldest);
  }

  /** The client has ended or reset the stream as well. */
  ended(id: number): void {
    this.#cutShort.delete(id);
  }

  clear(): readonly OpenStream[] {
    const all = this.#open.values();
    this.#open.clear();
    this.#promisedBytes.clear();
    return all;
  }

  /** Counts content that has arrived, or its end. Returns false if the length is not the announced one. */
  isAsPromised(id: number, bytes: number, isEnd: boolean): boolean {
    if (this.#promisedBytes.size === 0) return true;
    const promised = this.#promisedBytes.get(id);
    if (promised === undefined) return true;
    promised.left -= bytes;
    return isEnd ? promised.left === 0 : promised.left >= 0;
  }
}
