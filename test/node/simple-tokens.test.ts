import { expect, test, vi } from 'vitest';
import { SimpleTokens, TOKENS_MAX } from '../../src/node/auth/simple-tokens.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

test('a busy token is renewed with each use, but not moved', () => {
  const clock = new SimulatedClock();
  const tokens = new SimpleTokens(clock, 5000);
  tokens.assign('t', 'alice');
  clock.advance(500);
  const deleted = vi.spyOn(Map.prototype, 'delete');
  for (let i = 0; i < 100; i++) tokens.userOf('t');
  const moves = deleted.mock.calls.length;
  deleted.mockRestore();
  expect(moves).toBe(0);
  clock.advance(4999);
  expect(tokens.userOf('t')).toBe('alice');
  clock.advance(5000);
  expect(tokens.userOf('t')).toBeUndefined();
});

test('at the limit an idle token ends, not a busy one', () => {
  const clock = new SimulatedClock();
  const tokens = new SimpleTokens(clock, 5000);
  for (let i = 0; i < TOKENS_MAX; i++) tokens.assign(`${i}`, 'alice');
  for (let i = 0; i < 20; i++) {
    clock.advance(100);
    tokens.userOf('0');
  }
  tokens.assign('new', 'bob');
  expect([tokens.userOf('0'), tokens.userOf('1')]).toEqual(['alice', undefined]);
});
