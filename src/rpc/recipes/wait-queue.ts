/**
 * A queue of waiting candidates under a name. Each has a key that lives as long as its lease. The oldest key is the
 * head of the queue.
 *
 *     jobs/7b   created at 12   the head: holds the lock, or leads
 *     jobs/3f   created at 15   waits for the deletion of jobs/7b, and watches nothing else
 *     jobs/90   created at 21   waits for jobs/3f
 *
 * When a candidate in the middle leaves, the next one reads the queue again and waits for its new predecessor. Keys and
 * transactions are those of etcd's recipes, so clients that bring their own recipes join the same queue.
 */

import {
  type Bytes,
  bytesOf,
  EMPTY_BYTES,
  KEY_INFINITY,
  type Key,
  type KeyRange,
  keyOf,
  prefixEnd,
  present,
  RequestError,
} from '../../base/index.ts';
import type { Member } from '../../node/index.ts';
import { AUTO_WATCH_ID, PLAIN, type WatchableStore, type WatchReader, type WatchStream } from '../../watch/index.ts';
import { type CallContext, type Methods, uncancelled } from '../../wire/index.ts';
import type { Callers } from '../auth/callers.ts';
import { byCreation, type FoundKeyValue, LocalServices } from './local-services.ts';

/** The TTL of the lease that is granted for a request without one. Nobody keeps it alive. */
const SESSION_SECONDS = 60;

export interface RecipeOptions {
  readonly member: Member;
  /** The server's own services, with the same guards as for clients. */
  readonly methods: Methods;
  readonly watchable: WatchableStore;
  readonly callers: Callers;
}

/** A candidate's key in the queue. If the key is deleted and created again, that is another slot. */
export interface Slot {
  readonly key: Key;
  readonly createRevision: number;
  readonly lease: bigint;
}

export interface Entered extends Slot {
  /** The store's revision after entering. */
  readonly revision: number;
  /** The key-value that the lease already had in the queue. */
  readonly found: FoundKeyValue | undefined;
  /** That key-value was the head: an earlier call holds the lock, or leads. */
  readonly wasHead: boolean;
}

export class WaitQueue {
  readonly #prefix: Key;
  readonly #end: Key;
  readonly #methods: Methods;
  readonly #services: LocalServices;
  readonly #watchable: WatchableStore;
  readonly #callers: Callers;
  readonly #call: CallContext;
  /** For cleanup: the node drops the writes of a cancelled call. */
  readonly #uncancelled: CallContext;

  constructor(name: Key, { methods, watchable, callers }: RecipeOptions, call: CallContext) {
    this.#prefix = `${name}/`;
    const end = prefixEnd(this.#prefix);
    this.#end = end === KEY_INFINITY ? '\0' : end;
    this.#methods = methods;
    this.#services = new LocalServices(methods, call);
    this.#watchable = watchable;
    this.#callers = callers;
    this.#call = call;
    this.#uncancelled = uncancelled(call);
  }

  /**
   * Creates a slot, or finds the lease's existing one. Grants a lease if it is 0n. Rejects with the errors of KV and
   * Lease.
   */
  async enter(lease: bigint, value: Bytes): Promise<Entered> {
    const given = lease === 0n ? await this.#services.grant(SESSION_SECONDS) : lease;
    const key = `${this.#prefix}${given.toString(16)}`;
    const { succeeded, revision, keyValues } = await this.#services.ifCreatedAt(
      key,
      0,
      { request_put: { key: bytesOf(key), value, lease: given } },
      { request_range: { key: bytesOf(key) } },
      { request_range: byCreation(this.#prefix, this.#end, 'ASCEND') },
    );
    this.#callers.admit(this.#call, this.#uncancelled);
    if (succeeded) return { key, createRevision: revision, lease: given, revision, found: undefined, wasHead: false };
    const [found, head] = keyValues;
    const { createRevision } = present(found, 'the existing key of the lease');
    return { key, createRevision, lease: given, revision, found, wasHead: head?.createRevision === createRevision };
  }

  /**
   * Resolves with the store's revision when the slot is the head of the queue. Rejects with RequestError sessionExpired
   * if the slot is gone, and with watchCanceled if the call is cancelled.
   */
  async waitUntilFirst(slot: Slot): Promise<number> {
    const changes = new Changes(this.#watchable, this.#call);
    try {
      for (;;) {
        const { revision, before } = await this.#predecessorOf(slot);
        if (before === undefined) return revision;
        await changes.after(
          revision,
          [before, slot.key].map((key) => ({ key, end: undefined })),
        );
      }
    } finally {
      changes.close();
    }
  }

  head(): Promise<{ readonly kv: FoundKeyValue | undefined; readonly revision: number }> {
    return this.#services.first(byCreation(this.#prefix, this.#end, 'ASCEND'));
  }

  /**
   * Calls `take` with the head of the queue, and again after every change, until it returns false or the call is
   * cancelled.
   */
  async follow(take: (kv: FoundKeyValue, revision: number) => Promise<boolean>): Promise<void> {
    const changes = new Changes(this.#watchable, this.#call);
    let notified: number | undefined;
    try {
      for (;;) {
        const { kv, revision } = await this.head();
        this.#callers.admit(this.#call, this.#uncancelled);
        if (kv !== undefined && kv.modRevision !== notified) {
          notified = kv.modRevision;
          if (!(await take(kv, revision))) return;
        }
        await changes.after(revision, [{ key: this.#prefix, end: this.#end === '\0' ? KEY_INFINITY : this.#end }]);
      }
    } finally {
      changes.close();
    }
  }

  /** Writes a value to the slot if it still exists. Resolves to the store's revision, or to undefined. */
  async put({ key, createRevision, lease }: Slot, value: Bytes): Promise<number | undefined> {
    const put = { request_put: { key: bytesOf(key), value, lease } };
    const { succeeded, revision } = await this.#services.ifCreatedAt(key, createRevision, put);
    return succeeded ? revision : undefined;
  }

  /** Deletes the slot if it still exists, also if the call is cancelled. Resolves to the store's revision. */
  async leave({ key, createRevision }: Slot): Promise<number> {
    const gone = { request_delete_range: { key: bytesOf(key) } };
    const services = new LocalServices(this.#methods, this.#uncancelled);
    return (await services.ifCreatedAt(key, createRevision, gone)).revision;
  }

  /** Deletes the slot of a failed call, because its client does not know the key. A slot that was the head before this
   * call stays: the client holds the lock from an earlier call. */
  async giveUp(slot: Entered, error: unknown): Promise<void> {
    const isGone = error instanceof RequestError && error.code === 'sessionExpired';
    if (!isGone && !slot.wasHead) await this.leave(slot);
  }

  /** Reads the key of the slot's predecessor. Rejects with RequestError sessionExpired if the slot is gone. */
  async #predecessorOf({ key, createRevision }: Slot): Promise<{ revision: number; before: Key | undefined }> {
    const { succeeded, revision, keyValues } = await this.#services.ifCreatedAt(key, createRevision, {
      request_range: byCreation(this.#prefix, this.#end, 'DESCEND', { max_create_revision: createRevision - 1 }),
    });
    if (!succeeded) throw new RequestError('sessionExpired');
    const [found] = keyValues;
    return { revision, before: found === undefined ? undefined : keyOf(found.message.key ?? EMPTY_BYTES) };
  }
}

/**
 * Wakes a waiting call when a key that it depends on has changed. The call then reads again; the change itself is never
 * the response. So the caller sees only what it may read, and it does not matter which changes were seen.
 */
class Changes implements WatchReader {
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
