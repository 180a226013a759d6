/**
 * What a replica keeps on disk: its copy of the upstream's history.
 *
 *     <data-dir>/replica/FORMAT    "watchraft replica 2"
 *     <data-dir>/replica/db-<n>    a copy (LevelDB)
 *
 * A new copy is made beside the one in use. The record that names its origin is written last, so a copy without it is
 * incomplete. After a crash the newest complete copy is used, and the others are removed. There is no log: the upstream
 * sends again what a crash took from a copy.
 */

import { type Bytes, bigintAsText, decodeJson, encodeJson, type Logger } from '../../base/index.ts';
import type { DiskStatus } from '../../node/index.ts';
import {
  BackendCorruptError,
  type BackendOptions,
  claimDirectory,
  DataDirectoryError,
  type Disk,
  type DurableBackend,
  RecordBackend,
  type Tables,
  upgradeFormat,
  writable,
} from '../../storage/index.ts';
import { CopiedKeys } from './copied-keys.ts';

/** The name in FORMAT. */
const OWNER = 'watchraft replica';
const ORIGIN_STATE = 'origin';

/** Which cluster and keys a copy was made of. */
export interface Origin {
  readonly clusterId: bigint;
  readonly keys: CopiedKeys;
  /** The replica's own id, in the headers of its responses. */
  readonly memberId: bigint;
}

export interface Copy {
  readonly name: string;
  readonly backend: DurableBackend;
  readonly origin: Origin;
}

export interface ReplicaDirectoryOptions {
  readonly disk: Disk;
  readonly tables: Tables;
  /** --data-dir. It is created if it does not exist. */
  readonly path: string;
  readonly backend: BackendOptions;
  readonly logger: Logger;
}

export class ReplicaDirectory {
  readonly #options: ReplicaDirectoryOptions;
  readonly #path: string;
  /** The copy in use. If its backend fails, the replica fails. */
  #used: string | undefined;

  private constructor(options: ReplicaDirectoryOptions) {
    this.#options = options;
    this.#path = `${options.path}/replica`;
  }

