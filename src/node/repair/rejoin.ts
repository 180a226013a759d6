/**
 * Runs a member under --auto-rejoin. Whenever it has no usable log, it becomes a candidate and requests an id from the
 * cluster. rejoin-rules.ts has the rules and the safety argument.
 *
 *     has a log ---------------------------------> run ----> corrupt, outdated, replaced --.
 *     empty -> candidate -> join or bootstrap ----^                                        |
 *                  ^-----------------------------------------------------------------------'
 *
 * No progress is stored here. After a kill, the data directory and the cluster's membership show what is left to do.
 */

import { type Clock, type Logger, messageOf } from '../../base/index.ts';
import { type PeerMembers, type RejoinRequest } from '../../codec/index.ts';
import { pause } from '../../scheduler/index.ts';
import { WalCorruptError } from '../../storage/index.ts';
import { addCommand, DataLostError, MemberRemovedError } from '../membership/exclusion.ts';
import { decide, isAt, type Join, type Round } from './rejoin-rules.ts';

/** The pause between two rounds of requests doubles from the first value to the second. */
const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 1000;
/** An unchanged reason for waiting is logged again after this time. */
const LOG_AGAIN_MS = 60_000;

const REMEDY =
  'start the members that are down. If a majority has lost its data for good, see "When the majority is lost" in ' +
  'docs/cluster.md';

/** The member's files, as a whole. */
export interface Volume {
  hasLog(): Promise<boolean>;
  /** Whether data was moved aside earlier, or a store has outlived its log. Both prove that a cluster has existed. */
  hasHadData(): Promise<boolean>;
  /** Moves the data aside, durably. Resolves to its new path, or to undefined if there is none. */
  setAside(): Promise<string | undefined>;
}

/** How the member starts: from its log, as a first member of a new cluster, or under an id that it was given. */
export type Start = { readonly kind: 'resume' | 'bootstrap' } | Join;

export interface RejoinOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The peer URLs of each other initial member. Not empty. */
  readonly initial: readonly (readonly string[])[];
  /** --initial-cluster-state=new */
  readonly mayBootstrap: boolean;
  readonly volume: Volume;
  /** Sends the request to the member at these URLs. Rejects if there is no response in time. */
  readonly request: (urls: readonly string[], request: RejoinRequest) => Promise<PeerMembers>;
  /** Opens the peer port, and gives this response to other candidates until it is closed. */
  readonly listen: (response: PeerMembers) => Promise<{ close(): Promise<void> }>;
  /** Runs the member until it stops. Rejects with the error that has ended it. Everything is closed then. */
  readonly run: (start: Start) => Promise<void>;
  readonly isStopping: () => boolean;
}

/** The cluster does not have this member, so it cannot rejoin. */
class NotMemberError extends Error {
  override readonly name = 'NotMemberError';
}

/** Why the member has no usable log, and the error that has shown it. */
interface Loss extends Pick<RejoinRequest, 'loss' | 'formerId'> {
  readonly error?: Error;
}

/** Resolves when the member has stopped. Rejects with an error that a rejoin cannot repair. */
export async function runWithRejoin(options: RejoinOptions): Promise<void> {
  const { logger, run, volume } = options;
  let lost: Loss | undefined = (await volume.hasLog()) ? undefined : { loss: 'empty', formerId: 0n };
  for (;;) {
    const start = lost === undefined ? ({ kind: 'resume' } as const) : await recover(lost, options);
    if (start === undefined) return;
    try {
      return await run(start);
    } catch (error) {
      lost = lossOf(error);
      if (lost === undefined) throw error;
      logger.warn('the data of this member cannot be used; asking the cluster to rejoin', {
        reason: lost.loss,
        error: messageOf(error),
      });
    }
  }
}

function lossOf(error: unknown): Loss | undefined {
  if (error instanceof WalCorruptError) return { loss: 'corrupt', formerId: 0n, error };
  if (error instanceof DataLostError) return { loss: 'outdated', formerId: 0n, error };
  return error instanceof MemberRemovedError ? { loss: 'removed', formerId: error.id, error } : undefined;
}

/** Resolves to how the member starts, with an empty data directory; or to undefined if it is stopped first. */
async function recover(lost: Loss, options: RejoinOptions): Promise<Start | undefined> {
  const { logger, volume } = options;
  const setAside = async (): Promise<void> => {
    const path = await volume.setAside();
    if (path !== undefined) logger.warn('moved the old data aside; delete it when it is not needed', { path });
  };
  // At once, because a later leader could not tell that the log is outdated. Other data stays until there is a new id.
  if (lost.loss === 'outdated') await setAside();
  const isBlank = lost.loss === 'empty' && options.mayBootstrap && !(await volume.hasHadData());
  const port = await options.listen({ clusterId: 0n, members: [], verdict: { kind: isBlank ? 'blank' : 'lost' } });
  let start: Start | undefined;
  try {
    start = await negotiate(lost, isBlank, options);
  } finally {
    await port.close();
  }
  if (start?.kind !== 'join') return start;
  await setAside();
  logger.info('joining the cluster', { reason: lost.loss, 'member-id': start.id, 'cluster-id': start.clusterId });
  return start;
}

/** Sends rounds of requests until one has a result. */
async function negotiate(lost: Loss, isBlank: boolean, options: RejoinOptions): Promise<Start | undefined> {
  const { clock, initial, logger, name, peerUrls } = options;
  const request: RejoinRequest = { name, peerUrls, loss: lost.loss, formerId: lost.formerId };
  let targets = initial;
  let logged = { reason: '', at: 0 };
  for (let retryMs = RETRY_MS_MIN; !options.isStopping(); retryMs = Math.min(2 * retryMs, RETRY_MS_MAX)) {
    const { responses, errors } = await requestAll(targets, request, options);
    if (options.isStopping()) break;
    const decision = decide({ request, isBlank, initial, responses });
    if (decision.kind === 'join' || decision.kind === 'bootstrap') return decision;
    if (decision.kind === 'notMember') throw notMember(decision.reason, lost, options);
    if (decision.reason !== logged.reason || clock.now() - logged.at >= LOG_AGAIN_MS) {
      logged = { reason: decision.reason, at: clock.now() };
      logger.warn('this member has no data and waits to join', { reason: decision.reason, errors, remedy: REMEDY });
    }
    // The leader may be a member that was added later.
    const listed = responses.flatMap(({ members }) => members.map((member) => member.peerUrls));
    targets = [...initial, ...listed].filter(
      (urls, at, all) =>
        all.findIndex((one) => isAt(one, { peerUrls: urls })) === at && !isAt(peerUrls, { peerUrls: urls }),
    );
    await pause(clock, retryMs);
  }
  return undefined;
}

async function requestAll(
  targets: Round['initial'],
  request: RejoinRequest,
  options: RejoinOptions,
): Promise<Pick<Round, 'responses'> & { readonly errors: readonly string[] }> {
  const results = await Promise.allSettled(
    targets.map(async (from) => ({ ...(await options.request(from, request)), from })),
  );
  return {
    responses: results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])),
    errors: results.flatMap((result) => (result.status === 'rejected' ? [messageOf(result.reason)] : [])),
  };
}

function notMember(reason: string, { error, formerId, loss }: Loss, { name, peerUrls }: RejoinOptions): Error {
  if (loss === 'removed') return new MemberRemovedError(formerId);
  const remedy = `To let it join as a new member: ${addCommand(name, peerUrls)}, then start it again`;
  return new NotMemberError(`member ${name} cannot rejoin: ${reason}. ${remedy}`, { cause: error });
}
