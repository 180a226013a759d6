import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { bytesOf } from '../../../src/base/index.ts';
import { etcdserverpb as pb } from '../../../src/gen/etcd.js';
import { GATEWAY_PATHS } from '../../../src/rpc/http/gateway/gateway.ts';
import { JsonChunks } from '../../../src/rpc/http/gateway/json-chunks.ts';
import { requestOf } from '../../../src/rpc/http/gateway/json-request.ts';
import { jsonOf } from '../../../src/rpc/http/gateway/json-response.ts';
import { JsonError } from '../../../src/rpc/http/gateway/json-text.ts';
import { JsonValues } from '../../../src/rpc/http/gateway/json-values.ts';
import { Shapes } from '../../../src/rpc/http/gateway/shape.ts';
import { METHOD_TABLE } from '../../../src/rpc/index.ts';

const shapes = new Shapes();
const RANGE = shapes.method('/etcdserverpb.KV/Range');
const TXN = shapes.method('/etcdserverpb.KV/Txn');
const GRANT = shapes.method('/etcdserverpb.Lease/LeaseGrant');

const asRange = (text: string): object =>
  pb.RangeRequest.toObject(pb.RangeRequest.decode(requestOf(RANGE.request, text)), { longs: String, bytes: String });

test("the paths are those of etcd's gateway", () => {
  for (const [path, name] of GATEWAY_PATHS) {
    expect(shapes.method(name).response.fields.length, path).toBeGreaterThan(0);
  }
  const missing = [...METHOD_TABLE.keys()].filter((name) => ![...GATEWAY_PATHS.values()].includes(name));
  expect(missing).toEqual([
    '/etcdserverpb.KV/RangeStream',
    '/grpc.health.v1.Health/Check',
    '/grpc.health.v1.Health/Watch',
  ]);
});

test("requests may use any form of proto's JSON", () => {
  const expected = { key: 'Zm8=', range_end: 'AA==', limit: '7', sort_order: 2, keys_only: true };
  for (const text of [
    '{"key":"Zm8=","range_end":"AA==","limit":"7","sort_order":"DESCEND","keys_only":true}',
    '{"key":"Zm8","rangeEnd":"AA","limit":7,"sortOrder":2,"keysOnly":true,"revision":null,"unknown":{"a":[1]}}',
  ]) {
    expect(asRange(text)).toEqual(expected);
  }
  expect(asRange('{"key":"_-8="}')).toEqual({ key: '/+8=' });
  expect(asRange('{"key":"Zm\\n8=\\r\\n"}')).toEqual({ key: 'Zm8=' });
  expect(asRange('\uFEFF {"key":"\\u005am8=" ,\r\n"limit":"7e0","sort_order":2.0}')).toEqual({
    key: 'Zm8=',
    limit: '7',
    sort_order: 2,
  });
});

test('integers of 64 bits are exact, as text or not', () => {
  for (const id of ['9223372036854775807', '-9223372036854775808', '9007199254740993']) {
    for (const text of [`{"ID":${id},"TTL":1}`, `{"ID":"${id}","TTL":1}`]) {
      expect(String(pb.LeaseGrantRequest.decode(requestOf(GRANT.request, text)).ID)).toBe(id);
    }
  }
  expect(asRange('{"key":"Zm8=","unknown":"a 12345678901234567890 \\" b"}')).toEqual({ key: 'Zm8=' });
});

test.each([
  ['{', 'is no JSON: it ends too early'],
  ['{"key":"', 'it ends within a string'],
  ['{"key":"Zm8=",}', 'unexpected "}" at character 15'],
  ["{'key':'Zm8='}", 'unexpected "\'" at character 2'],
  ['{"key" "Zm8="}', 'unexpected "\\"" at character 8'],
  ['{"limit":01}', 'unexpected "0" at character 10'],
  ['{"key":"\u0001"}', 'the string at character 8 has what must be escaped'],
  ['[]]', 'unexpected "]" at character 3'],
  ['[1 2]', 'unexpected "2" at character 4'],
  ['['.repeat(102), 'more than 100 levels'],
  ['null', 'must be an object'],
  ['[1]', 'must be an object'],
  ['5', 'must be an object'],
  ['{"key":5}', 'key must be base64'],
  ['{"key":"a b"}', 'illegal base64 data in key: "a b" is YSBi'],
  ['{"key":"Zm9vY"}', 'illegal base64 data in key'],
  ['{"key":"Zm9="}{', 'unexpected "{"'],
  ['{"key":"Zm9v="}', 'illegal base64 data in key'],
  ['{"key":"Zm9vYg="}', 'illegal base64 data in key'],
  ['{"key":"=="}', 'illegal base64 data in key'],
  ['{"key":"Zm8=","key":"Zm8="}', 'key is given twice'],
  ['{"range_end":null,"rangeEnd":"Zm8="}', 'range_end is given twice'],
  ['{"limit":1.5}', 'limit must be an integer'],
  ['{"limit":"01"}', 'limit must be an integer'],
  ['{"limit":9223372036854775808}', 'limit is out of range'],
  ['{"limit":"x"}', 'limit must be an integer'],
  ['{"limit":"9223372036854775808999"}', 'limit is out of range'],
  ['{"limit":"99999999999999999999"}', 'limit is out of range'],
  ['{"keys_only":"true"}', 'keys_only must be true or false'],
  ['{"sort_order":"NOPE"}', 'unknown value for sort_order: it can be NONE, ASCEND, DESCEND'],
  ['{"sort_order":2147483648}', 'sort_order is out of range'],
])('%s is rejected', (text, reason) => {
  expect(() => requestOf(RANGE.request, text)).toThrow(JsonError);
  expect(() => requestOf(RANGE.request, text)).toThrow(reason);
});

