/**
 * A member's id in its forms: a text for Raft, a 64-bit number for the API, two halves of 32 bits for the wire.
 *
 *     'e5b1c0ffee123456'  =  0xe5b1c0ffee123456n  =  low 0xee123456, high 0xe5b1c0ff
 *
 * Every message names two members, and making bigints and texts takes longer than the rest of its encoding. So the
 * forms of recent members are cached.
 */

import type { MemberId } from '../raft/index.ts';

export interface MemberForms {
  readonly name: MemberId;
  readonly id: bigint;
  /** As int32, like the halves that ProtoReader reads. */
  readonly low: number;
  readonly high: number;
}

/** More than a cluster has. The cache is cleared when it is full. */
const REMEMBERED_MAX = 64;

const byName = new Map<MemberId, MemberForms>();
const byLow = new Map<number, MemberForms>();

export function formsOf(name: MemberId): MemberForms {
  return byName.get(name) ?? remembered(name, BigInt(`0x${name}`));
}

/** The name of the member whose id has these halves. */
export function nameOf(low: number, high: number): MemberId {
  const known = byLow.get(low);
  if (known?.high === high) return known.name;
  const id = BigInt.asUintN(64, (BigInt(high) << 32n) | BigInt(low >>> 0));
  return remembered(id.toString(16), id).name;
}

function remembered(name: MemberId, id: bigint): MemberForms {
  if (byName.size >= REMEMBERED_MAX) {
    byName.clear();
    byLow.clear();
  }
  const forms = { name, id, low: Number(BigInt.asIntN(32, id)), high: Number(BigInt.asIntN(32, id >> 32n)) };
  byName.set(name, forms);
  byLow.set(forms.low, forms);
  return forms;
}
