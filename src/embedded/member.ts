/** One member that runs inside of this process. */

import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Logger } from '../base/index.ts';
import { type ServerConfig } from '../config/index.ts';
import type { Node } from '../node/index.ts';
import { type Host, runServer, ShutdownReason } from '../server/index.ts';
import { DataDirectoryError } from '../storage/index.ts';

export class EmbeddedMember {
  readonly #ending: ShutdownReason;
  /** Resolves when the member runs and looks for a leader. */
  readonly node: Promise<Node>;
  /** Resolves when the member serves clients. Rejects with the error that has ended it before. */
  readonly ready: Promise<void>;
  /** Resolves when the member has stopped: to the error that has ended it, or to undefined after `end`. */
  readonly ended: Promise<Error | undefined>;

  /** `handsOver`: whether there are other members that keep running when this one ends. */
  constructor(config: ServerConfig, logger: Logger, handsOver: boolean) {
    // Signals are for the program around it.
    this.#ending = new ShutdownReason(logger, []);
    let booted: (node: Node) => void = () => undefined;
    let serving: () => void = () => undefined;
    this.node = new Promise((resolve) => {
      booted = resolve;
    });
    const isServing = new Promise<void>((resolve) => {
      serving = resolve;
    });
    const host: Host = { logger, env: {}, ending: this.#ending, booted, serving, handsOver, outlivesServer: true };
    this.ended = runHolding(config, host).then(
      () => undefined,
      (error: unknown) => (error instanceof Error ? error : new Error(String(error))),
    );
    this.ready = Promise.race([isServing, this.ended.then((error) => Promise.reject(error ?? new Error('stopped')))]);
    // The error is in `ended` as well, so nobody has to wait for `ready`.
    this.ready.catch(() => undefined);
  }

  end(): void {
    this.#ending.end();
  }
}

async function runHolding(config: ServerConfig, host: Host): Promise<void> {
  const free = holdDirectory(config.dataDirectory);
  try {
    await runServer(config, host);
  } finally {
    free();
  }
}

/**
 * The data directories that embedded members use. LevelDB's lock keeps only other processes out. Within a process it
 * compares paths as text, and when it rejects one, it closes the lock's file: that frees the first member's lock.
 */
const inUse = new Set<string>();

/** `path` is absolute. Returns the function that frees the directory. Throws DataDirectoryError if it is in use. */
function holdDirectory(path: string): () => void {
  const real = withoutLinks(path);
  if (inUse.has(real)) throw new DataDirectoryError(path, 'it is in use by another server in this process');
  inUse.add(real);
  return () => void inUse.delete(real);
}

/** The end of the path need not exist. */
function withoutLinks(path: string): string {
  const parent = dirname(path);
  return existsSync(path) || parent === path ? realpathSync.native(path) : join(withoutLinks(parent), basename(path));
}
