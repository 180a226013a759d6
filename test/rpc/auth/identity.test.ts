/** Tokens and passwords: which are accepted, and which are rejected. */

import { generateKeyPairSync } from 'node:crypto';
import { SignJWT, UnsecuredJWT } from 'jose';
import { describe, expect, test } from 'vitest';
import { RequestError } from '../../../src/base/index.ts';
import { SimpleTokens } from '../../../src/node/auth/simple-tokens.ts';
import { PASSWORDS_WAITING_MAX } from '../../../src/rpc/auth/passwords.ts';
import { JwtTokens, Passwords } from '../../../src/rpc/index.ts';
import type { CallContext } from '../../../src/wire/index.ts';
import { FakeMember } from '../../support/fake-member.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { BCRYPT_COST_MIN, people, testAuth, tokenOf } from '../../support/test-auth.ts';

const pem = (pair: ReturnType<typeof generateKeyPairSync>): { publicKey: Uint8Array; privateKey: Uint8Array } => ({
  publicKey: Buffer.from(pair.publicKey.export({ type: 'spki', format: 'pem' })),
  privateKey: Buffer.from(pair.privateKey.export({ type: 'pkcs8', format: 'pem' })),
});

const rsa = pem(generateKeyPairSync('rsa', { modulusLength: 2048 }));
const secret = Buffer.alloc(32, 7);
const KEYS: Readonly<Record<string, { publicKey: Uint8Array | undefined; privateKey: Uint8Array | undefined }>> = {
  RS256: rsa,
  PS384: rsa,
  ES256: pem(generateKeyPairSync('ec', { namedCurve: 'P-256' })),
  EdDSA: pem(generateKeyPairSync('ed25519')),
  HS256: { publicKey: undefined, privateKey: secret },
};

function tokens(signMethod: string, keys = KEYS[signMethod], clock = new SimulatedClock()): JwtTokens {
  return new JwtTokens({ clock, signMethod, publicKey: keys?.publicKey, privateKey: keys?.privateKey, ttlMs: 60_000 });
}

describe('JWT', () => {
  test.each(Object.keys(KEYS))('%s: a signed token is accepted until it expires', async (signMethod) => {
    const clock = new SimulatedClock();
    const jwt = tokens(signMethod, KEYS[signMethod], clock);
    const token = await jwt.sign('alice', 12);
    expect(await jwt.verify(token)).toMatchObject({ username: 'alice', authRevision: 12 });
    const [head = '', body = '', signature = ''] = token.split('.');
    const forged = Buffer.from(body, 'base64url').toString().replace('alice', 'root!');
    expect(await jwt.verify(`${head}.${Buffer.from(forged).toString('base64url')}.${signature}`)).toBeUndefined();
    expect(await jwt.verify(`${head}.${body}.`)).toBeUndefined();
    expect(await jwt.verify('no token')).toBeUndefined();
    clock.advance(61_000);
    expect(await jwt.verify(token)).toBeUndefined();
  });

  test.each(Object.entries(KEYS))('%s: valid keys are accepted, also the public one alone', async (method, keys) => {
    await tokens(method).check();
    await tokens(method, { publicKey: keys.publicKey ?? secret, privateKey: undefined }).check();
  });

  const short = pem(generateKeyPairSync('rsa', { modulusLength: 1024 }));
  const curve = pem(generateKeyPairSync('ec', { namedCurve: 'P-384' }));
  test.each([
    ['a key that is too short', 'RS256', short, 'it has 1024 bits, and needs 2048'],
    [
      'a public key that is too short',
      'PS384',
      { ...short, privateKey: undefined },
      'it has 1024 bits, and needs 2048',
    ],
    ['a key of another curve', 'ES256', curve, 'its curve is secp384r1, and must be prime256v1'],
    ['a public key of another curve', 'ES256', { ...curve, privateKey: undefined }, 'secp384r1'],
    [
      'keys that are no pair',
      'RS256',
      { ...rsa, publicKey: pem(generateKeyPairSync('rsa', { modulusLength: 2048 })).publicKey },
      'is not that of the private key',
    ],
  ])('%s would reject every token, and fails the check at the start', async (_, method, keys, problem) => {
    await expect((async () => await tokens(method, keys).check())()).rejects.toThrow(problem);
  });

  test("tokens with another algorithm, with 'none', or signed with the public key as a secret are rejected", async () => {
    const jwt = tokens('RS256');
    const claims = { username: 'root', revision: 12, exp: 4_000_000_000 };
    const confused = await new SignJWT(claims).setProtectedHeader({ alg: 'HS256' }).sign(rsa.publicKey);
    expect(await jwt.verify(confused)).toBeUndefined();
    expect(await jwt.verify(await tokens('PS384').sign('root', 12))).toBeUndefined();
    expect(await jwt.verify(new UnsecuredJWT(claims).encode())).toBeUndefined();
    expect(await jwt.verify(await tokens('RS256').sign('root', 12))).toMatchObject({ username: 'root' });
  });

  test('with a public key alone tokens can be checked but not signed; other kinds of keys are rejected', async () => {
    const reader = tokens('RS256', { publicKey: rsa.publicKey, privateKey: undefined });
    expect(await reader.verify(await tokens('RS256').sign('bob', 3))).toMatchObject({ username: 'bob' });
    await expect(reader.sign('bob', 3)).rejects.toThrow('no private key');
    expect(() => tokens('ES256', rsa)).toThrow('not for ES256');
  });

  test('a token without an expiry or a user is rejected', async () => {
    const sign = async (claims: Record<string, unknown>): Promise<string> =>
      await new SignJWT(claims).setProtectedHeader({ alg: 'HS256' }).sign(secret);
    const jwt = tokens('HS256');
    expect(await jwt.verify(await sign({ username: 'a', revision: 1 }))).toBeUndefined();
    expect(await jwt.verify(await sign({ username: '', revision: 1, exp: 4e9 }))).toBeUndefined();
    expect(await jwt.verify(await sign({ username: 'a', revision: -1, exp: 4e9 }))).toBeUndefined();
    expect(await jwt.verify(await sign({ username: 'a', revision: 1, exp: 4e9 }))).toBeDefined();
  });
});

