/**
 * Wakes a waiting call when a key that it depends on has changed. The call then reads again; the change itself is never
 * the response. So the caller sees only what it may read, and it does not matter which changes were seen.
 */

import { type KeyRange, RequestError } from '../../base/index.ts';
import { AUTO_WATCH_ID, PLAIN, type WatchableStore, type WatchReader, type WatchStream } from '../../watch/index.ts';
import type { CallContext } from '../../wire/index.ts';

export class Changes implements WatchReader {
  readonly user = '';
  readonly #stream: WatchStream;
  readonly #call: CallContext;
  #wake: (() => void) | undefined;

  constructor(watchable: WatchableStore, call: CallContext) {
    this.#stream = watchable.newWatchStream(this);
    this.#call = call;
    call.onCancelled(() => this.#wake?.());
  }

  get peer(): string {
    return this.#call.peer;
  }

  readable(): void {
    this.#wake?.();
  }

  /**
   * Resolves once one of the ranges has changed after `revision`, or may have (a compaction removed the history).
   * Rejects with RequestError watchCanceled if the call is cancelled.
   */
  async after(revision: number, ranges: readonly KeyRange[]): Promise<void> {
    const ids: number[] = [];
    for (const range of ranges) {
      const made = this.#stream.watch({ id: AUTO_WATCH_ID, range, startRev: revision + 1, options: PLAIN });
      if (made.ok) ids.push(made.id);
    }
    if (this.#stream.queued === 0 && !this.#call.cancelled) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    // Also drops their queued events.
    for (const id of ids) this.#stream.cancel(id);
    while (this.#stream.take() !== undefined) continue;
    if (this.#call.cancelled) throw new RequestError('watchCanceled');
  }

  close(): void {
    this.#stream.close();
  }
}
