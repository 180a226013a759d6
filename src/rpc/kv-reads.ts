/**
 * The reads of etcdserverpb.KV, which members and replicas serve alike. A linearizable read first waits until the store
 * is up to date.
 *
 *     range      decode -> check -> readIndex -> authorize -> respond
 */

import { type Bytes, RequestError } from '../base/index.ts';
import { decodeRange, type EncodedMessage, encodeFrames, encodeKeyResponse, listsOf } from '../codec/index.ts';
import type { RangeOperation, RangeView, TxnOperation, TxnResult } from '../mvcc/index.ts';
import type { StoreReader } from '../node/index.ts';
import type { CallContext } from '../wire/index.ts';
import { headerOf } from './header.ts';
import { KvPlan, respond, SMALL_BYTES_MAX } from './response/respond.ts';
import { checkRange } from './validation.ts';

const REMEDY = 'read it in pages with `limit`, or use RangeStream';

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
  range(request: Bytes, call: CallContext): EncodedMessage | Promise<EncodedMessage> {
    const operation = decodeRange(request);
    checkRange(operation);
    if (operation.serializable) return this.#readRange(operation, call);
    if (this.#member.isLearner) throw new RequestError('notSupportedForLearner');
    return this.#member.readIndex().then(() => this.#readRange(operation, call));
  }

  /** Runs a transaction that only reads. The caller has validated it. */
  async txn(operation: TxnOperation, call: CallContext): Promise<EncodedMessage> {
    if (!isSerializable(operation)) await this.#member.readIndex();
    const recheck = this.#authorize(call, operation);
    return await this.#member.reads.txn(operation, (result) => this.#respond(call, result, recheck));
  }

  #readRange(operation: RangeOperation, call: CallContext): EncodedMessage | Promise<EncodedMessage> {
    const recheck = this.#authorize(call, operation);
    const { reads } = this.#member;
    const started = reads.clock.now();
    const observe = (ok: boolean): void => reads.observe((reads.clock.now() - started) / 1000, ok);
    const response = this.#respond(call, reads.view(operation), recheck);
    if (response instanceof Promise) {
      response.then(
        () => observe(true),
        () => observe(false),
      );
    } else observe(true);
    return response;
  }

  #respond(
    call: CallContext,
    result: RangeView | TxnResult,
    recheck: () => void,
  ): EncodedMessage | Promise<EncodedMessage> {
    const { reads } = this.#member;
    const keyValue = result.kind === 'range' ? result.readKey() : undefined;
    if (keyValue !== undefined && keyValue.length <= SMALL_BYTES_MAX) {
      return encodeKeyResponse(headerOf(this.#member, result.revision), keyValue);
    }
    const plan = new KvPlan(reads, listsOf(result), REMEDY, (written) => {
      recheck();
      return encodeFrames(headerOf(this.#member, result.revision), result, written);
    });
    return respond(reads, call, plan);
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
