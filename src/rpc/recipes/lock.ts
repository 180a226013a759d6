/**
 * v3lockpb.Lock: the head of the queue under a name holds the lock. The lock is a key. To write only while the lock is
 * held, compare that this key exists in the same transaction.
 */

import { type Bytes, bytesOf, EMPTY_BYTES, keyOf } from '../../base/index.ts';
import { decodeMessage, type EncodedMessage, encodeMessage, int64Of } from '../../codec/index.ts';
import { v3lockpb as pb } from '../../gen/etcd.js';
import type { CallContext } from '../../wire/index.ts';
import { headerFields } from '../header.ts';
import { type ServiceMethods, unaryMethods } from '../method-table.ts';
import { LocalServices } from './local-services.ts';
import { type RecipeOptions, WaitQueue } from './wait-queue.ts';

export function lockMethods(options: RecipeOptions): ServiceMethods {
  return unaryMethods('v3lockpb.Lock', {
    Lock: (request, call) => lock(options, request, call),
    Unlock: (request, call) => unlock(options, request, call),
  });
}

async function lock(options: RecipeOptions, request: Bytes, call: CallContext): Promise<EncodedMessage> {
  const { name, lease } = decodeMessage(pb.LockRequest, request);
  const queue = new WaitQueue(keyOf(name ?? EMPTY_BYTES), options, call);
  const slot = await queue.enter(int64Of(lease), EMPTY_BYTES);
  try {
    const revision = await queue.waitUntilFirst(slot);
    return encodeMessage(pb.LockResponse, {
      header: headerFields(options.member, revision),
      key: bytesOf(slot.key),
    });
  } catch (error) {
    await queue.giveUp(slot, error);
    throw error;
  }
}

async function unlock(options: RecipeOptions, request: Bytes, call: CallContext): Promise<EncodedMessage> {
  const { key } = decodeMessage(pb.UnlockRequest, request);
  const revision = await new LocalServices(options.methods, call).delete(keyOf(key ?? EMPTY_BYTES));
  return encodeMessage(pb.UnlockResponse, { header: headerFields(options.member, revision) });
}
