/** How the page calls its member, without a browser. */

import { afterEach, expect, test, vi } from 'vitest';
import { call, logIn, needsLogIn } from '../../src/console/api/call.ts';

afterEach(() => void vi.unstubAllGlobals());

test.each([
  ['head.claims.signature', true],
  ['kmXSRtzHYvNRMYZB.1742', false],
])('after a change of users, the visitor with token %s must log in again: %s', async (token, must) => {
  vi.stubGlobal('fetch', async () => Response.json({ token }));
  await logIn('ann', 'secret');
  const rejection = { code: 3, message: 'etcdserver: revision of auth store is old' };
  vi.stubGlobal('fetch', async () => Response.json(rejection, { status: 400 }));
  await expect(call('children')).rejects.toThrow('is old');
  expect(needsLogIn.value).toBe(must);
});

test('the browser may show its client certificate', async () => {
  vi.stubGlobal('fetch', async (_: string, { credentials }: RequestInit) => Response.json(credentials));
  expect(await call('cluster')).toBe('same-origin');
});
