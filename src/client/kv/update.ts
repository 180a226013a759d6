/**
 * Updates that depend on the old value: read it, make the new value, and write that if nobody has written meanwhile.
 * Otherwise begin again.
 *
 *     await client.update('visits', (old) => String(Number(old === undefined ? 0 : textOf(old)) + 1));
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { type Bytes, Status } from '../../base/index.ts';
import { REAL_CLOCK } from '../../clock/index.ts';
import type { ClientCalls, WriteOptions } from '../calls.ts';
import { ClientError } from '../error.ts';
import { checkNames, type Names } from '../options.ts';
import { backoffMs } from '../transport/deadline.ts';
import type { Transport } from '../transport/transport.ts';
import { type BytesInput, bytesOfInput } from './key-input.ts';
import { del, type PutOptions, put } from './kv.ts';
import { WRITE } from './kv-wire.ts';

/**
 * Returns the new value for the old one. The old value is undefined if the key does not exist. null deletes the key. It
 * may be called several times for one update.
 */
export type Updater = (old: Bytes | undefined) => BytesInput | null | Promise<BytesInput | null>;

/** The result of an update. */
export interface UpdateResult {
  /** A revision at which the key has the new value. */
  readonly revision: number;
  /** The new value; undefined if the key was deleted. */
  readonly value: Bytes | undefined;
}

/** Options of `client.update` and `client.create`. */
export type UpdateOptions = Pick<PutOptions, 'lease'> & WriteOptions;

const UPDATE: Names<UpdateOptions> = { lease: true, ...WRITE };

/** Writes a key that does not exist. Resolves to whether it did. */
export async function create(
  client: ClientCalls,
  key: BytesInput,
  value: BytesInput,
  options: UpdateOptions,
): Promise<boolean> {
  checkNames('create', options, UPDATE);
  const { lease, ...callOptions } = options;
  const { succeeded } = await client.txn(
    { compare: [{ key, target: 'create', result: '=', to: 0 }], success: [put(key, value, { lease })] },
    callOptions,
  );
  return succeeded;
}

export async function update(
  client: ClientCalls,
  key: BytesInput,
  change: Updater,
  options: UpdateOptions,
  transport: Pick<Transport, 'deadlineOf'>,
): Promise<UpdateResult> {
  checkNames('update', options, UPDATE);
  const { lease, fence, ...callOptions } = options;
  const until = transport.deadlineOf(options);
  for (let attempt = 1; ; attempt++) {
    const read = await client.get(key, callOptions);
    const [found] = read.kvs;
    // A copy, because the updater may change the bytes in place.
    const old = found === undefined ? undefined : Buffer.from(found.value);
    const made = await change(old);
    const isSame =
      found === undefined
        ? made === null
        : made === old && old.equals(found.value) && (lease ?? found.lease) === found.lease;
    if (isSame) return { revision: read.revision, value: found?.value };
    const value = made === null ? undefined : bytesOfInput(made, 'the new value');
    // Unless the caller names a lease, the key keeps the one that it has.
    const putOptions = lease === undefined && found !== undefined ? { ignoreLease: true } : { lease };
    const { succeeded, revision } = await client.txn(
      {
        compare: [{ key, target: 'mod', result: '=', to: found?.modRevision ?? 0 }],
        success: [value === undefined ? del(key) : put(key, value, putOptions)],
      },
      { ...callOptions, fence },
    );
    if (succeeded) return { revision, value };
    if (REAL_CLOCK.now() >= until) {
      throw new ClientError(Status.deadlineExceeded, 'others changed the value at each attempt, until the deadline');
    }
    // Waits longer after each attempt, so that one of many writers gets through.
    await sleep(backoffMs(attempt) / 4);
  }
}
