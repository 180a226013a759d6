/** What a member does at its start: it catches up with the leader, then publishes its name and client URLs. */

import { RequestError } from '../../base/index.ts';
import { encodeMemberAttributes, raftId } from '../../codec/index.ts';
import type { Membership } from '../../machine/index.ts';
import { majority } from '../../raft/index.ts';
import { pause } from '../../scheduler/index.ts';
import type { NodeParts } from '../node-parts.ts';
import type { Proposer } from '../propose/proposer.ts';

/** Pause between attempts to find a leader. */
const RETRY_MS = 100;

export interface PublishOptions extends Pick<NodeParts, 'clock' | 'logger' | 'identity' | 'failpoints'> {
  readonly membership: () => Membership;
  readonly proposer: Pick<Proposer, 'propose'>;
  readonly readIndex: () => Promise<void>;
  readonly isStopped: () => boolean;
}

/**
 * Resolves when the cluster has this member's name and URLs, or when the member is stopped. Logs no entry if they are
 * known already. Keeps trying while there is no leader.
 */
export async function publishAttributes(options: PublishOptions): Promise<void> {
  const { clock, logger, identity, membership, proposer, readIndex, isStopped, failpoints } = options;
  const { memberId: id, name, clientUrls } = identity;
  for (let tries = 1; !isStopped(); tries++) {
    try {
      await readIndex();
      const known = membership().get(id);
      if (known !== undefined && identity.peerUrls.length > 0 && !isSame(known.peerUrls, identity.peerUrls)) {
        logger.warn('the cluster knows other peer URLs of this member: tell it of the new ones', {
          'known-peer-urls': known.peerUrls,
          'initial-advertise-peer-urls': identity.peerUrls,
          remedy: `etcdctl member update ${raftId(id)} --peer-urls=${identity.peerUrls.join()}`,
        });
      }
      if (known?.name === name && known.clientUrls.join() === clientUrls.join()) return;
      await failpoints?.reach('beforePublishing');
      const request = encodeMemberAttributes({ kind: 'memberAttributes', id, name, clientUrls });
      await proposer.propose({ kind: 'memberAttributes', request, by: 'member' });
      return;
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      // Logged after 1, 2, 4, 8 … attempts, because there may be no leader for hours.
      if (Number.isInteger(Math.log2(tries))) {
        logger.info('waiting for a leader', { reason: error.message, ...neededFor(membership()), tries });
      }
      await pause(clock, RETRY_MS);
    }
  }
}

/** Nothing for a member that does not know the others yet. */
function neededFor(membership: Membership): { readonly needed?: string } {
  const voters = membership.list().filter(({ isLearner }) => !isLearner).length;
  return voters === 0 ? {} : { needed: `${majority(voters)} of ${voters} members that reach each other` };
}

const isSame = (some: readonly string[], others: readonly string[]): boolean =>
  [...some].sort().join() === [...others].sort().join();
