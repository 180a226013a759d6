import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { keyOf } from '../../src/base/index.ts';
import { mvccpb } from '../../src/gen/etcd.js';
import { decodeKeyValue, encodeKeyValue, valueOf } from '../../src/mvcc/index.ts';
import { encodeKeyOnly, IndexedFields } from '../../src/mvcc/key-value.ts';
import { PageKey } from '../../src/tree/index.ts';

const nearPowerOfTwo = fc.tuple(fc.integer({ min: 1, max: 52 }), fc.nat(1)).map(([bits, less]) => 2 ** bits - less);
const revision = fc.oneof(fc.nat(300), fc.maxSafeNat(), nearPowerOfTwo);
const kv = fc.record({
  key: fc.uint8Array({ maxLength: 300 }).map(keyOf),
  createRevision: revision,
  modRevision: revision,
  version: revision,
  value: fc.uint8Array({ maxLength: 300 }),
  lease: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
});

/** Is used for one KeyValue after the other. */
const fields = new IndexedFields();

test('a KeyValue is encoded as any other protobuf encoder does it, and is decoded again', () => {
  fc.assert(
    fc.property(kv, (kv) => {
      const bytes = encodeKeyValue(kv);
      const theirs = mvccpb.KeyValue.encode(
        mvccpb.KeyValue.fromObject({
          key: Buffer.from(kv.key, 'latin1'),
          create_revision: String(kv.createRevision),
          mod_revision: String(kv.modRevision),
          version: String(kv.version),
          value: kv.value,
          lease: String(kv.lease),
        }),
      ).finish();
      // The bytes are not compared: that encoder also writes fields that are zero, if they were set.
      expect(decodeKeyValue(new Uint8Array(theirs))).toEqual(kv);
      expect(decodeKeyValue(bytes)).toEqual(kv);
      expect(valueOf(bytes)).toEqual(kv.value);
      fields.read(Uint8Array.of(1, 2, ...bytes, 3), 2, bytes.length + 2);
      const { createRevision, modRevision, version, lease } = fields;
      expect({ key: fields.key.toKey(), createRevision, modRevision, version, value: kv.value, lease }).toEqual(kv);
      const decoded = mvccpb.KeyValue.decode(bytes);
      expect(keyOf(decoded.key)).toBe(kv.key);
      expect([decoded.create_revision, decoded.mod_revision, decoded.version, decoded.lease].map(String)).toEqual(
        [kv.createRevision, kv.modRevision, kv.version, kv.lease].map(String),
      );
      expect(new Uint8Array(decoded.value)).toEqual(kv.value);
    }),
    { seed: 5, numRuns: 500 },
  );
});

test('cut bytes are noticed', () => {
  const bytes = encodeKeyValue({
    key: 'key',
    createRevision: 2,
    modRevision: 300,
    version: 1,
    value: new Uint8Array(5),
    lease: 1n,
  });
  expect(() => decodeKeyValue(bytes.subarray(0, bytes.length - 1))).toThrow('ends within');
  expect(() => decodeKeyValue(bytes.subarray(0, 3))).toThrow('ends within a field');
  for (let end = 1; end < bytes.length; end++) {
    const isField = [5, 7, 10, 12, 19].includes(end);
    if (!isField) expect(() => fields.read(bytes, 0, end), `cut at ${end}`).toThrow('ends within');
  }
  expect(() => decodeKeyValue(Uint8Array.of(0x38, 1))).toThrow('unknown field tag');
});

test('a key alone is encoded as a KeyValue without value and lease', () => {
  const key = new PageKey();
  const long = fc.uint8Array({ minLength: 250, maxLength: 300 }).map(keyOf);
  fc.assert(
    fc.property(kv, fc.option(long), (some, longKey) => {
      const kv = { ...some, key: longKey ?? some.key, value: new Uint8Array(0), lease: 0n };
      key.set(kv.key);
      expect(encodeKeyOnly(key, { ...kv, main: kv.modRevision, sub: 0 })).toEqual(encodeKeyValue(kv));
    }),
    { seed: 7, numRuns: 300 },
  );
});
