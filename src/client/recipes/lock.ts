/**
 * Locks between processes. The keys are those of etcd's recipes, so they exclude `etcdctl lock NAME` and Go's
 * concurrency.NewMutex(session, NAME).
 *
 *     await using lock = await client.lock('jobs/nightly', { timeoutMs: 5000 });
 *     await client.put('report', text, { fence: lock });
 *
 *     lock               NAME/<lease>           waits for all before it
 *     write lock         NAME/write/<lease>     waits for all before it under NAME/
 *     read lock          NAME/read/<lease>      waits for the writers before it
 */

import { type Bytes, Status } from '../../base/index.ts';
import type { ClientCalls } from '../calls.ts';
import { ClientError } from '../error.ts';
import { type BytesInput, checkName } from '../kv/key-input.ts';
import { LeaseLostError } from '../lease/lease.ts';
import { Session } from '../lease/session.ts';
import { checkNames, type Names } from '../options.ts';
import { printAs } from '../printing.ts';
import { Deadline, WAIT, type WaitOptions } from '../transport/deadline.ts';
import type { Fence } from './fence.ts';
import { enqueue, findPredecessor, guardKey, type QueueEntry, untilChanged } from './wait-queue.ts';

/** Options of locks and of `Election.campaign`. */
export interface LockOptions extends WaitOptions {
  /**
   * Milliseconds to wait. Then the promise rejects with a ClientError whose code is `deadlineExceeded`. 0: take the
   * lock only if it is free. Without it there is no limit.
   */
  readonly timeoutMs?: number | undefined;
  /** Seconds until others get the lock of a holder that has died. Default: 10. */
  readonly ttl?: number | undefined;
}

const LOCK: Names<LockOptions> = { ttl: true, ...WAIT };

/** The keys of a kind of lock. */
export interface QueueOptions {
  readonly name: string;
  /** The prefix of the holder's key, without the last slash. */
  readonly own: string;
  /** The prefix of the keys that it waits for. */
  readonly others: string;
  readonly value: BytesInput;
}

/** A lock that is held. It ends with `release`, or when its lease is lost or its key is deleted: see `signal`. */
export class Lock implements Fence, AsyncDisposable {
  readonly name: string;
  /** The key of this holder, with the prefix of `client.within`. */
  readonly key: Bytes;
  /**
   * The revision at which the key was created. Each holder has a greater one than those before, so other systems can
   * reject a holder that is out of date. For writes to the store there is `{ fence: lock }`.
   */
  readonly revision: number;
  readonly #session: Session;
  readonly #lost = new AbortController();
  /** Ends the watch of the key. */
  readonly #ended = new AbortController();

  /** @internal */
  constructor(client: ClientCalls, name: string, { entry, session, revision }: LockOwnership) {
    this.name = name;
    this.key = client.keyInStore(entry.key);
    this.revision = entry.revision;
    this.#session = session;
    const onLeaseLost = (): void => this.#lose(session.signal.reason);
    if (session.signal.aborted) onLeaseLost();
    session.signal.addEventListener('abort', onLeaseLost, { once: true });
    guardKey(client, entry, revision, this.#ended.signal).catch((error: unknown) => {
      // The locks of a closed client last until their TTL has passed.
      const isClientClosed = error instanceof ClientError && error.status === Status.canceled;
      if (this.#ended.signal.aborted || isClientClosed) return;
      this.#lose(error);
      void session.close();
    });
  }

  /** The id of the lock's lease. Keys that are put with it are deleted when the lock ends. */
  get lease(): bigint {
    return this.#session.lease;
  }

  /** Aborted when the lock is lost. The reason is a LeaseLostError or a ClientError. `release` does not abort it. */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /** Whether the lock is held at this moment: its lease lives by this process's clock, and no deletion was reported. */
  get isHeld(): boolean {
    return this.#session.isAlive && !this.#ended.signal.aborted;
  }

  /**
   * Releases the lock for the next one. If no server can be reached, the next one gets it when the TTL has passed. Does
   * not reject, and may be called again.
   */
  release(): Promise<void> {
    this.#ended.abort();
    return this.#session.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  #lose(reason: unknown): void {
    this.#ended.abort();
    this.#lost.abort(reason);
  }

  static {
    printAs('Lock', Lock.prototype, ({ name, revision, isHeld }) => ({ name, revision, isHeld }));
  }
}

export interface LockOwnership {
  readonly entry: QueueEntry;
  readonly session: Session;
  /** A revision at which the key was the first in the queue. */
  readonly revision: number;
}

/**
 * Waits until the caller is the first in the queue. If its lease is lost meanwhile, because no server could be reached
 * for example, it goes to the end of the queue with another one. If it rejects, the caller has left the queue.
 */
export async function acquireOwnership(
  client: ClientCalls,
  queue: QueueOptions,
  options: LockOptions,
): Promise<LockOwnership> {
  checkNames('a lock', options, LOCK);
  const deadline = new Deadline(`'${queue.name}' was not free`, options);
  try {
    for (;;) {
      try {
        return await waitInQueue(client, queue, options.ttl, deadline);
      } catch (error) {
        const isLost =
          error instanceof LeaseLostError || (error instanceof ClientError && error.code === 'leaseNotFound');
        if (!isLost || deadline.signal.aborted) throw error;
      }
    }
  } finally {
    deadline.end();
  }
}

/** Rejects with a LeaseLostError if the lease is lost. */
async function waitInQueue(
  client: ClientCalls,
  { own, others, value }: QueueOptions,
  ttl: number | undefined,
  deadline: Deadline,
): Promise<LockOwnership> {
  const session = await Session.begin(client, { ttl, signal: deadline.signal });
  const both = new Deadline('', { signal: deadline.signal });
  both.follow(session.signal);
  const { signal } = both;
  try {
    const entry = await enqueue(client, `${own}/${session.lease.toString(16)}`, value, session.lease, signal);
    for (;;) {
      const before = await findPredecessor(client, entry, others, signal);
      if (before.key === undefined) return { entry, session, revision: before.revision };
      if (deadline.isZero) throw deadline.timeoutError();
      await untilChanged(client, before.key, { startRevision: before.revision + 1, filters: ['noPut'], signal });
    }
  } catch (error) {
    // Leaves the queue.
    await session.abandon();
    throw error;
  } finally {
    both.end();
  }
}

export type LockKind = 'exclusive' | 'read' | 'write';

export async function acquire(client: ClientCalls, name: string, kind: LockKind, options: LockOptions): Promise<Lock> {
  checkName(name);
  const own = kind === 'exclusive' ? name : `${name}/${kind}`;
  const others = kind === 'read' ? `${name}/write/` : `${name}/`;
  return new Lock(client, name, await acquireOwnership(client, { name, own, others, value: '' }, options));
}