describe('passwords', () => {
  test('are compared with their hashes, also with those of other programs', async () => {
    const passwords = new Passwords(BCRYPT_COST_MIN);
    const hash = await passwords.hash('gr\u00fc\u00dfe');
    expect(hash).toMatch(/^\$2[ab]\$04\$/);
    expect(await passwords.isRight('gr\u00fc\u00dfe', hash)).toBe(true);
    expect(await passwords.isRight('other', hash)).toBe(false);
    expect(await passwords.isRight('', '')).toBe(false);
    expect(await passwords.isRight('x', 'no hash at all')).toBe(false);
    await expect(passwords.hash('x'.repeat(73))).rejects.toThrow('72 bytes');
    await passwords.close();
  });

  test('beyond the limit are rejected, and may be tried again', async () => {
    const passwords = new Passwords(BCRYPT_COST_MIN);
    const hashes = Array.from({ length: PASSWORDS_WAITING_MAX + 1 }, () => passwords.hash('x'));
    const settled = Promise.allSettled(hashes);
    await expect(hashes.at(-1)).rejects.toMatchObject({ code: 'tooManyRequests' });
    await passwords.close();
    for (const result of (await settled).filter(({ status }) => status === 'rejected')) {
      expect(result).toMatchObject({ reason: expect.any(RequestError) });
    }
  });
});

test('a simple token is valid while it is used, and ends with its user', () => {
  const clock = new SimulatedClock();
  const simple = new SimpleTokens(clock, 300_000);
  simple.assign('t.1', 'alice');
  simple.assign('u.2', 'bob');
  clock.advance(200_000);
  expect(simple.userOf('t.1')).toBe('alice');
  clock.advance(200_000);
  expect([simple.userOf('t.1'), simple.userOf('u.2'), simple.size]).toEqual(['alice', undefined, 1]);
  simple.forgetUser('alice');
  expect(simple.userOf('t.1')).toBeUndefined();
});

const callOf = (who: Partial<CallContext>): CallContext => ({
  method: '/',
  metadata: new Map(),
  peer: '127.0.0.1:1',
  commonName: undefined,
  cancelled: false,
  onCancelled: () => undefined,
  onEnded: () => undefined,
  ...who,
});

test('after a signed token has expired its streams continue, but begin nothing new', async () => {
  const clock = new SimulatedClock();
  const jwt = tokens('HS256', undefined, clock);
  const member = new FakeMember();
  people(member, { alice: [] });
  const { callers } = testAuth(member, { clock, jwt });
  const call = callOf({ metadata: new Map([['token', await jwt.sign('alice', member.auth.revision)]]) });
  await callers.identify(call, true);
  expect(callers.of(call).username).toBe('alice');
  clock.advance(61_000);
  expect(() => callers.of(call)).toThrow('invalid auth token');
  expect(callers.userOf(call)).toBe('alice');
});

test('the name in a certificate counts only with --client-cert-auth', () => {
  const member = new FakeMember();
  people(member, { alice: [] });
  const call = callOf({ commonName: 'alice' });
  expect(testAuth(member, { usesCertificates: true }).callers.of(call).username).toBe('alice');
  expect(testAuth(member).callers.of(call).username).toBe('');
});

test("a token is accepted under both names, with and without 'Bearer'", () => {
  const member = new FakeMember();
  people(member, { alice: [] });
  const { callers } = testAuth(member);
  for (const name of ['token', 'authorization']) {
    for (const shown of [tokenOf('alice'), `Bearer ${tokenOf('alice')}`]) {
      expect(callers.of(callOf({ metadata: new Map([[name, shown]]) })).username).toBe('alice');
    }
  }
  const basic = callOf({ metadata: new Map([['authorization', `Basic ${tokenOf('alice')}`]]) });
  expect(() => callers.of(basic)).toThrow('invalid auth token');
});
