/** The open connections of a server, and how to close them all within a time limit. */

import type { Duplex } from 'node:stream';
import { REAL_CLOCK } from '../clock/index.ts';
import { Slices } from '../scheduler/index.ts';

/** How long a client may read its last message before its connection is destroyed. */
const LAST_MESSAGE_MS = 250;

export class Connections {
  readonly #open = new Set<Duplex>();
  #closing = false;
  #emptied: (() => void) | undefined;

  get size(): number {
    return this.#open.size;
  }

  /** Returns false if the server is closing; then the connection was destroyed. */
  add(connection: Duplex): boolean {
    if (this.#closing || connection.destroyed) {
      connection.destroy();
      return false;
    }
    this.#open.add(connection);
    connection.once('close', () => this.remove(connection));
    return true;
  }

  /** Forgets a connection that somebody else closes. */
  remove(connection: Duplex): void {
    this.#open.delete(connection);
    if (this.#open.size === 0) this.#emptied?.();
  }

  destroyWhere(condition: (connection: Duplex) => boolean): void {
    for (const connection of this.#open) if (condition(connection)) connection.destroy();
  }

  /**
   * Takes no more connections and waits until all are closed. After `graceMs` it calls `overdue` for those that are
   * left, and destroys them soon after.
   */
  close(graceMs: number, overdue: () => void = () => undefined): Promise<void> {
    this.#closing = true;
    if (this.#open.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      let timer = setTimeout(() => {
        overdue();
        timer = setTimeout(() => void this.#destroyAll(), LAST_MESSAGE_MS);
      }, graceMs);
      this.#emptied = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  async #destroyAll(): Promise<void> {
    const slices = new Slices(REAL_CLOCK);
    for (const connection of this.#open) {
      connection.destroy();
      if (slices.isOver) await slices.next();
    }
  }
}
