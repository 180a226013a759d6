import { expect, test } from 'vitest';
import { parseDuration } from '../../src/base/index.ts';

test.each([
  ['0', 0],
  ['-0', -0],
  ['5s', 5000],
  ['1h30m', 5_400_000],
  ['1h0.5m1s', 3_631_000],
  ['100ms', 100],
  ['1.5s', 1500],
  ['.5s', 500],
  ['5.s', 5000],
  ['-2m', -120_000],
  ['+3s', 3000],
  ['250us', 0.25],
  ['250µs', 0.25],
  ['250μs', 0.25],
  ['1000000ns', 1],
])('parses %s', (text, ms) => {
  expect(parseDuration(text)).toBeCloseTo(ms, 9);
});

test.each(['', '5', 's', '5x', '5 s', '1h30', '--5s', '5s-', '1d', 'abc', '.s', '1..5s', '3000000h'])(
  'rejects %j',
  (text) => {
    expect(parseDuration(text)).toBeUndefined();
  },
);
