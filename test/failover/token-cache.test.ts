import { expect, test } from 'vitest';
import { ERRORS } from '../../src/base/index.ts';
import { type LoginResult, NO_TOKEN, TokenCache } from '../../src/failover/index.ts';
import { SimulatedClock } from '../support/simulated-clock.ts';

function setUp() {
  const clock = new SimulatedClock();
  const file = { password: 'old' };
  const cache = new TokenCache({ clock, password: () => file.password, backoffMsMax: 30_000 });
  return { clock, file, cache };
}

test('concurrent callers share a login, and only the current token can be invalidated', () => {
  const { cache } = setUp();
  const logins: ((result: LoginResult) => void)[] = [];
  const results: LoginResult[] = [];
  for (let i = 0; i < 2; i++)
    cache.get(
      (_, done) => logins.push(done),
      (result) => results.push(result),
    );
  logins[0]?.('second');
  expect([logins.length, results]).toEqual([1, ['second', 'second']]);
  cache.invalidate('first');
  expect(cache.token).toBe('second');
  cache.invalidate('second');
  expect(cache.token).toBeUndefined();
});

test('no token is needed while auth is off', () => {
  const { cache } = setUp();
  cache.get(
    (_, done) => done(new Error(ERRORS.authNotEnabled.text)),
    () => undefined,
  );
  expect(cache.token).toBe(NO_TOKEN);
});

test('a rejected password is sent ever more rarely, and a new one at once', () => {
  const { clock, file, cache } = setUp();
  const rejection = new Error(ERRORS.authFailed.text);
  const sentAt: number[] = [];
  const startedAt = clock.now();
  const get = (): LoginResult | undefined => {
    let got: LoginResult | undefined;
    const login = (password: string, done: (result: LoginResult) => void): void => {
      sentAt.push(clock.now() - startedAt);
      done(password === 'new' ? 'token' : rejection);
    };
    cache.get(login, (result) => (got = result));
    return got;
  };
  for (let i = 0; i < 1000; i++) {
    expect(get()).toBe(rejection);
    clock.advance(100);
  }
  expect(sentAt).toEqual([0, 100, 200, 700, 1700, 3700, 7700, 15_700, 31_700, 61_700, 91_700]);
  file.password = 'new';
  expect(get()).toBe('token');
});
