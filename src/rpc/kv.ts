/**
 * etcdserverpb.KV. A write is validated, then logged as the bytes that were received. Reads are in kv-reads.ts.
 *
 *     put        decode -> check -> propose -> outcome -> encode
 */

import type { Bytes, Failpoints } from '../base/index.ts';
import {
  decodeCompaction,
  decodeDeleteRange,
  decodePut,
  decodeTxn,
  type EncodedMessage,
  encodeFrames,
  encodeHeader,
  listsOf,
} from '../codec/index.ts';
import { type CompactionRequest, checkTxnRead } from '../machine/index.ts';
import { mayWrite, type OperationResult } from '../mvcc/index.ts';
import { type Member, type Outcome, type Proposal, resultOf } from '../node/index.ts';
import type { CallContext } from '../wire/index.ts';
import type { Callers } from './auth/callers.ts';
import { headerOf } from './header.ts';
import { type AuthorizeRead, KvReads } from './kv-reads.ts';
import { type ServiceMethods, unaryMethods } from './method-table.ts';
import { rangeStream } from './range-stream.ts';
import { KvPlan, respond } from './response/respond.ts';
import { checkDeleteRange, checkPut, checkRequestBytes, checkTxn } from './validation.ts';

export interface KvOptions {
  readonly member: Member;
  /** --max-request-bytes */
  readonly requestBytesMax: number;
  /** --max-txn-ops */
  readonly txnOpsMax: number;
  readonly callers: Callers;
  readonly failpoints?: Failpoints | undefined;
}

export function kvMethods(options: KvOptions): ServiceMethods {
  const readOptions = { ...options, authorize: readAuthorizer(options) };
  const reads = new KvReads(readOptions);
  const kv = new KvService(options, reads);
  return [
    ...unaryMethods('etcdserverpb.KV', {
      Range: (request, call) => reads.range(request, call),
      Put: (request, call) => kv.put(request, call),
      DeleteRange: (request, call) => kv.deleteRange(request, call),
      Txn: (request, call) => kv.txn(request, call),
      Compact: (request, call) => kv.compact(request, call),
    }),
    ['/etcdserverpb.KV/RangeStream', { kind: 'serverStream', handler: rangeStream(readOptions) }],
  ];
}

function readAuthorizer({ member, callers }: KvOptions): AuthorizeRead {
  return (call, operation) => {
    const caller = callers.of(call);
    if (operation.kind === 'range') member.auth.check(caller, 'read', operation.range);
    else checkTxnRead(member.auth, caller, operation);
    return () => member.auth.checkUnmoved(caller);
  };
}

class KvService {
  readonly #options: KvOptions;
  readonly #member: Member;
  readonly #reads: KvReads;

  constructor(options: KvOptions, reads: KvReads) {
    this.#reads = reads;
    this.#options = options;
    this.#member = options.member;
  }

  /** The hottest path. Not an async function: that would allocate some three more objects for each call. */
  put(request: Bytes, call: CallContext): Promise<EncodedMessage> {
    const operation = decodePut(request);
    checkPut(operation);
    const proposal = {
      kind: 'put',
      request,
      by: this.#options.callers.of(call),
      decoded: operation,
      caller: call,
    } as const;
    return operation.prevKv ? this.#write(proposal, call) : this.#propose(proposal).then(this.#headerOnly);
  }

  readonly #headerOnly = (outcome: Outcome): EncodedMessage =>
    encodeHeader(headerOf(this.#member, resultOf(outcome, 'put').revision));

  async deleteRange(request: Bytes, call: CallContext): Promise<EncodedMessage> {
    const operation = decodeDeleteRange(request);
    checkDeleteRange(operation);
    const by = this.#options.callers.of(call);
    return await this.#write({ kind: 'deleteRange', request, by, decoded: operation, caller: call }, call);
  }

  async txn(request: Bytes, call: CallContext): Promise<EncodedMessage> {
    const operation = decodeTxn(request, this.#options.txnOpsMax);
    checkTxn(operation, this.#options.txnOpsMax);
    if (!mayWrite(operation)) return await this.#reads.txn(operation, call);
    const by = this.#options.callers.of(call);
    return await this.#write({ kind: 'txn', request, by, decoded: operation, caller: call }, call);
  }

  async compact(request: Bytes, call: CallContext): Promise<EncodedMessage> {
    const operation: CompactionRequest = decodeCompaction(request);
    const by = this.#options.callers.of(call);
    const result = resultOf(await this.#propose({ kind: 'compaction', request, by, caller: call }), 'compaction');
    if (operation.physical) await result.removed;
    return encodeHeader(headerOf(this.#member, result.revision));
  }

  /** Proposes a write whose result may have ranges or previous values. They are read after it is applied. */
  async #write(proposal: Proposal, call: CallContext): Promise<EncodedMessage> {
    const { reads } = this.#member;
    let release: (() => void) | undefined;
    const applied = (outcome: Outcome): void => {
      const lists = outcome.ok && isKvResult(outcome.result) ? listsOf(outcome.result) : [];
      if (lists.length > 0) release = reads.retain(lists.map(({ view }) => view));
    };
    try {
      const result = resultOf(await this.#propose({ ...proposal, applied }), 'put', 'deleteRange', 'txn');
      const header = headerOf(this.#member, result.revision);
      const plan = new KvPlan(reads, listsOf(result), undefined, (written) => encodeFrames(header, result, written));
      // It retains the views itself if it needs more than this tick.
      return respond(reads, call, plan);
    } finally {
      release?.();
    }
  }

  #propose(proposal: Proposal): Promise<Outcome> {
    checkRequestBytes(proposal.request.length, this.#options.requestBytesMax);
    return this.#member.propose(proposal);
  }
}

function isKvResult(result: { readonly kind: string }): result is OperationResult {
  return result.kind === 'put' || result.kind === 'deleteRange' || result.kind === 'txn';
}
