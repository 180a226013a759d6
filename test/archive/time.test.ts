import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { formatTime, parseSpan, parseTime } from '../../src/archive/time.ts';

/** 00:20 on the 27th in Berlin. */
const NOW = Date.parse('2026-12-26T23:20:00Z');

beforeAll(() => void vi.stubEnv('TZ', 'Europe/Berlin'));
afterAll(() => void vi.unstubAllEnvs());

test.each([
  ['2026-12-26T09:30:00Z', '2026-12-26T09:30:00.000Z'],
  ['2026-12-26t09:30:00.123456789z', '2026-12-26T09:30:00.123Z'],
  ['2026-12-26T09:30:00-05:30', '2026-12-26T15:00:00.000Z'],
  ['2026-12-26 09:30:00,5 +0100', '2026-12-26T08:30:00.500Z'],
  ['2026-12-26 09:30:00 +0100 CET', '2026-12-26T08:30:00.000Z'],
  ['2026-12-26 09:30 UTC', '2026-12-26T09:30:00.000Z'],
  ['2026-12-26 09:30 GMT+2', '2026-12-26T07:30:00.000Z'],
  [' 2026-12-26\u00a0 09:30\r', '2026-12-26T08:30:00.000Z'],
  ['2026\u201307\u201301 9:30', '2026-07-01T07:30:00.000Z'],
  ['2026/1/5', '2026-01-04T23:00:00.000Z'],
  ['2026-12-26 12:05 AM', '2026-12-25T23:05:00.000Z'],
  ['00:10', '2026-12-26T23:10:00.000Z'],
  ['22:10 UTC', '2026-12-26T22:10:00.000Z'],
  ['yesterday 9:30pm', '2026-12-26T20:30:00.000Z'],
  ['15m ago', '2026-12-26T23:05:00.000Z'],
  ['\u201815m ago\u2019', '2026-12-26T23:05:00.000Z'],
  ['1h 30m ago', '2026-12-26T21:50:00.000Z'],
  ['2 Days ago', '2026-12-24T23:20:00.000Z'],
  ['an hour ago', '2026-12-26T22:20:00.000Z'],
  ['Sat Dec 26 09:30:00 UTC 2026', '2026-12-26T09:30:00.000Z'],
  ['Sat Dec  5 09:30:00 PM UTC 2026', '2026-12-05T21:30:00.000Z'],
  ['Sat, 26 Dec 2026 09:30:00 GMT', '2026-12-26T09:30:00.000Z'],
  ['December 26, 2026 at 9:30\u202fAM', '2026-12-26T08:30:00.000Z'],
  ['20261226T093000.120Z', '2026-12-26T09:30:00.120Z'],
  ['@1798277400', '2026-12-26T09:30:00.000Z'],
])('%j is %s', (typed, expected) => expect(formatTime(parseTime(typed, NOW))).toBe(expected));

test.each([
  ['', 'is not a time'],
  ['15m', 'is not a time'],
  ['-15m ago', 'is not a time'],
  ['15 months ago', 'is not a time'],
  ['1M ago', 'is ambiguous'],
  ['Sat 09:30', 'is not a time'],
  ['0026-12-26 09:30', 'is not a time'],
  ['Sat Dec 26 09:30:00 CET 2026', 'write UTC or an offset'],
  ['2026-12-26 09:30 Europe/Berlin', 'write UTC or an offset'],
  ['4711', 'is not a time'],
  ['2026-12-26-05', 'is not a time'],
  ['01/02/2026 09:30', 'must begin with the year'],
  ['2026-12-26 09:30 CST', 'write UTC or an offset'],
  ['2026-02-30 09:30', 'not a date and time that exists'],
  ['2026-12-26 24:30', 'not a date and time that exists'],
  ['2026-03-29 02:30', 'the clocks went forward'],
  ['2026-10-25 02:30', 'write 2026-10-25T00:30:00.000Z or 2026-10-25T01:30:00.000Z'],
])('%j is rejected: %s', (typed, message) => expect(() => parseTime(typed, NOW)).toThrow(message));

test('durations may have days, weeks and words', () => {
  const spans = ['7d', '1w 12h', '1.5 hours', '1h30m', '250ms', '7', 'd'].map(parseSpan);
  expect(spans).toEqual([604_800_000, 648_000_000, 5_400_000, 5_400_000, 250, undefined, undefined]);
});
