/** The response to a KV request, whose lists of KeyValues are read from the store while it is built. */

import type { Bytes, Steps } from '../../base/index.ts';
import { type KeyValueList, type ListWriter, type WrittenList, writeLists } from '../../codec/index.ts';
import type { Reads } from '../../node/index.ts';
import { type ResponsePlan, sortBytesMaxOf } from './respond.ts';

export class KvPlan implements ResponsePlan {
  readonly remedy: string | undefined;
  readonly scratchBytes: number = 0;
  readonly #reads: Reads;
  readonly #lists: readonly KeyValueList[];
  readonly #frames: (written: readonly WrittenList[]) => readonly Bytes[];

  /** `frames` encodes the rest of the response when the lists are written. */
  constructor(
    reads: Reads,
    lists: readonly KeyValueList[],
    remedy: string | undefined,
    frames: (written: readonly WrittenList[]) => readonly Bytes[],
  ) {
    this.remedy = remedy;
    this.#reads = reads;
    this.#lists = lists;
    this.#frames = frames;
    // The lists are sorted one after the other.
    const sortBytesMax = sortBytesMaxOf(reads.budget);
    for (const { view } of lists) this.scratchBytes = Math.max(this.scratchBytes, view.sortBytes(sortBytesMax));
  }

  retain(): () => void {
    return this.#reads.retain(this.#lists.map(({ view }) => view));
  }

  *write(out: ListWriter): Steps<readonly Bytes[]> {
    return this.#frames(yield* writeLists(out, this.#lists, sortBytesMaxOf(this.#reads.budget)));
  }
}
