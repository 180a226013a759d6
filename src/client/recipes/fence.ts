/**
 * A write that happens only while its writer holds a lock. The holder may have been paused for longer than its lease
 * lived, without knowing it yet. The store knows:
 *
 *     client.put('report', text, { fence: lock })  ->  put if lock.key was created at lock.revision, else FencedError
 */

import type { Bytes } from '../../base/index.ts';
import { described, textOf } from '../kv/key-input.ts';
import type { Txn } from '../kv/kv.ts';

/** A Lock or a Leadership, for the option `fence` of writes. */
export interface Fence {
  /** The holder's key, with the prefix of `client.within`. */
  readonly key: Bytes;
  /** The revision at which the key was created. */
  readonly revision: number;
}

/** Throws a TypeError for null, for example. Without a fence the write would have an effect. */
export function checkFence(fence: Fence): void {
  if (typeof fence === 'object' && fence !== null && 'key' in fence && 'revision' in fence) return;
  throw new TypeError(`fence must be a Lock or a Leadership, not ${described(fence)}`);
}

/**
 * The fence of a transaction: the given one, or one in the options of an operation, which guards all of them. Throws a
 * TypeError if there are several.
 */
export function fenceOf({ success, failure }: Txn, given: Fence | undefined): Fence | undefined {
  let fence = given;
  for (const operation of [...(success ?? []), ...(failure ?? [])]) {
    const own =
      operation.kind === 'txn' ? fenceOf(operation.txn, fence) : (operation.options as { fence?: Fence }).fence;
    if (own === undefined) continue;
    if (fence !== undefined && own !== fence) throw new TypeError('a transaction takes one fence, not several');
    fence = own;
  }
  return fence;
}

/** The write had no effect, because the lock or the leadership of its `fence` is gone. */
export class FencedError extends Error {
  override readonly name = 'FencedError';
  readonly fence: Fence;

  constructor(fence: Fence) {
    super(`nothing was written: ${textOf(fence.key)} of revision ${fence.revision} is gone, and what it held with it`);
    this.fence = { key: fence.key, revision: fence.revision };
  }
}
