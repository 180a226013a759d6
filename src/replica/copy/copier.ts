/** Makes a new copy in the replica's directory, and retries the first one until it succeeds. */

import { type Clock, ERRORS, type Logger } from '../../base/index.ts';
import { StoreCorruptError } from '../../mvcc/index.ts';
import { pause } from '../../scheduler/index.ts';
import { CallError } from '../../wire/index.ts';
import { isUnavailable } from '../upstream/connection.ts';
import { isStaleToken, type Upstream } from '../upstream/upstream.ts';
import { CompactedUpstreamError, OutOfOrderError, UpstreamWatch } from '../upstream/upstream-watch.ts';
import { findCompactRevision } from './compaction-tracker.ts';
import type { CopiedKeys } from './copied-keys.ts';
import { CopiedState, saveBase } from './copied-state.ts';
import type { Copy, ReplicaDirectory } from './directory.ts';
import { checkNewCopy } from './event-check.ts';
import { FullCopy } from './full-copy.ts';
import { OtherHistoryError } from './history-check.ts';

const RETRY_MS = 500;

export interface CopierOptions {
  readonly upstream: Upstream;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly directory: ReplicaDirectory;
  readonly keys: CopiedKeys;
  /** --copy-history */
  readonly copiesHistory: boolean;
  readonly memberId: bigint;
  /** Describes this replica to the upstream. */
  readonly description: string;
  /** Called when a first copy is discarded because it does not fit the upstream's events. */
  readonly discarded?: () => void;
}

/** A complete copy, and the watch that continues it. The caller closes the watch. */
export interface NewCopy {
  readonly copy: Copy;
  readonly state: CopiedState;
  readonly watch: UpstreamWatch;
}

export class Copier {
  readonly #options: CopierOptions;
  /** Set when a copy of the history was overtaken by a compaction, or was inconsistent. That would happen again. */
  #skipsHistory = false;

  constructor(options: CopierOptions) {
    this.#options = options;
  }

  /** Waits until the upstream can be reached. Rejects if the upstream does not let the replica read. */
  async first(): Promise<NewCopy> {
    const { upstream, clock, logger, directory, discarded } = this.#options;
    for (;;) {
      try {
        // Old copies stay until the upstream has responded: they may be all that is left of it.
        await upstream.link.connected();
        await directory.clear();
        return await this.make();
      } catch (error) {
        if (error instanceof OtherHistoryError) discarded?.();
        else if (error instanceof CallError && isStaleToken(error)) upstream.invalidateToken();
        else if (error instanceof CallError && !isUnavailable(error)) throw rejected(error);
        else if (!(error instanceof CompactedUpstreamError || error instanceof CallError)) throw error;
        logger.warn('could not copy the upstream; trying again', { error });
        await pause(clock, RETRY_MS);
      }
    }
  }

  /**
   * Makes one attempt. Rejects with CompactedUpstreamError, OtherHistoryError, a CallError, or an error of the disk.
   */
  async make(): Promise<NewCopy> {
    const { upstream, clock, logger, directory, keys, copiesHistory, memberId, description } = this.#options;
    const withHistory = copiesHistory && !this.#skipsHistory;
    const revision = withHistory ? await findCompactRevision(upstream, 1) : (await upstream.now()).revision;
    logger.info('copying the upstream', { endpoint: upstream.link.endpoint, revision });
    const watch = await UpstreamWatch.open(upstream, await upstream.link.connection(), revision + 1, description);
    let copy: Copy | undefined;
    try {
      copy = await directory.make({ clusterId: upstream.clusterId, keys, memberId }, async (backend) => {
        const base = await new FullCopy({ ...this.#options, backend, revision, watch }).run();
        saveBase(backend, { revision: base, copiesHistory });
      });
      const state = await CopiedState.load(copy.backend, clock, logger);
      await checkNewCopy(state.store, clock);
      await directory.complete(copy);
      this.#skipsHistory = false;
      return { copy, state, watch };
    } catch (error) {
      watch.close();
      if (copy !== undefined) await directory.discard(copy);
      if (
        error instanceof OtherHistoryError ||
        error instanceof OutOfOrderError ||
        error instanceof StoreCorruptError
      ) {
        this.#skipsHistory = true;
        throw new OtherHistoryError(`the new copy is inconsistent: ${error.message}`);
      }
      if (withHistory && error instanceof CompactedUpstreamError) {
        this.#skipsHistory = true;
        logger.warn('the upstream compacts faster than its history can be copied; copying the current revision');
      }
      throw error;
    }
  }
}

function rejected(error: CallError): Error {
  // The watch is rejected with the upstream's own text.
  const hint = error.message === ERRORS.permissionDenied.text ? '. Its user must be allowed to read all keys' : '';
  return new Error(`the upstream does not let the replica copy it: ${error.message}${hint}`, { cause: error });
}
