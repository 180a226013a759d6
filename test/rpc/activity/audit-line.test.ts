import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { keyOf } from '../../../src/base/index.ts';
import { LineBuffer } from '../../../src/ops/line-buffer.ts';
import { encodeCaller, encodeLine, encodeTime } from '../../../src/rpc/activity/audit-line.ts';
import { OK } from '../../../src/wire/index.ts';

const escaped = (c: string): string => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`;

test('a line is what JSON.stringify writes, in ASCII, whatever its keys and its revision', () => {
  const buffer = new LineBuffer();
  const text = fc.string({
    unit: fc.constantFrom('a', '/', ' ', '~', '"', '\\', '\n', '\0', '\x7f', 'é', '\u2028', '😀'),
  });
  const nearPowerOfTen = fc.tuple(fc.nat(15), fc.nat(1)).map(([power, less]) => 10 ** power - less);
  const revisions = fc.oneof(fc.maxSafeNat(), nearPowerOfTen);
  fc.assert(
    fc.property(fc.nat(), text, fc.array(text), revisions, (now, user, keys, revision) => {
      const accesses = keys.map(
        (key) => ({ op: 'put', range: { key: keyOf(Buffer.from(key)), end: undefined } }) as const,
      );
      const [time, caller] = [encodeTime(now), encodeCaller(user, 'a:1', 'b')];
      const subject = { isChange: true, keys: accesses };
      buffer.clear();
      encodeLine(buffer, { time, caller, method: 'Txn', subject, status: OK, revision });
      const expected = JSON.stringify({
        time: new Date(now),
        user,
        address: 'a:1',
        agent: 'b',
        method: 'Txn',
        keys: keys.length === 0 ? undefined : keys.map((key) => ({ op: 'put', key })),
        result: 'ok',
        revision: revision || undefined,
      });
      expect(Buffer.from(buffer.content).toString()).toBe(`${expected.replace(/[^ -~]/g, escaped)}\n`);
    }),
    { numRuns: 200 },
  );
});
