/**
 * Calls the server's other services as a client would: with the call's metadata, past the same guards. So a recipe may
 * do exactly what its caller may do.
 */

import { type Bytes, bytesOf, type Key, present } from '../../base/index.ts';
import { collected, decodeMessage, encodeMessage, int64Of, joined, numberOf } from '../../codec/index.ts';
import { mvccpb, etcdserverpb as pb } from '../../gen/etcd.js';
import type { CallContext, Methods } from '../../wire/index.ts';

/** The fields of a key-value that recipes need. */
export interface FoundKeyValue {
  readonly createRevision: number;
  readonly modRevision: number;
  readonly value: Bytes;
  /** mvccpb.KeyValue as the generated classes have it, to be passed on. */
  readonly message: mvccpb.IKeyValue;
}

/**
 * The result of a transaction: whether its compare held, the store's revision, and the first key-value of each range.
 */
export interface TxnOutcome {
  readonly succeeded: boolean;
  readonly revision: number;
  readonly keyValues: readonly (FoundKeyValue | undefined)[];
}

type RequestFields = Readonly<Record<string, unknown>>;

export class LocalServices {
  readonly #methods: Methods;
  readonly #call: CallContext;

  constructor(methods: Methods, call: CallContext) {
    this.#methods = methods;
    this.#call = call;
  }

  /**
   * Runs `then` if `key` was created at `createRevision` (0: does not exist), otherwise `otherwise`. Rejects as KV.Txn
   * does.
   */
  async ifCreatedAt(
    key: Key,
    createRevision: number,
    then: RequestFields,
    ...otherwise: RequestFields[]
  ): Promise<TxnOutcome> {
    const request = encodeMessage(pb.TxnRequest, {
      compare: [{ result: 'EQUAL', target: 'CREATE', key: bytesOf(key), create_revision: createRevision }],
      success: [then],
      failure: otherwise,
    });
    const txn = decodeMessage(pb.TxnResponse, await this.#unary('/etcdserverpb.KV/Txn', request));
    return {
      succeeded: txn.succeeded,
      revision: numberOf(txn.header?.revision),
      keyValues: (txn.responses ?? []).map((response) => keyValueOf(response.response_range)),
    };
  }

  /** The first key-value of a range, and the store's revision. Rejects as KV.Range does. */
  async first(fields: RequestFields): Promise<{ readonly kv: FoundKeyValue | undefined; readonly revision: number }> {
    const request = encodeMessage(pb.RangeRequest, { ...fields, limit: 1 });
    const response = decodeMessage(pb.RangeResponse, await this.#unary('/etcdserverpb.KV/Range', request));
    return { kv: keyValueOf(response), revision: numberOf(response.header?.revision) };
  }

  /** Deletes a key. Resolves to the revision after it. Rejects as KV.DeleteRange does. */
  async delete(key: Key): Promise<number> {
    const request = encodeMessage(pb.DeleteRangeRequest, { key: bytesOf(key) });
    const response = decodeMessage(pb.DeleteRangeResponse, await this.#unary('/etcdserverpb.KV/DeleteRange', request));
    return numberOf(response.header?.revision);
  }

  /** Grants a lease. Rejects as Lease.LeaseGrant does. */
  async grant(ttlSeconds: number): Promise<bigint> {
    const request = encodeMessage(pb.LeaseGrantRequest, { TTL: ttlSeconds });
    const response = decodeMessage(pb.LeaseGrantResponse, await this.#unary('/etcdserverpb.Lease/LeaseGrant', request));
    return int64Of(response.ID);
  }

  async #unary(name: string, request: Bytes): Promise<Bytes> {
    const method = present(this.#methods.get(name), name);
    if (method.kind !== 'unary') throw new Error(`${name} is no unary method`);
    return joined(await collected(await method.handler(request, this.#call)));
  }
}

/** A range of one key-value: the one that was created first, or last. */
export function byCreation(
  prefix: Key,
  end: Key,
  order: 'ASCEND' | 'DESCEND',
  fields: RequestFields = {},
): RequestFields {
  return {
    key: bytesOf(prefix),
    range_end: bytesOf(end),
    limit: 1,
    sort_target: 'CREATE',
    sort_order: order,
    ...fields,
  };
}

function keyValueOf(range: pb.IRangeResponse | null | undefined): FoundKeyValue | undefined {
  const kv = range?.kvs?.[0];
  if (kv === undefined) return undefined;
  return {
    createRevision: numberOf(kv.create_revision),
    modRevision: numberOf(kv.mod_revision),
    value: kv.value ?? new Uint8Array(0),
    message: kv,
  };
}