test('a text with too many values is rejected early', () => {
  expect(() => requestOf(RANGE.request, `[${'1,'.repeat(60_000)}1]`)).toThrow('more than 50000 values');
});

test('text that is not UTF-8 is rejected', () => {
  const values = new JsonValues();
  expect(() => [...values.push(Buffer.from('{"name":"Zo\xeb"}', 'latin1'))]).toThrow('not in UTF-8');
  const { request } = shapes.method('/etcdserverpb.Auth/RoleAdd');
  expect(() => requestOf(request, '{"name":"\\ud800"}')).toThrow('name has half a character');
});

test('an operation has exactly one kind, and ids are unsigned', () => {
  const both = '{"success":[{"request_put":{"key":"Zm8="},"requestRange":{"key":"Zm8="}}]}';
  expect(() => requestOf(TXN.request, both)).toThrow('only one of request_put and request_range can be given');
  const { request } = shapes.method('/etcdserverpb.Cluster/MemberRemove');
  expect(() => requestOf(request, '{"ID":-1}')).toThrow('ID is out of range');
  expect(String(pb.MemberRemoveRequest.decode(requestOf(request, '{"ID":18446744073709551615}')).ID)).toBe(
    String(2n ** 64n - 1n),
  );
});

test('a response leaves out default values, but not empty messages', () => {
  const response = pb.TxnResponse.encode(
    pb.TxnResponse.fromObject({
      succeeded: false,
      header: { revision: 0, raft_term: 3, cluster_id: '18446744073709551615' },
      responses: [
        { response_put: {} },
        { response_range: { kvs: [{ key: bytesOf('a'), value: bytesOf(''), lease: '-1' }], more: true } },
      ],
    }),
  ).finish();
  expect(JSON.parse(jsonOf(TXN.response, response))).toEqual({
    header: { cluster_id: '18446744073709551615', raft_term: '3' },
    responses: [{ response_put: {} }, { response_range: { kvs: [{ key: 'YQ==', lease: '-1' }], more: true } }],
  });
});

test('a large response has the same text in chunks', () => {
  const kv = fc.record({
    key: fc.uint8Array({ maxLength: 20 }),
    value: fc.uint8Array({ maxLength: 60 }),
    lease: fc.integer(),
  });
  const range = fc.record({ response_range: fc.record({ kvs: fc.array(kv), more: fc.boolean(), count: fc.nat() }) });
  const put = fc.record({ response_put: fc.record({ prev_kv: fc.option(kv) }) });
  const response = fc.record({
    header: fc.option(fc.record({ revision: fc.nat() })),
    succeeded: fc.boolean(),
    responses: fc.array(fc.oneof(range, put), { maxLength: 5 }),
  });
  fc.assert(
    fc.property(
      response,
      fc.integer({ min: 1, max: 200 }),
      fc.integer({ min: 1, max: 300 }),
      (given, chunkBytes, partBytes) => {
        const bytes = pb.TxnResponse.encode(pb.TxnResponse.fromObject(given)).finish();
        const json = new JsonChunks(TXN.response, bytes.length, chunkBytes);
        const chunks: string[] = [];
        for (let at = 0; at <= bytes.length; at += partBytes)
          chunks.push(...json.push(bytes.subarray(at, at + partBytes)));
        expect(chunks.join('')).toBe(jsonOf(TXN.response, bytes));
        expect(chunks.length).toBeGreaterThanOrEqual(Math.floor(bytes.length / (chunkBytes + 200)));
      },
    ),
  );
});

test('texts are found across chunks', () => {
  const text = fc.oneof(
    fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 2 }), { maxKeys: 3 }),
    fc.array(fc.string(), { maxLength: 3 }),
    fc.integer(),
  );
  fc.assert(
    fc.property(fc.array(text, { maxLength: 5 }), fc.array(fc.nat({ max: 12 })), (given, cuts) => {
      const bytes = Buffer.from(given.map((one) => JSON.stringify(one)).join('\n '));
      const values = new JsonValues();
      const found: string[] = [];
      let at = 0;
      for (const cut of cuts) {
        found.push(...values.push(bytes.subarray(at, at + cut)));
        at += cut;
      }
      found.push(...values.push(bytes.subarray(at)));
      const last = values.finish();
      if (last !== undefined) found.push(last);
      expect(found.map((one) => JSON.parse(one) as unknown)).toEqual(
        given.map((one) => JSON.parse(JSON.stringify(one)) as unknown),
      );
    }),
  );
});

test('the text "0" is not left out like the number', () => {
  const { response } = shapes.method('/etcdserverpb.Cluster/MemberList');
  const bytes = pb.MemberListResponse.encode({ members: [{ ID: 0, name: '0' }] }).finish();
  expect(jsonOf(response, bytes)).toBe('{"members":[{"name":"0"}]}');
});

test('no text is made of spaces, nor before it is requested', () => {
  const concat = vi.spyOn(Buffer, 'concat');
  onTestFinished(() => concat.mockRestore());
  const [first] = new JsonValues().push(Buffer.from(' \n'.repeat(100) + '{}'.repeat(100)));
  expect([first, concat.mock.calls.length]).toEqual(['{}', 1]);
});
