import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeRecord, writeRecordValue } from '../../src/storage/backend/record-encoding.ts';
import { recordHash, recordKey } from '../../src/storage/backend/record-key.ts';

const mains = fc.oneof(fc.nat(), fc.maxSafeNat());
const subs = fc.nat(0xffff_ffff);

function valueOf(main: number, sub: number, tombstone: boolean, keyValue: Uint8Array): Uint8Array {
  const value = new Uint8Array(5 + keyValue.length);
  writeRecordValue(value, 0, recordHash(main, sub), tombstone, keyValue);
  return value;
}

test('a record is read back from its row, whatever its revision', () => {
  fc.assert(
    fc.property(mains, subs, fc.boolean(), fc.uint8Array({ maxLength: 30 }), (main, sub, tombstone, keyValue) => {
      const value = valueOf(main, sub, tombstone, keyValue);
      expect(decodeRecord(recordKey(main, sub), value)).toEqual({ main, sub, tombstone, keyValue });
    }),
    { seed: 13 },
  );
});

test.each([
  ['of another record', 'r0000000000002b00000001'],
  ['with a capital digit', 'r0000000000002A00000001'],
  ['with another character in its revision', 'r000000000000z200000001'],
  ['with another character in its place', 'r0000000000002a0000000g'],
  ['that is too short', 'r0000000000002a0000001'],
  ['that is too long', 'r0000000000002a000000010'],
  ['of another kind', 's0000000000002a00000001'],
])('a key %s counts as corruption', (_, key) => {
  const value = valueOf(0x2a, 1, false, new Uint8Array(3));
  expect(decodeRecord('r0000000000002a00000001', value)).toBeDefined();
  expect(decodeRecord(key, value)).toBeUndefined();
});
