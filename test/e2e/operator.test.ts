/** What a member reports to its operator in the log and in the metrics, for events that no other test covers. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { takePorts } from '../support/ports.ts';
import { runProgram } from '../support/run-program.ts';
import { running, watchraft } from '../support/servers.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';

const PORT = takePorts();

const ENTRY = resolve(import.meta.dirname, '../../dist/cli/main.js');

type Line = Readonly<Record<string, unknown>>;

test('the log has the start, the data, the members and their changes, and each alarm', async () => {
  await using it = await running(watchraft, PORT, { flags: ['--quota-backend-bytes=100000000'] });
  const sendHttp = async (path: string, body: object): Promise<string> => {
    const response = await fetch(`http://${it.server.endpoint}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    return await response.text();
  };
  const status = JSON.parse(await sendHttp('maintenance/status', {})) as { header: { member_id: string } };
  const memberID = status.header.member_id;
  await sendHttp('maintenance/alarm', { action: 'ACTIVATE', memberID, alarm: 'NOSPACE' });
  await sendHttp('maintenance/alarm', { action: 'DEACTIVATE', memberID, alarm: 'NOSPACE' });
  await sendHttp('cluster/member/add', { peerURLs: ['http://127.0.0.1:1'], isLearner: true });
  expect(await it.server.kill('SIGTERM')).toEqual({ code: 0, signal: null });
  const lines = it.server.output
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
  expect(lines[0]).toMatchObject({
    level: 'info',
    msg: 'starting the server',
    'data-dir': it.dataDir,
    name: 'default',
    'quota-backend-bytes': 100_000_000,
    'listen-client-urls': [`http://127.0.0.1:${PORT}`],
    'initial-cluster': `default=http://127.0.0.1:${PORT + 1}`,
  });
  const own = BigInt(memberID).toString(16);
  const news = lines.filter(({ msg }) => /member$|^alarm/.test(String(msg)));
  expect(news).toMatchObject([
    { level: 'info', msg: 'added member', 'added-peer-id': own, 'added-peer-is-learner': false },
    { level: 'warn', msg: 'alarm raised', alarm: 'NOSPACE', from: own },
    { level: 'warn', msg: 'alarm disarmed', alarm: 'NOSPACE', from: own },
    {
      level: 'info',
      msg: 'added member',
      'added-peer-peer-urls': ['http://127.0.0.1:1'],
      'added-peer-is-learner': true,
    },
  ]);
});

test("metrics have the clients' versions and the reasons why learners were not promoted", async () => {
  await using it = await running(watchraft, PORT);
  const base = `http://${it.server.endpoint}`;
  const headers = { 'Grpc-Metadata-client-api-version': '3.6.0' };
  const sendHttp = (path: string, body: object): Promise<Response> =>
    fetch(`${base}/v3/cluster/member/${path}`, { method: 'POST', body: JSON.stringify(body), headers });
  await sendHttp('list', {});
  await sendHttp('promote', { ID: '1' });
  const text = await (await fetch(`${base}/metrics`)).text();
  expect(text).toContain('etcd_server_client_requests_total{type="unary",client_api_version="3.6.0"} 2\n');
  expect(text).toContain('etcd_server_learner_promote_failures{Reason="etcdserver: member not found"} 1\n');
});

test('a member without a leader serves its metrics and its health', async () => {
  await withTemporaryDirectory(async (directory) => {
    const peers = [PORT + 1, PORT + 2, PORT + 3].map((port) => `http://127.0.0.1:${port}`);
    const flags = [
      `--data-dir=${directory}/n0`,
      '--name=n0',
      `--initial-cluster=${peers.map((url, n) => `n${n}=${url}`).join()}`,
      `--listen-peer-urls=${peers[0]}`,
      `--initial-advertise-peer-urls=${peers[0]}`,
      `--listen-client-urls=http://127.0.0.1:${PORT}`,
      `--advertise-client-urls=http://127.0.0.1:${PORT}`,
      `--listen-metrics-urls=http://127.0.0.1:${PORT + 4}`,
    ];
    const alone = spawn(process.execPath, [ENTRY, ...flags], { stdio: 'ignore' });
    try {
      const sendHttp = (path: string): Promise<Response> => fetch(`http://127.0.0.1:${PORT + 4}${path}`);
      await expect.poll(async () => (await sendHttp('/livez')).status).toBe(200);
      expect(await (await sendHttp('/metrics')).text()).toContain('etcd_server_has_leader 0\n');
      expect((await sendHttp('/health')).status).toBe(503);
    } finally {
      alone.kill('SIGTERM');
      await once(alone, 'exit');
    }
  });
});

test('a process with too few file descriptors does not start, and names the limit', async () => {
  await withTemporaryDirectory(async (directory) => {
    const command = `ulimit -n 150; exec '${process.execPath}' '${ENTRY}' --data-dir='${directory}/n0'`;
    const { code, stderr } = await runProgram('bash', ['-c', command]);
    expect(stderr).toContain('the process may have 150 files open, and needs more than 150: raise the limit');
    expect(code).toBe(1);
  });
});
