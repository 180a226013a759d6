/**
 * v3electionpb.Election: the candidate at the head of the queue is the leader, and its key's value is what it
 * proclaims.
 */

import { type Bytes, bytesOf, EMPTY_BYTES, equalBytes, keyOf, RequestError } from '../../base/index.ts';
import { decodeMessage, type EncodedMessage, encodeMessage, int64Of } from '../../codec/index.ts';
import { v3electionpb as pb } from '../../gen/etcd.js';
import { type CallContext, callStatusOf, type SendStream, Writable } from '../../wire/index.ts';
import { headerFields } from '../header.ts';
import { type ServiceMethods, unaryMethods } from '../method-table.ts';
import { type RecipeOptions, type Slot, WaitQueue } from './wait-queue.ts';

export function electionMethods(options: RecipeOptions): ServiceMethods {
  return [
    ...unaryMethods('v3electionpb.Election', {
      Campaign: (request, call) => campaign(options, request, call),
      Proclaim: (request, call) => proclaim(options, request, call),
      Leader: (request, call) => leader(options, request, call),
      Resign: (request, call) => resign(options, request, call),
    }),
    [
      '/v3electionpb.Election/Observe',
      { kind: 'serverStream', handler: (request, stream, call) => observe(options, request, stream, call) },
    ],
  ];
}

/** Responds when the candidate leads. A candidate that is in the queue already changes its value at once. */
async function campaign(options: RecipeOptions, request: Bytes, call: CallContext): Promise<EncodedMessage> {
  const { name, lease, value } = decodeMessage(pb.CampaignRequest, request);
  const queue = queueOf(options, name, call);
  const wanted = value ?? EMPTY_BYTES;
  const slot = await queue.enter(int64Of(lease), wanted);
  try {
    if (slot.found !== undefined && !equalBytes(slot.found.value, wanted)) await queue.put(slot, wanted);
    await queue.waitUntilFirst(slot);
    const { key, createRevision, lease: session, revision } = slot;
    return encodeMessage(pb.CampaignResponse, {
      // The revision of the candidacy, not of the victory, as in etcd.
      header: headerFields(options.member, revision),
      leader: { name: name ?? EMPTY_BYTES, key: bytesOf(key), rev: createRevision, lease: session },
    });
  } catch (error) {
    await queue.giveUp(slot, error);
    throw error;
  }
}

/** Changes the leader's value, if it still leads. */
async function proclaim(options: RecipeOptions, request: Bytes, call: CallContext): Promise<EncodedMessage> {
  const { leader, value } = decodeMessage(pb.ProclaimRequest, request);
  const revision = await queueOf(options, leader?.name, call).put(slotOf(leader), value ?? EMPTY_BYTES);
  if (revision === undefined) throw new RequestError('electionNotLeader');
  return encodeMessage(pb.ProclaimResponse, { header: headerFields(options.member, revision) });
}

async function leader(options: RecipeOptions, request: Bytes, call: CallContext): Promise<EncodedMessage> {
  const { name } = decodeMessage(pb.LeaderRequest, request);
  const { kv, revision } = await queueOf(options, name, call).head();
  if (kv === undefined) throw new RequestError('electionNoLeader');
  return encodeMessage(pb.LeaderResponse, { header: headerFields(options.member, revision), kv: kv.message });
}

/** Reports the leader and its value from now on. A client that reads slowly gets the newest state, not each one. */
async function observe(options: RecipeOptions, request: Bytes, stream: SendStream, call: CallContext): Promise<void> {
  const { name } = decodeMessage(pb.LeaderRequest, request);
  const writable = new Writable(stream, call);
  try {
    await queueOf(options, name, call).follow((kv, revision) =>
      writable.write(
        encodeMessage(pb.LeaderResponse, { header: headerFields(options.member, revision), kv: kv.message }),
      ),
    );
  } catch (error) {
    if (!call.cancelled || callStatusOf(error) === undefined) throw error;
  }
}

/** Gives up leadership. Succeeds as well if the caller did not lead. */
async function resign(options: RecipeOptions, request: Bytes, call: CallContext): Promise<EncodedMessage> {
  const { leader } = decodeMessage(pb.ResignRequest, request);
  const revision = await queueOf(options, leader?.name, call).leave(slotOf(leader));
  return encodeMessage(pb.ResignResponse, { header: headerFields(options.member, revision) });
}

function queueOf(options: RecipeOptions, name: Bytes | null | undefined, call: CallContext): WaitQueue {
  return new WaitQueue(keyOf(name ?? EMPTY_BYTES), options, call);
}

/** Throws RequestError leaderKeyMissing. */
function slotOf(leader: pb.ILeaderKey | null | undefined): Slot {
  if (leader === null || leader === undefined) throw new RequestError('leaderKeyMissing');
  const { key, rev, lease } = leader;
  return { key: keyOf(key ?? EMPTY_BYTES), createRevision: Number(rev ?? 0), lease: int64Of(lease) };
}
