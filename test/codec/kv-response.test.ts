import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeKeyResponse, encodeRangeStreamFrames, joined, type ResponseHeader } from '../../src/codec/index.ts';
import { mvccpb, etcdserverpb as pb } from '../../src/gen/etcd.js';
import type { RangeResult } from '../../src/mvcc/index.ts';
import { encodeResponse } from '../support/range-response.ts';
import type { ReadResult, ReadTxnResult } from '../support/read-results.ts';

type PutResult = Extract<ReadResult, { kind: 'put' }>;
type DeleteRangeResult = Extract<ReadResult, { kind: 'deleteRange' }>;

const count = fc.nat(2 ** 31 - 1);
const kv = fc
  .record({ key: fc.nat(255), bytes: fc.oneof(fc.nat(30), fc.integer({ min: 4000, max: 40_000 })) })
  .map(({ key, bytes }) =>
    mvccpb.KeyValue.encode({ key: Buffer.from([key]), value: Buffer.alloc(bytes, key) }).finish(),
  );
const kvs = fc.array(kv, { maxLength: 6 });

const header: fc.Arbitrary<ResponseHeader> = fc.record({
  clusterId: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
  memberId: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
  revision: fc.nat(),
  term: fc.nat(),
});
const rangeResult: fc.Arbitrary<RangeResult> = fc.record({
  kind: fc.constant('range'),
  kvs,
  more: fc.boolean(),
  count,
  revision: count,
});
const putResult: fc.Arbitrary<PutResult> = fc.record({
  kind: fc.constant('put'),
  prevKv: fc.option(kv, { nil: undefined }),
  revision: count,
});
const deleteResult: fc.Arbitrary<DeleteRangeResult> = fc.record({
  kind: fc.constant('deleteRange'),
  deleted: count,
  prevKvs: kvs,
  revision: count,
});
const { txn: txnResult } = fc.letrec<{ txn: ReadTxnResult; any: ReadResult }>((tie) => ({
  txn: fc.record({
    kind: fc.constant('txn'),
    succeeded: fc.boolean(),
    results: fc.array(tie('any'), { maxLength: 4 }),
    revision: count,
  }),
  any: fc.oneof({ maxDepth: 4 }, rangeResult, putResult, deleteResult, tie('txn')),
}));

// ---- The twin: the same responses as the generated classes encode them. ----

const kvOf = (bytes: Uint8Array): mvccpb.KeyValue => mvccpb.KeyValue.decode(bytes);
const wireHeader = (h: ResponseHeader): object => ({
  cluster_id: h.clusterId.toString(),
  member_id: h.memberId.toString(),
  revision: h.revision,
  raft_term: h.term,
});
const wireRange = (r: RangeResult): object => ({ kvs: r.kvs.map(kvOf), more: r.more, count: r.count });
const wirePut = (r: PutResult): object => (r.prevKv === undefined ? {} : { prev_kv: kvOf(r.prevKv) });
const wireDelete = (r: DeleteRangeResult): object => ({ deleted: r.deleted, prev_kvs: r.prevKvs.map(kvOf) });
const wireTxn = (r: ReadTxnResult): object => ({ succeeded: r.succeeded, responses: r.results.map(wireOp) });

function wireOp(r: ReadResult): object {
  const inner = { revision: r.revision };
  if (r.kind === 'range') return { response_range: { header: inner, ...wireRange(r) } };
  if (r.kind === 'put') return { response_put: { header: inner, ...wirePut(r) } };
  if (r.kind === 'deleteRange') return { response_delete_range: { header: inner, ...wireDelete(r) } };
  return { response_txn: { header: {}, ...wireTxn(r) } };
}

/** Without zeros, which a generated encoder writes if they were set and ours never does. */
const canonical = (object: unknown): unknown =>
  JSON.parse(JSON.stringify(object, (_, v: unknown) => (v === 0 || v === '0' || v === false ? undefined : v)));

function same(decoded: unknown, expected: unknown): void {
  expect(canonical(decoded)).toEqual(canonical(expected));
}

test('the responses are what the generated classes read back', () => {
  fc.assert(
    fc.property(header, rangeResult, putResult, deleteResult, (h, range, put, del) => {
      same(
        pb.RangeResponse.decode(joined(encodeResponse(h, range))),
        pb.RangeResponse.fromObject({ header: wireHeader(h), ...wireRange(range) }),
      );
      same(
        pb.PutResponse.decode(joined(encodeResponse(h, put))),
        pb.PutResponse.fromObject({ header: wireHeader(h), ...wirePut(put) }),
      );
      same(
        pb.DeleteRangeResponse.decode(joined(encodeResponse(h, del))),
        pb.DeleteRangeResponse.fromObject({ header: wireHeader(h), ...wireDelete(del) }),
      );
    }),
    { seed: 21, numRuns: 100 },
  );
});

test('the response for one key has the bytes of any other range with that key', () => {
  fc.assert(
    fc.property(header, kv, (h, one) => {
      const range = { kind: 'range', kvs: [one], more: false, count: 1, revision: h.revision } as const;
      expect(Buffer.compare(joined(encodeKeyResponse(h, one)), joined(encodeResponse(h, range)))).toBe(0);
    }),
    { seed: 23, numRuns: 100 },
  );
});

test('a TxnResponse, nested and all, is what the generated class reads back', () => {
  fc.assert(
    fc.property(header, txnResult, (h, txn) => {
      const decoded = pb.TxnResponse.decode(joined(encodeResponse(h, txn)));
      const expected = pb.TxnResponse.fromObject({ header: wireHeader(h), ...wireTxn(txn) });
      expect(canonical(decoded)).toEqual(canonical(expected));
    }),
    { seed: 22, numRuns: 100 },
  );
});

test('only the last message of a range stream has a header and counts', () => {
  const encoded = mvccpb.KeyValue.encode({ key: Buffer.from('k') }).finish();
  const list = Buffer.concat([Buffer.of(0x12, encoded.length), encoded]);
  const decoded = (h: ResponseHeader | undefined): unknown => {
    const frames = encodeRangeStreamFrames(h, { rows: 1, more: true, count: 9, bytes: list.length });
    return pb.RangeStreamResponse.decode(Buffer.concat(frames.toSpliced(1, 0, list)));
  };
  const first = decoded(undefined);
  const last = decoded({ clusterId: 1n, memberId: 2n, revision: 3, term: 4 });
  expect(canonical(first)).toEqual({ range_response: { kvs: [{ key: 'aw==' }] } });
  expect(canonical(last)).toEqual({
    range_response: {
      header: { cluster_id: '1', member_id: '2', revision: '3', raft_term: '4' },
      kvs: [{ key: 'aw==' }],
      more: true,
      count: '9',
    },
  });
});
