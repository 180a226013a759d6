/**
 * Keeps a copy of a namespace's configmaps, as a controller does: it lists them, and then watches from the list's
 * revision. If the watch ends it continues after the last event. If that revision is too old it lists again.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiServer, KubeObject } from './api-server.ts';

const AGAIN_MS = 100;

export class Reflector {
  readonly objects = new Map<string, string>();
  readonly problems: string[] = [];
  events = 0;
  lists = 0;
  readonly #server: ApiServer;
  readonly #path: string;
  readonly #ending = new AbortController();
  #revision = 0;

  constructor(server: ApiServer, path: string) {
    this.#server = server;
    this.#path = path;
  }

  async run(): Promise<void> {
    while (!this.#ending.signal.aborted) {
      try {
        if (this.#revision === 0) await this.#list();
        await this.#follow();
      } catch {
        // The connection, or the server's to its store.
        await sleep(AGAIN_MS);
      }
    }
  }

  stop(): void {
    this.#ending.abort();
  }

  /** Whether it has learned of this revision, by an event or a progress notification. */
  hasReached(revision: number): boolean {
    return this.#revision >= revision;
  }

  async #list(): Promise<void> {
    const { status, body } = await this.#server.call('GET', this.#path);
    if (status !== 200) throw new Error(`rejected: ${body.message}`);
    this.lists++;
    this.objects.clear();
    for (const object of body.items ?? []) this.#keep(object);
    this.#revision = revisionOf(body);
  }

  async #follow(): Promise<void> {
    const path = `${this.#path}?watch=1&allowWatchBookmarks=true&resourceVersion=${this.#revision}`;
    for await (const { type, object } of this.#server.watch(path, this.#ending.signal)) {
      if (type === 'ERROR') {
        if (object.code === 410) this.#revision = 0;
        return;
      }
      const revision = revisionOf(object);
      if (revision < this.#revision || (revision === this.#revision && type !== 'BOOKMARK')) {
        this.problems.push(`${type} of revision ${revision} after ${this.#revision}`);
      }
      this.#revision = revision;
      if (type === 'BOOKMARK') continue;
      this.events++;
      const name = object.metadata?.name ?? '';
      if (this.objects.has(name) !== (type !== 'ADDED')) this.problems.push(`${type} ${name}, which does not follow`);
      if (type === 'DELETED') this.objects.delete(name);
      else this.#keep(object);
    }
  }

  #keep({ metadata, data }: KubeObject): void {
    this.objects.set(metadata?.name ?? '', `${metadata?.resourceVersion} ${JSON.stringify(data)}`);
  }
}

export function revisionOf({ metadata }: KubeObject): number {
  return Number(metadata?.resourceVersion);
}
