/** The members of a cluster. */

import type { etcdserverpb } from '../../gen/etcd.js';
import { bigintOf } from '../message.ts';
import { withJson } from '../printing.ts';

/** A member. */
export interface MemberInfo {
  readonly id: bigint;
  /** Empty until the member has started for the first time. */
  readonly name: string;
  /** Where other members reach it. */
  readonly peerUrls: readonly string[];
  /** Where clients reach it. Empty until the member has started for the first time. */
  readonly clientUrls: readonly string[];
  /** Whether the member follows without a vote. */
  readonly isLearner: boolean;
}

/** The members of the cluster, after a change if there was one. */
export interface MembersResult {
  readonly members: readonly MemberInfo[];
}

/** The members of the cluster after `memberAdd`. */
export interface MemberAddResult extends MembersResult {
  /** The new member. */
  readonly added: MemberInfo;
}

/** @internal */
export function memberInfoOf(member: etcdserverpb.Member.$Properties): MemberInfo {
  return withJson({
    id: bigintOf(member.ID),
    name: member.name ?? '',
    peerUrls: member.peerURLs ?? [],
    clientUrls: member.clientURLs ?? [],
    isLearner: member.isLearner ?? false,
  });
}

/** Ids have 64 bits, which a number cannot hold: the generated code takes them as decimal text. */
export function memberIdField(id: bigint): { readonly ID: string } {
  return { ID: BigInt.asUintN(64, id).toString() };
}

/** @internal */
export function peerUrlsOfInput(peerUrls: readonly string[]): string[] {
  if (!Array.isArray(peerUrls)) throw new TypeError("peerUrls must be an array: ['http://host:2380']");
  return [...peerUrls];
}
