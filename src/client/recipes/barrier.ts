/**
 * A barrier holds up processes until it is released. It is a key: the barrier is closed while the key exists. Go's
 * recipe.Barrier uses the same key.
 *
 *     const ready = client.barrier('migrated');
 *     await ready.hold();      await ready.wait({ timeoutMs: 60_000 });      in others
 *     await ready.release();                                                 … which then continue
 */

import type { ClientCalls } from '../calls.ts';
import { checkName } from '../kv/key-input.ts';
import { checkNames } from '../options.ts';
import { Deadline, WAIT, type WaitOptions } from '../transport/deadline.ts';
import type { CallOptions } from '../transport/transport.ts';
import { retryTransient, untilChanged } from './wait-queue.ts';

/** Options of `Barrier.hold`. */
export interface HoldOptions extends CallOptions {
  /** The id of a lease, for example a session's. The barrier is released when the lease ends. */
  readonly lease?: bigint | undefined;
}

/** Made by `client.barrier(name)`. */
export class Barrier {
  readonly name: string;
  readonly #client: ClientCalls;

  /** @internal */
  constructor(client: ClientCalls, name: string) {
    checkName(name);
    this.#client = client;
    this.name = name;
  }

  /** Closes the barrier: all who call `wait` wait until `release`. Rejects with a ClientError. */
  async hold(options: HoldOptions = {}): Promise<void> {
    await this.#client.put(this.name, '', options);
  }

  /** Opens the barrier: all who wait continue. Rejects with a ClientError. */
  async release(options: CallOptions = {}): Promise<void> {
    await this.#client.del(this.name, options);
  }

  /**
   * Resolves when the barrier is open, at once if it is open already. Rejects with a ClientError, whose code is
   * `deadlineExceeded` if `timeoutMs` has passed, or with the reason of `signal`.
   */
  async wait(options: WaitOptions = {}): Promise<void> {
    checkNames('wait', options, WAIT);
    const deadline = new Deadline(`the barrier '${this.name}' was not released`, options);
    const { signal } = deadline;
    try {
      let heldAt: number | undefined;
      for (;;) {
        const { kvs, revision } = await retryTransient(signal, () => this.#client.get(this.name, { signal }));
        const createRevision = kvs[0]?.createRevision;
        heldAt ??= createRevision;
        // A key that was created again was released in between.
        if (createRevision === undefined || createRevision !== heldAt) return;
        if (deadline.isZero) throw deadline.timeoutError();
        const release = { startRevision: revision + 1, filters: ['noPut'], signal } as const;
        if (await untilChanged(this.#client, this.name, release)) return;
      }
    } finally {
      deadline.end();
    }
  }
}
