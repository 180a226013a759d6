import { expect, test } from 'vitest';
import { NOBODY } from '../../src/auth/index.ts';
import { encodeHeader, encodeInternalRequest } from '../../src/codec/index.ts';

test('entries keep little more memory than their own, however many responses are made between them', () => {
  const entries = Array.from({ length: 1000 }, (_, id) => {
    for (let read = 0; read < 100; read++) encodeHeader({ clusterId: 1n, memberId: 2n, revision: id, term: 1 });
    return encodeInternalRequest({ id, kind: 'put', request: new Uint8Array(100), by: NOBODY });
  });
  const kept = [...new Set(entries.map(({ buffer }) => buffer))];
  expect(kept.reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThan(1000 * 200);
});
