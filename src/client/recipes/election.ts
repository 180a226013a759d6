/**
 * Elections: several candidates, one leader. The keys are those of etcd's recipes, so `etcdctl elect NAME VALUE` and
 * Go's concurrency.NewElection(session, NAME) take part in the same election.
 *
 *     const election = client.election('scheduler');
 *     await using leadership = await election.campaign('host-a');       waits until it is the leader
 *     for await (const leader of election.observe()) …                  who it is, whenever that changes
 */

import type { ClientCalls } from '../calls.ts';
import { type BytesInput, checkName } from '../kv/key-input.ts';
import type { KeyValue } from '../message.ts';
import { printAs } from '../printing.ts';
import type { CallOptions } from '../transport/transport.ts';
import { cancellable } from '../watch/watch.ts';
import { acquireOwnership, Lock, type LockOptions, type LockOwnership } from './lock.ts';
import { type QueueEntry, retryTransient, untilChanged } from './wait-queue.ts';

/** The leadership of an election. It lasts until `resign`, or until its lease is lost or its key is deleted. */
export class Leadership extends Lock {
  readonly #client: ClientCalls;
  readonly #entry: QueueEntry;

  /** @internal */
  constructor(client: ClientCalls, name: string, ownership: LockOwnership) {
    super(client, name, ownership);
    this.#client = client;
    this.#entry = ownership.entry;
  }

  /**
   * Changes the value that observers see. Rejects with a FencedError if the leadership is lost, else with a
   * ClientError.
   */
  async proclaim(value: BytesInput, options: CallOptions = {}): Promise<void> {
    await this.#client.put(this.#entry.key, value, { ...options, lease: this.lease, fence: this });
  }

  /** Ends the leadership, so that the next candidate leads. The same as `release`. */
  resign(): Promise<void> {
    return this.release();
  }

  static {
    printAs('Leadership', Leadership.prototype, ({ name, revision, isHeld }) => ({ name, revision, isHeld }));
  }
}

/** Made by `client.election(name)`. */
export class Election {
  readonly name: string;
  readonly #client: ClientCalls;

  /** @internal */
  constructor(client: ClientCalls, name: string) {
    checkName(name);
    this.#client = client;
    this.name = name;
  }

  /**
   * Resolves when the caller is the leader. `value` is what observers see, for example an address. Rejects with a
   * ClientError, whose code is `deadlineExceeded` if `timeoutMs` has passed, or with the reason of `signal`.
   */
  async campaign(value: BytesInput, options: LockOptions = {}): Promise<Leadership> {
    const { name } = this;
    const ownership = await acquireOwnership(this.#client, { name, own: name, others: `${name}/`, value }, options);
    return new Leadership(this.#client, name, ownership);
  }

  /** The leader's key and value; undefined if there is no leader. Rejects with a ClientError. */
  async leader(options: CallOptions = {}): Promise<KeyValue | undefined> {
    return (await this.#read(options)).leader;
  }

  /**
   * Yields the present leader, and again after each change of the leader or its value; undefined while there is none.
   * A slow reader gets only the newest. Throws the reason of `signal`, or a ClientError that no retry can fix.
   */
  observe({ signal }: Pick<CallOptions, 'signal'> = {}): AsyncGenerator<KeyValue | undefined, void, undefined> {
    const left = new AbortController();
    const either = signal === undefined ? left.signal : AbortSignal.any([signal, left.signal]);
    return cancellable(this.#leaders(either, left.signal), () => left.abort());
  }

  async *#leaders(signal: AbortSignal, left: AbortSignal): AsyncGenerator<KeyValue | undefined, void, undefined> {
    let last: KeyValue | undefined;
    let isFirst = true;
    try {
      for (;;) {
        const { leader, revision } = await retryTransient(signal, () => this.#read({ signal }));
        if (isFirst || !isSameLeader(leader, last)) yield leader;
        isFirst = false;
        last = leader;
        const change = { startRevision: revision + 1, signal };
        if (leader !== undefined) await untilChanged(this.#client, leader.key, change);
        else await untilChanged(this.#client, `${this.name}/`, { ...change, prefix: true, filters: ['noDelete'] });
      }
    } catch (error) {
      if (!left.aborted) throw error;
    }
  }

  async #read(options: CallOptions): Promise<{ readonly leader: KeyValue | undefined; readonly revision: number }> {
    const oldest = { prefix: true, limit: 1, sort: { by: 'create', order: 'ascend' } } as const;
    const { kvs, revision } = await this.#client.get(`${this.name}/`, { ...options, ...oldest });
    return { leader: kvs[0], revision };
  }
}

/** The revision alone would not do: after the store was emptied, another leader may have the same one. */
function isSameLeader(a: KeyValue | undefined, b: KeyValue | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return (
    a.modRevision === b.modRevision && Buffer.compare(a.key, b.key) === 0 && Buffer.compare(a.value, b.value) === 0
  );
}
