/**
 * The TypeScript SDK.
 *
 *     await using client = connect({ endpoints: ['127.0.0.1:2379'] });
 *     await client.put('greeting', 'hello');
 *     for await (const event of client.watch('greeting', { startRevision: 1 })) console.log(event.kv.modRevision);
 *
 * If a server does not respond, reads are retried at the next endpoint. A write is retried only if it certainly had no
 * effect. Otherwise it rejects, and may or may not have happened: ClientError.definite says which.
 */

import type { Bytes } from '../base/index.ts';
import { ClientCalls } from './calls.ts';
import { Core } from './core.ts';
import { type BytesInput, textOf } from './kv/key-input.ts';
import { type Keyspace, WHOLE_STORE } from './kv/keyspace.ts';
import { type ScanOptions, scan } from './kv/scan.ts';
import { create, type UpdateOptions, type UpdateResult, type Updater, update } from './kv/update.ts';
import { Registration } from './lease/registration.ts';
import { Session, type SessionOptions } from './lease/session.ts';
import type { KeyValue } from './message.ts';
import { checkNames } from './options.ts';
import { Barrier } from './recipes/barrier.ts';
import { Election } from './recipes/election.ts';
import { acquire, type Lock, type LockOptions } from './recipes/lock.ts';
import { Transport, type TransportOptions } from './transport/transport.ts';
import { View, type ViewOptions } from './watch/view.ts';

/** Makes a client of a cluster. It connects with the first call. Throws a TypeError for a wrong option. */
export function connect(options: TransportOptions): Client {
  return new Client(new Core(new Transport(options)), WHOLE_STORE);
}

/** A client of a cluster, made by `connect`. */
export class Client extends ClientCalls {
  readonly #core: Core;
  readonly #space: Keyspace;

  /** @internal */
  constructor(core: Core, space: Keyspace) {
    super(core, space);
    this.#core = core;
    this.#space = space;
  }

  /**
   * Makes a client for the keys that begin with `prefix`. It adds the prefix to the keys that it is given, and removes
   * it from the keys that it returns. Both clients share their connections: closing one closes both.
   *
   *     await client.within('team-a/').put('x', '1');   // team-a/x
   */
  within(prefix: BytesInput): Client {
    return new Client(this.#core, this.#space.within(prefix));
  }

  /**
   * Yields the keys of a range, read page by page, all at one revision. Throws a ClientError with the code `compacted`
   * if that revision is compacted meanwhile.
   */
  scan(key: BytesInput, options: ScanOptions = {}): AsyncGenerator<KeyValue, void, undefined> {
    return scan(this, key, options);
  }

  /**
   * Writes a key that does not exist yet. If it exists, this has no effect and resolves to false. So only one of
   * several processes gets true.
   *
   *     if (await client.create('done/2026-12-24', host)) await report();
   */
  create(key: BytesInput, value: BytesInput, options: UpdateOptions = {}): Promise<boolean> {
    return create(this, key, value, options);
  }

  /**
   * Reads a value, has `change` make a new one of it, and writes that. If somebody else has written meanwhile, it
   * begins again. The key keeps its lease, unless another one is given. If it rejects with an error that is not
   * `definite`, the value may have been written.
   *
   *     await client.update('visits', (old) => String(Number(textOf(old ?? '0')) + 1));
   */
  update(key: BytesInput, change: Updater, options: UpdateOptions = {}): Promise<UpdateResult> {
    return update(this, key, change, options, this.#core.transport);
  }

  /**
   * Reads all keys that begin with `prefix` into memory, and keeps them current. With `parse`, values are what `parse`
   * returns for their text; without it they are bytes.
   */
  view(prefix: BytesInput): Promise<View>;
  view<T>(prefix: BytesInput, options: ViewOptions<T>): Promise<View<T>>;
  async view<T>(prefix: BytesInput, options: Partial<ViewOptions<T>> = {}): Promise<View<T> | View> {
    checkNames('view', options, { parse: true });
    const parse = typeof options === 'function' ? (options as ViewOptions<T>['parse']) : options.parse;
    if (parse === undefined) return await View.open<Bytes>(this, prefix, (bytes) => Buffer.from(bytes));
    return await View.open(this, prefix, (bytes) => parse(textOf(bytes)));
  }

  /** Begins a lease and keeps it alive until the session is closed. If the lease is lost, `signal` is aborted. */
  session(options: SessionOptions = {}): Promise<Session> {
    return Session.begin(this, options);
  }

  /**
   * Writes a key that exists as long as this process works, so that others find it. After a long pause or loss of the
   * connection it is written again.
   */
  register(key: BytesInput, value: BytesInput, options: SessionOptions = {}): Promise<Registration> {
    return Registration.begin(this, key, value, options);
  }

  /**
   * Resolves when the caller has the lock. It excludes `etcdctl lock NAME` and Go's concurrency.Mutex. Rejects with a
   * ClientError whose code is `deadlineExceeded` if `timeoutMs` has passed.
   */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return acquire(this, name, 'exclusive', options);
  }

  /** As `lock`, for a reader: several readers can have the lock at a time. It excludes Go's recipe.RWMutex. */
  readLock(name: string, options: LockOptions = {}): Promise<Lock> {
    return acquire(this, name, 'read', options);
  }

  /** As `lock`, for a writer: it excludes readers and other writers. */
  writeLock(name: string, options: LockOptions = {}): Promise<Lock> {
    return acquire(this, name, 'write', options);
  }

  /** A barrier, which holds up processes until it is released. */
  barrier(name: string): Barrier {
    return new Barrier(this, name);
  }

  /** An election. `etcdctl elect NAME VALUE` and Go's concurrency.Election take part in it. */
  election(name: string): Election {
    return new Election(this, name);
  }
}
