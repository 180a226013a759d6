/** etcd's way out of a full store, step by step, as docs/alerts.md has it: compact, defragment, disarm the alarm. */

import { expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram, type Said } from '../support/run-program.ts';
import { hasEtcd, running, watchraft } from '../support/servers.ts';
import { LONG_COMMAND_TIMEOUT } from '../support/tools.ts';

const PORT = takePorts();
const QUOTA_BYTES = 16 * 1024 * 1024;
/** The value has hexadecimal digits of random numbers, so it can be compressed to a half, but not further. */
const VALUE_BYTES = 64 * 1024;

function noise(): string {
  let text = '';
  while (text.length < VALUE_BYTES) text += Math.random().toString(36).slice(2);
  return text;
}

test.skipIf(!hasEtcd())('the runbook makes a full store writable again', async () => {
  await using member = await running(watchraft, PORT, { flags: [`--quota-backend-bytes=${QUOTA_BYTES}`] });
  const { endpoint } = member.server;
  const etcdctl = (...args: readonly string[]): Promise<Said> =>
    runProgram('etcdctl', [LONG_COMMAND_TIMEOUT, ...args], { env: { ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: endpoint } });
  await using client = connect({ endpoints: [endpoint] });

  let rejection: unknown;
  let revision = 0;
  // Over the same key: history is what fills it.
  while (rejection === undefined && revision < 2000) {
    try {
      ({ revision } = await client.put('a', noise()));
    } catch (error) {
      rejection = error;
    }
  }
  expect(String(rejection)).toContain('database space exceeded');
  expect((await etcdctl('alarm', 'list')).stdout).toContain('alarm:NOSPACE');

  expect(await etcdctl('compact', `${revision}`)).toMatchObject({ code: 0 });
  expect(await etcdctl('defrag')).toMatchObject({ code: 0 });
  expect(await etcdctl('alarm', 'disarm')).toMatchObject({ code: 0 });
  for (let i = 0; i < 20; i++) expect(await client.put('a', noise())).toBeDefined();
  expect((await etcdctl('alarm', 'list')).stdout).toBe('');
});

test('a store that is compacted in time never reaches its quota, however much was written', async () => {
  const quotaBytes = QUOTA_BYTES / 4;
  await using member = await running(watchraft, PORT, { flags: [`--quota-backend-bytes=${quotaBytes}`] });
  await using client = connect({ endpoints: [member.server.endpoint] });
  for (let bytes = 0, count = 1; bytes < 4 * quotaBytes; bytes += VALUE_BYTES, count++) {
    const { revision } = await client.put(`k${count % 8}`, noise());
    if (count % 32 === 0) await client.compact(revision);
  }
  expect(await client.get('k', { prefix: true, countOnly: true })).toMatchObject({ count: 8 });
});
