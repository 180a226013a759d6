/**
 * The reads of etcdserverpb.KV, which members and replicas serve alike. A linearizable read first waits until the store
 * is up to date.
 *
 *     range      decode -> check -> readIndex -> authorize -> range -> encode
 */

import { type Bytes, RequestError } from '../base/index.ts';
import { decodeRange, encodeTxnResponse } from '../codec/index.ts';
import type { RangeOperation, RangeResult, TxnOperation } from '../mvcc/index.ts';
import type { StoreReader } from '../node/index.ts';
import type { CallContext, Message } from '../wire/index.ts';
import { headerOf } from './header.ts';
import { encodeRangeInSlices } from './range-encoding.ts';
import { checkRange } from './validation.ts';

/**
 * Throws RequestError if the caller may not make the read. Returns a check to run before data is sent: it throws if
 * permissions have changed during the read.
 */
export type AuthorizeRead = (call: CallContext, operation: RangeOperation | TxnOperation) => () => void;

export interface KvReadOptions {
  readonly member: StoreReader;
  readonly authorize: AuthorizeRead;
}

export class KvReads {
  readonly #member: StoreReader;
  readonly #authorize: AuthorizeRead;

  constructor({ member, authorize }: KvReadOptions) {
    this.#member = member;
    this.#authorize = authorize;
  }

  /** Not an async function: most serializable ranges complete synchronously. */
  range(request: Bytes, call: CallContext): Message | Promise<Message> {
    const operation = decodeRange(request);
    checkRange(operation);
    if (operation.serializable) return this.#readRange(operation, call);
    if (this.#member.isLearner) throw new RequestError('notSupportedForLearner');
    return this.#member.readIndex().then(() => this.#readRange(operation, call));
  }

  /** Runs a transaction that only reads. The caller has validated it. */
  async txn(operation: TxnOperation, call: CallContext): Promise<Message> {
    if (!isSerializable(operation)) await this.#member.readIndex();
    const recheck = this.#authorize(call, operation);
    const result = await this.#member.readTxn(operation);
    recheck();
    return encodeTxnResponse(headerOf(this.#member, result.revision), result);
  }

  #readRange(operation: RangeOperation, call: CallContext): Message | Promise<Message> {
    const recheck = this.#authorize(call, operation);
    const respond = (result: RangeResult): Message | Promise<Message> => {
      recheck();
      return encodeRangeInSlices(headerOf(this.#member, result.revision), result);
    };
    const result = this.#member.range(operation);
    return result instanceof Promise ? result.then(respond) : respond(result);
  }
}

/** Whether every range in the transaction is serializable. False if it only has compares. */
export function isSerializable(txn: TxnOperation): boolean {
  const operations = [...txn.success, ...txn.failure];
  return (
    operations.length > 0 &&
    operations.every((operation) =>
      operation.kind === 'txn' ? isSerializable(operation) : operation.kind === 'range' && operation.serializable,
    )
  );
}
