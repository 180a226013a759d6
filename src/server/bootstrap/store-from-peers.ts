/**
 * Replaces the corrupt or missing store of a cluster member by the state of another member. The member's log must be
 * intact, because it has what the member has promised. A single member has no peer to copy from, and reports the
 * corruption.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { type Bytes, present } from '../../base/index.ts';
import { raftId, type WalMetadata } from '../../codec/index.ts';
import { CONFIGURATION_STATE } from '../../machine/index.ts';
import { StoreCorruptError } from '../../mvcc/index.ts';
import { fetchMembers, fetchState, helloTo, type OpenChannel } from '../../peer/index.ts';
import { fromPeerSnapshot } from '../../snapshot/index.ts';
import { BackendCorruptError, type DataDirectoryOptions, replaceStore } from '../../storage/index.ts';
import type { ServerContext } from '../ports/member-tls.ts';
import type { ShutdownReason } from '../shutdown-reason.ts';
import { urlsOfOthers } from './new-cluster.ts';

/** Pause between two rounds of requests to all members. */
const RETRY_MS = 1000;

/** The list of the members is in the corrupt store, so only the flags name them. */
const NO_PEERS_REMEDY: string =
  'If the cluster has other members, first try a start with all of them in --initial-cluster: ' +
  'the store is then rebuilt from one of them.';

export interface RebuildOptions extends ServerContext {
  /** For calls to the other members. */
  readonly openChannel: OpenChannel;
  readonly ending: Pick<ShutdownReason, 'unless'>;
  readonly data: DataDirectoryOptions;
}

/**
 * Starts. If the store is corrupt and there are other members, rebuilds it and starts again. Rejects as `start` does.
 */
export async function startRebuilding<T>(start: () => Promise<T>, options: RebuildOptions): Promise<T> {
  const { config, logger } = options;
  try {
    return await start();
  } catch (error) {
    const others = urlsOfOthers(config);
    const isCorrupt = error instanceof BackendCorruptError || error instanceof StoreCorruptError;
    if (!isCorrupt) throw error;
    if (others.length === 0) {
      error.message = `${error.message.replace(/\.$/, '')}. ${NO_PEERS_REMEDY}`;
      throw error;
    }
    logger.warn('the store is in doubt: taking the state of another member in its place', { error: error.message });
    await rebuild(others, options);
    return await start();
  }
}

/** Retries until a member responds. Rejects if the log is corrupt too, if the disk fails, or if the server ends. */
async function rebuild(others: readonly string[], options: RebuildOptions): Promise<void> {
  const { logger, ending, data } = options;
  for (;;) {
    const problems: unknown[] = [];
    for (const url of others) {
      let hasBegun = false;
      try {
        const { index } = await replaceStore(data, {
          fetch: (own) => {
            hasBegun = true;
            return fromPeerSnapshot(stateOf(url, own, options));
          },
          confState: (state) => present(state.getState(CONFIGURATION_STATE), 'the configuration in a state'),
        });
        logger.info('rebuilt the store from another member', { url, 'applied-index': index });
        return;
      } catch (error) {
        // The problem is on this side: another member's response would not help.
        if (!hasBegun) throw error;
        problems.push(error);
      }
    }
    logger.warn('no member gave its state; asking again', { error: problems.map(String).join('; ') });
    const continues = await ending.unless(sleep(RETRY_MS, true));
    if (continues === undefined) throw new Error('the server ends, and no member has given its state');
  }
}

async function* stateOf(url: string, own: WalMetadata, { clock, openChannel }: RebuildOptions): AsyncGenerator<Bytes> {
  const { members } = await fetchMembers([url], openChannel);
  const to = members.find(({ peerUrls }) => peerUrls.includes(url));
  const identity = { clusterId: own.clusterId, memberId: raftId(own.nodeId) };
  const hello = helloTo(raftId(present(to, `the member at ${url}`).id), identity);
  yield* fetchState(openChannel(url), hello, clock);
}
