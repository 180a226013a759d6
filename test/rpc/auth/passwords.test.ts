import { getRounds, getSalt, hashSync } from 'bcryptjs';
import { expect, test } from 'vitest';
import { randomHash } from '../../../src/rpc/auth/passwords.ts';

test('the password of an unknown user is compared with a hash that costs as much as any other', () => {
  const hash = randomHash(6);
  expect(randomHash(6)).not.toBe(hash);
  expect(getRounds(hash)).toBe(6);
  // The library would reject the salt, or say at once that a hash of another length is wrong.
  expect(hashSync('any', getSalt(hash))).toHaveLength(hash.length);
});