  /** Rejects with DataDirectoryError if the directory holds something else, or cannot be written. */
  static async open(options: ReplicaDirectoryOptions): Promise<ReplicaDirectory> {
    const { disk, path } = options;
    const directory = new ReplicaDirectory(options);
    await writable(path, async () => {
      await disk.makeDirectory(path);
      if ((await disk.list(path)).includes('member')) {
        throw new DataDirectoryError(path, 'it belongs to a member, not to a replica. Give --data-dir another one');
      }
      await disk.makeDirectory(directory.#path);
      await claimDirectory(disk, directory.#path, OWNER);
    });
    return directory;
  }

  /**
   * Resolves to the newest complete copy that `isWanted` accepts, if there is one. The others stay: if the upstream is
   * lost, such a copy may be all that is left of it. Rejects with DataDirectoryError if another process has the copy
   * open.
   */
  async find(isWanted: (origin: Origin) => boolean): Promise<Copy | undefined> {
    for (const name of (await this.#names()).toReversed()) {
      const found = await this.#wanted(name, isWanted);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** Removes all copies, which must be closed, to free space for a new one. */
  async clear(): Promise<void> {
    for (const name of await this.#names()) await this.#options.tables.remove(`${this.#path}/${name}`);
  }

  /**
   * Makes a copy: `fill` writes everything into an empty backend. If it rejects, the copy is removed. Call
   * complete() or discard() next.
   */
  async make(origin: Origin, fill: (backend: DurableBackend) => Promise<void>): Promise<Copy> {
    const last = (await this.#names()).at(-1);
    const name = nameOf(last === undefined ? 1 : numberOf(last) + 1);
    const backend = await this.#open(name);
    try {
      await fill(backend);
      backend.commit(backend.applied);
      await backend.checkpoint();
    } catch (error) {
      await this.discard({ name, backend, origin });
      throw error;
    }
    // The copy is reopened, so that its content is read from the disk.
    await backend.close();
    return { name, backend: await this.#open(name), origin };
  }

  /** Marks a new copy as complete, so that a restart may use it. */
  async complete({ backend, origin }: Copy): Promise<void> {
    backend.putState(ORIGIN_STATE, encodeOrigin(origin));
    backend.commit(backend.applied);
    await backend.checkpoint();
  }

  /** Closes and removes a copy that is not in use. */
  async discard({ name, backend }: Copy): Promise<void> {
    await backend.close();
    await this.#options.tables.remove(`${this.#path}/${name}`);
  }

  /** Makes this the copy in use: onFailure is called for its failures. Removes all others, which must be closed. */
  async use({ name: kept }: Copy): Promise<void> {
    this.#used = kept;
    for (const name of await this.#names()) {
      if (name !== kept) await this.#options.tables.remove(`${this.#path}/${name}`);
    }
  }

  async #wanted(name: string, isWanted: (origin: Origin) => boolean): Promise<Copy | undefined> {
    const copy = await this.#complete(name);
    if (copy === undefined || isWanted(copy.origin)) return copy;
    await copy.backend.close();
    return undefined;
  }

  async #complete(name: string): Promise<Copy | undefined> {
    try {
      const backend = await this.#open(name);
      const origin = backend.getState(ORIGIN_STATE);
      if (origin !== undefined) return { name, backend, origin: decodeOrigin(origin) };
      await backend.close();
    } catch (error) {
      if (!(error instanceof BackendCorruptError)) throw error;
      this.#options.logger.warn('the copy on disk is corrupt; making a new one', { error });
    }
    return undefined;
  }

  async #open(name: string): Promise<DurableBackend> {
    const { disk, tables, backend } = this.#options;
    const table = await tables.open(`${this.#path}/${name}`);
    try {
      await upgradeFormat(disk, this.#path, OWNER);
      const onFailure = (error: Error): void => {
        if (this.#used === name) backend.onFailure(error);
      };
      return await RecordBackend.open(table, { ...backend, onFailure });
    } catch (error) {
      await table.close();
      throw error;
    }
  }

  /** Resolves to the names of all copies, the oldest first. */
  async #names(): Promise<string[]> {
    const names = await this.#options.tables.list(this.#path);
    return names.filter((name) => /^db-\d{1,15}$/.test(name)).sort((a, b) => numberOf(a) - numberOf(b));
  }
}

/**
 * Reports the state of the copy's disk. While the disk is full, the replica falls behind and still serves reads.
 */
export class CopyDisk {
  readonly #path: string;
  readonly #logger: Logger;
  #state: DiskStatus['state'] = 'writable';

  constructor(path: string, logger: Logger) {
    this.#path = path;
    this.#logger = logger;
  }

  get status(): DiskStatus {
    return { part: 'store', path: this.#path, state: this.#state };
  }

  changed(isFull: boolean): void {
    this.#state = isFull ? 'full' : 'writable';
    const path = this.#path;
    if (isFull) this.#logger.warn('the disk below the copy is full: it falls behind until there is space', { path });
    else this.#logger.info('there is space for the copy again', { path });
  }
}

const nameOf = (number: number): string => `db-${number}`;
const numberOf = (name: string): number => Number(name.slice('db-'.length));

/** Keys are latin1 strings, which JSON holds unchanged. */
function encodeOrigin({ clusterId, keys, memberId }: Origin): Bytes {
  return encodeJson({ clusterId, memberId, prefixes: keys.prefixes }, bigintAsText);
}

function decodeOrigin(bytes: Bytes): Origin {
  const origin = decodeJson(bytes) as { clusterId: string; memberId: string; prefixes: string[] };
  const { clusterId, memberId, prefixes } = origin;
  return { clusterId: BigInt(clusterId), memberId: BigInt(memberId), keys: new CopiedKeys(prefixes) };
}
