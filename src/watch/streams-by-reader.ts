/** Open watch streams by who reads them: replicas, and authenticated users. */

import type { WatcherStream } from './watcher.ts';

export class StreamsByReader {
  readonly #replicas = new Set<WatcherStream>();
  readonly #byUser = new Map<string, Set<WatcherStream>>();

  add(stream: WatcherStream): void {
    const { replica, user } = stream.reader;
    if (replica !== undefined) this.#replicas.add(stream);
    if (user === '') return;
    const own = this.#byUser.get(user) ?? new Set();
    this.#byUser.set(user, own.add(stream));
  }

  delete(stream: WatcherStream): void {
    const { user } = stream.reader;
    this.#replicas.delete(stream);
    const own = this.#byUser.get(user);
    own?.delete(stream);
    if (own?.size === 0) this.#byUser.delete(user);
  }

  get replicas(): Iterable<WatcherStream> {
    return this.#replicas;
  }

  ofUser(user: string): Iterable<WatcherStream> {
    return this.#byUser.get(user) ?? [];
  }
}
