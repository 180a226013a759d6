/** The Auth service with a real store. */

import { generateKeyPairSync } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { etcdserverpb as pb } from '../../../src/gen/etcd.js';
import { authMethods } from '../../../src/rpc/auth.ts';
import { JwtTokens } from '../../../src/rpc/index.ts';
import { callStatusOf } from '../../../src/wire/index.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { StoredMember } from '../../support/stored-member.ts';
import { people, type TestAuthOptions, testAuth, tokenOf } from '../../support/test-auth.ts';
import { FakeCall } from '../watch/conversation.ts';

async function service(options: TestAuthOptions = {}) {
  const member = await StoredMember.open();
  people(member, { bob: [] });
  const auth = testAuth(member, options);
  onTestFinished(() => auth.passwords.close());
  const methods = new Map(authMethods({ member, clock: member.clock, ...auth }));
  const callMethod = async (name: string, request: { finish(): Uint8Array }): Promise<void> => {
    const method = methods.get(`/etcdserverpb.Auth/${name}`);
    if (method?.kind !== 'unary') throw new Error(`${name} is no unary method`);
    const call = new FakeCall();
    call.metadata.set('token', tokenOf('root'));
    await method.handler(request.finish(), call);
  };
  const signIn = (name: string, password: string): Promise<void> =>
    callMethod('Authenticate', pb.AuthenticateRequest.encode({ name, password }));
  return { callMethod, signIn, passwords: auth.passwords };
}

test.each([
  ['UserAdd', 'eve', pb.AuthUserAddRequest],
  ['UserChangePassword', 'bob', pb.AuthUserChangePasswordRequest],
])('%s takes a hash in place of the password', async (method, name, request) => {
  const { callMethod, signIn, passwords } = await service();
  const hash = await passwords.hash('secret');
  for (const hashedPassword of [hash, btoa('secret')]) {
    await expect(callMethod(method, request.encode({ name, hashedPassword }))).rejects.toThrow(
      'invalid auth management',
    );
  }
  await callMethod(method, request.encode({ name, hashedPassword: btoa(`${hash}\n`) }));
  await expect(signIn(name, '')).rejects.toThrow('authentication failed');
  await signIn(name, 'secret');

  const both = await service();
  await both.callMethod(method, request.encode({ name, password: 'plain', hashedPassword: btoa(hash) }));
  await both.signIn(name, 'plain');
});

test('a member without the private key says why it gives no token', async () => {
  const publicKey = Buffer.from(generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' }));
  const clock = new SimulatedClock();
  const jwt = new JwtTokens({ clock, signMethod: 'EdDSA', publicKey, privateKey: undefined, ttlMs: 60_000 });
  const { callMethod, signIn } = await service({ jwt });
  await callMethod('UserAdd', pb.AuthUserAddRequest.encode({ name: 'eve', password: 'secret' }));
  expect(await signIn('eve', 'secret').catch(callStatusOf)).toEqual({
    code: 2,
    message: 'auth: token signing attempted with verify-only key',
  });
});

test.each([
  ['UserAdd', pb.AuthUserAddRequest],
  ['RoleAdd', pb.AuthRoleAddRequest],
] as const)('%s rejects a name that no snapshot could hold', async (method, request) => {
  const { callMethod } = await service();
  await callMethod(method, request.encode({ name: 'é'.repeat(16_384) }));
  await expect(callMethod(method, request.encode({ name: 'é'.repeat(16_385) }))).rejects.toThrow('at most 32768 bytes');
});
