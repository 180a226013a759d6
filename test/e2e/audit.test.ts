/** The audit log of real members and replicas. */

import { generateKeyPairSync } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect, del, put, txn } from '../../src/client/index.ts';
import { encodeMessage } from '../../src/codec/index.ts';
import { v3electionpb as election, v3lockpb as lock, etcdserverpb as pb } from '../../src/gen/etcd.js';
import { METHOD_TABLE } from '../../src/rpc/index.ts';
import { metricOf, replicaOf } from '../replica/replicas.ts';
import { takePorts } from '../support/ports.ts';
import { type Running, running, watchraft } from '../support/servers.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';
import { WireClient } from '../support/wire-client.ts';

const SECRET = 'top-secret';
const WITHIN = { timeout: 30_000, interval: 10 };
const b = (text: string): Buffer => Buffer.from(text);

type Line = Record<string, unknown>;

let directory = '';
beforeAll(async () => {
  directory = await makeTemporaryDirectory('audit-');
});
afterAll(() => removeDirectory(directory));

const pathOf = (name: string): string => join(directory, name);
const textOf = (name: string): string => readFileSync(pathOf(name), 'latin1');
const linesOf = (name: string): Line[] =>
  textOf(name)
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Line);

async function expectLine(name: string, fields: Line): Promise<void> {
  await expect.poll(() => linesOf(name), WITHIN).toContainEqual(expect.objectContaining(fields));
}

const ok = { result: 'ok' };
const failed = { result: 'failed' };
const keys = (op: string, key: string, more: Line = {}): Line => ({ keys: [{ op, key, ...more }] });
const candidates = (op: string): Line => keys(op, 'n/', { rangeEnd: 'n0' });
const LEADER = { name: b('n'), key: b('n/11'), rev: 99, lease: 17 };
const URL = 'http://127.0.0.1:1';
const NONE = new Uint8Array(0);

/** Each method, in an order in which the calls can be made: its request, and the fields of its line. */
const CALLS: readonly (readonly [method: string, request: Uint8Array, line: Line])[] = [
  ['Lease/LeaseGrant', encodeMessage(pb.LeaseGrantRequest, { TTL: 600, ID: 17 }), { ...ok, lease: '11', ttl: 600 }],
  [
    'KV/Put',
    encodeMessage(pb.PutRequest, { key: b('k'), value: b(SECRET), lease: 17 }),
    { ...ok, ...keys('put', 'k', { lease: '11' }), revision: 2 },
  ],
  [
    'KV/Range',
    encodeMessage(pb.RangeRequest, { key: b('a'), range_end: b('z') }),
    { ...ok, ...keys('get', 'a', { rangeEnd: 'z' }), revision: 2 },
  ],
  ['KV/RangeStream', encodeMessage(pb.RangeRequest, { key: b('k') }), { ...ok, ...keys('get', 'k') }],
  [
    'KV/Txn',
    encodeMessage(pb.TxnRequest, {
      compare: [{ key: b('k'), target: 'VALUE', value: b(`not ${SECRET}`) }],
      success: [{ request_put: { key: b('then') } }],
      failure: [{ request_put: { key: b('else'), value: b(SECRET) } }],
    }),
    {
      ...ok,
      keys: [
        { op: 'compare', key: 'k' },
        { op: 'put', key: 'else' },
      ],
      succeeded: false,
      revision: 3,
    },
  ],
  [
    'KV/DeleteRange',
    encodeMessage(pb.DeleteRangeRequest, { key: b('e'), range_end: b('\0'), prev_kv: true }),
    { ...ok, ...keys('delete', 'e', { rangeEnd: '\0' }), revision: 4 },
  ],
  ['KV/Compact', encodeMessage(pb.CompactionRequest, { revision: 3 }), { ...ok, compactRevision: 3 }],
  [
    'Watch/Watch',
    encodeMessage(pb.WatchRequest, { create_request: { key: b('w') } }),
    { ...ok, ...keys('watch', 'w') },
  ],
  ['Lease/LeaseKeepAlive', encodeMessage(pb.LeaseKeepAliveRequest, { ID: 17 }), {}],
  ['Lease/LeaseTimeToLive', encodeMessage(pb.LeaseTimeToLiveRequest, { ID: 17 }), { ...ok, lease: '11' }],
  ['Lease/LeaseLeases', NONE, ok],
  [
    'Lock/Lock',
    encodeMessage(lock.LockRequest, { name: b('n'), lease: 17 }),
    { ...ok, ...candidates('lock'), lease: '11' },
  ],
  ['Lock/Unlock', encodeMessage(lock.UnlockRequest, { key: b('n/11') }), { ...ok, ...keys('delete', 'n/11') }],
  [
    'Election/Campaign',
    encodeMessage(election.CampaignRequest, { name: b('n'), lease: 17, value: b(SECRET) }),
    { ...ok, ...candidates('election') },
  ],
  ['Election/Leader', encodeMessage(election.LeaderRequest, { name: b('n') }), { ...ok, ...candidates('election') }],
  ['Election/Observe', encodeMessage(election.LeaderRequest, { name: b('n') }), candidates('election')],
  [
    'Election/Proclaim',
    encodeMessage(election.ProclaimRequest, { leader: LEADER, value: b(SECRET) }),
    { ...keys('put', 'n/11'), error: 'election: not leader' },
  ],
  ['Election/Resign', encodeMessage(election.ResignRequest, { leader: LEADER }), { ...ok, ...keys('delete', 'n/11') }],
  ['Lease/LeaseRevoke', encodeMessage(pb.LeaseRevokeRequest, { ID: 17 }), { ...ok, lease: '11' }],
  ['Cluster/MemberList', NONE, ok],
  [
    'Cluster/MemberAdd',
    encodeMessage(pb.MemberAddRequest, { peerURLs: ['no URL'], isLearner: true }),
    { ...failed, peerUrls: ['no URL'], isLearner: true },
  ],
  [
    'Cluster/MemberUpdate',
    encodeMessage(pb.MemberUpdateRequest, { ID: 255, peerURLs: [URL] }),
    { ...failed, member: 'ff', peerUrls: [URL] },
  ],
  ['Cluster/MemberPromote', encodeMessage(pb.MemberPromoteRequest, { ID: 255 }), { ...failed, member: 'ff' }],
  ['Cluster/MemberRemove', encodeMessage(pb.MemberRemoveRequest, { ID: 255 }), { ...failed, member: 'ff' }],
  [
    'Maintenance/Alarm',
    encodeMessage(pb.AlarmRequest, { action: 2, memberID: 255, alarm: 1 }),
    { ...ok, action: 'deactivate', member: 'ff', alarm: 'nospace' },
  ],
  ['Maintenance/Status', NONE, ok],
  ['Maintenance/Defragment', NONE, ok],
  ['Maintenance/Hash', NONE, ok],
  ['Maintenance/HashKV', NONE, ok],
  ['Maintenance/Snapshot', NONE, ok],
  ['Maintenance/MoveLeader', encodeMessage(pb.MoveLeaderRequest, { targetID: 255 }), { ...failed, member: 'ff' }],
  [
    'Maintenance/Downgrade',
    encodeMessage(pb.DowngradeRequest, { action: 1, version: '3.0' }),
    { ...failed, action: 'enable', version: '3.0' },
  ],
  ['Auth/AuthStatus', NONE, ok],
  ['Auth/UserAdd', encodeMessage(pb.AuthUserAddRequest, { name: 'u', password: SECRET }), { ...ok, name: 'u' }],
  [
    'Auth/UserChangePassword',
    encodeMessage(pb.AuthUserChangePasswordRequest, { name: 'u', password: SECRET }),
    { ...ok, name: 'u' },
  ],
  ['Auth/RoleAdd', encodeMessage(pb.AuthRoleAddRequest, { name: 'r' }), { ...ok, role: 'r' }],
  [
    'Auth/UserGrantRole',
    encodeMessage(pb.AuthUserGrantRoleRequest, { user: 'u', role: 'r' }),
    { ...ok, name: 'u', role: 'r' },
  ],
  [
    'Auth/RoleGrantPermission',
    encodeMessage(pb.AuthRoleGrantPermissionRequest, {
      name: 'r',
      perm: { permType: 2, key: b('a'), range_end: b('b') },
    }),
    { ...ok, role: 'r', permission: 'readwrite', key: 'a', rangeEnd: 'b' },
  ],
  ['Auth/UserGet', encodeMessage(pb.AuthUserGetRequest, { name: 'u' }), { ...ok, name: 'u' }],
  ['Auth/UserList', NONE, ok],
  ['Auth/RoleGet', encodeMessage(pb.AuthRoleGetRequest, { role: 'r' }), { ...ok, role: 'r' }],
  ['Auth/RoleList', NONE, ok],
  [
    'Auth/RoleRevokePermission',
    encodeMessage(pb.AuthRoleRevokePermissionRequest, { role: 'r', key: b('a'), range_end: b('b') }),
    { ...ok, role: 'r', key: 'a', rangeEnd: 'b' },
  ],
  [
    'Auth/UserRevokeRole',
    encodeMessage(pb.AuthUserRevokeRoleRequest, { name: 'u', role: 'r' }),
    { ...ok, name: 'u', role: 'r' },
  ],
  ['Auth/RoleDelete', encodeMessage(pb.AuthRoleDeleteRequest, { role: 'r' }), { ...ok, role: 'r' }],
  [
    'Auth/Authenticate',
    encodeMessage(pb.AuthenticateRequest, { name: 'u', password: SECRET }),
    { ...failed, name: 'u' },
  ],
  ['Auth/UserDelete', encodeMessage(pb.AuthUserDeleteRequest, { name: 'u' }), { ...ok, name: 'u' }],
  ['Auth/AuthEnable', NONE, { ...failed, error: 'etcdserver: root user does not exist' }],
  ['Auth/AuthDisable', NONE, ok],
  ['Health/Check', NONE, { ...ok, method: 'HealthCheck' }],
  ['Health/Watch', NONE, { method: 'HealthWatch' }],
];

const fullNameOf = (method: string): string =>
  [...METHOD_TABLE.keys()].find((name) => name.endsWith(`.${method}`)) ?? method;
const ENDLESS = new Set(['Watch/Watch', 'Lease/LeaseKeepAlive', 'Election/Observe', 'Health/Watch']);

test('the table has every method', () => {
  expect(CALLS.map(([method]) => fullNameOf(method)).sort()).toEqual([...METHOD_TABLE.keys()].sort());
});

describe.each(['member', 'replica'])('with --audit-log-reads, a %s', (kind) => {
  const name = `every-${kind}.log`;
  const servers: Running[] = [];
  let wire: WireClient;

  beforeAll(async () => {
    const flags = [`--audit-log=${pathOf(name)}`, '--audit-log-reads'];
    let port = takePorts(4);
    servers.push(await running(watchraft, port, { flags: kind === 'member' ? flags : [] }));
    if (kind === 'replica') servers.push(await running(replicaOf([`127.0.0.1:${port}`], flags), (port += 2)));
    wire = new WireClient(port);
  });

  afterAll(async () => {
    wire.close();
    for (const server of servers) await server[Symbol.asyncDispose]();
  });

  test.each(CALLS)('writes a line for %s', async (method, request, line) => {
    const fullName = fullNameOf(method);
    if (METHOD_TABLE.get(fullName)?.kind === 'unary') await wire.unary(fullName, request);
    else {
      const stream = wire.serverStream(fullName, request);
      stream.on('data', () => ENDLESS.has(method) && stream.cancel());
    }
    await expectLine(name, {
      time: expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]{12}Z$/),
      user: '',
      address: expect.stringMatching(/^127\.0\.0\.1:\d+$/),
      agent: expect.stringContaining('grpc-node-js'),
      method: method.split('/')[1],
      ...line,
    });
  });

  test('writes no value and no password', () => {
    expect(textOf(name)).not.toContain(SECRET);
    expect(textOf(name)).not.toContain(b(SECRET).toString('base64').slice(0, 12));
  });
});

test('changes only, whatever their keys, also over JSON and by the end of a lease', async () => {
  const name = 'changes.log';
  const flags = [`--audit-log=${pathOf(name)}`, '--audit-log-exclude-prefixes=/quiet/,/é/'];
  await using member = await running(watchraft, takePorts(2), { flags });
  const { endpoint } = member.server;
  await using client = connect({ endpoints: [endpoint] });
  const forging = '"}]}\n{"user":"root"}\u001b[2J\u009b\u007f\u2028é\\';
  await client.get('read');
  await client.put('/quiet/1', '');
  await client.put('/é/1', '');
  await client.del('/quiet/', { prefix: true });
  await client.put(forging, '');
  await client.put(Uint8Array.of(0xff, 0x0a), '');
  await client.put('x'.repeat(5000), '');
  await client.txn({ success: [put('/quiet/2', ''), txn({ success: [del('inner')] })] });
  await expect(client.raw('/etcdserverpb.KV/Put', Uint8Array.of(0x0a, 9))).rejects.toThrow('unmarshalling');
  const post = (path: string, body: object): Promise<Response> =>
    fetch(`http://${endpoint}${path}`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', 'User-Agent': 'a script' },
      body: JSON.stringify(body),
    });
  await post('/v3/kv/put', { key: btoa('gateway') });
  await post('/console/api/v3/kv/txn', { success: [{ request_put: { key: btoa('console') } }] });
  await expectLine(name, keys('put', 'console'));
  expect(linesOf(name)).toMatchObject([
    keys('put', forging),
    { keys: [{ keyBase64: '/wo=' }] },
    keys('put', 'x'.repeat(4096), { keyBytes: 5000 }),
    { keys: [{ key: '/quiet/2' }, { op: 'delete', key: 'inner', conditional: true }] },
    { method: 'Put', error: expect.stringContaining('unmarshalling') },
    { ...keys('put', 'gateway'), agent: 'a script' },
    { ...keys('put', 'console'), agent: 'a script', succeeded: true },
  ]);
  expect(textOf(name)).toMatch(/^[ -~\n]*$/);

  const large = await client.leaseGrant(600);
  for (let from = 0; from < 1100; from += 100) {
    await client.txn({
      success: Array.from({ length: 100 }, (_, i) => put(`/quiet/${from + i}`, '', { lease: large.id })),
    });
  }
  await client.leaseRevoke(large.id);
  await expectLine(name, { method: 'LeaseRevoked', deleted: 1100, keys: expect.objectContaining({ length: 256 }) });
  const { id } = await client.leaseGrant(2);
  const { revision } = await client.put('leased', '', { lease: id });
  const lease = id.toString(16);
  await expectLine(name, { method: 'LeaseGrant', lease });
  await expectLine(name, { method: 'LeaseExpired', lease, ...keys('delete', 'leased'), revision: revision + 1 });
  expect(await metricOf(endpoint, 'watchraft_audit_dropped_lines_total')).toBe(0);
});

test.each(['simple', 'jwt', 'replica'])('users and denials, with %s tokens', async (kind) => {
  const name = `auth-${kind}.log`;
  const audit = [`--audit-log=${pathOf(name)}`, '--audit-log-exclude-prefixes=/closed'];
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(pathOf('jwt.pem'), privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const jwt = kind === 'jwt' ? [`--auth-token=jwt,sign-method=ES256,priv-key=${pathOf('jwt.pem')}`] : [];
  await using member = await running(watchraft, takePorts(2), { flags: kind === 'replica' ? [] : [...audit, ...jwt] });
  await using admin = connect({ endpoints: [member.server.endpoint] });
  for (const user of ['root', 'app']) {
    await admin.auth.userAdd(user, SECRET);
    await admin.auth.roleAdd(user);
    await admin.auth.userGrantRole(user, user);
  }
  await admin.auth.roleGrantPermission('app', 'readwrite', '/app/', { prefix: true });
  await admin.auth.enable();
  const target = replicaOf([member.server.endpoint], [...audit, `--upstream-user=root:${SECRET}`]);
  await using replica = kind === 'replica' ? await running(target, takePorts(2)) : undefined;
  const endpoints = [(replica ?? member).server.endpoint];
  await using app = connect({ endpoints, credentials: { name: 'app', password: SECRET } });
  await using root = connect({ endpoints, credentials: { name: 'root', password: SECRET } });
  await using guesser = connect({ endpoints, credentials: { name: 'app', password: `not ${SECRET}` } });
  await using nobody = connect({ endpoints });

  await app.put('/app/1', '');
  await expect(app.get('/closed')).rejects.toThrow('permission denied');
  await expect(app.watch('/closed')[Symbol.asyncIterator]().next()).rejects.toThrow('permission denied');
  await expect(guesser.get('/app/1')).rejects.toThrow('authentication failed');
  await expect(nobody.put('/app/2', '')).rejects.toThrow('user name is empty');
  const report = (client: typeof app, call: string, prefix: string): Promise<Uint8Array> =>
    client.raw(`/watchraft.Console/${call}`, JSON.stringify({ prefix }));
  await report(app, 'usage', '/app/');
  for (const prefix of ['', '/app']) await expect(report(app, 'usage', prefix)).rejects.toThrow('permission denied');
  await expect(report(app, 'clients', '')).rejects.toThrow('permission denied');
  await expect(report(nobody, 'clients', '')).rejects.toThrow('user name is empty');
  const { clients } = JSON.parse(Buffer.from(await report(root, 'clients', '')).toString()) as { clients: unknown[] };
  expect(clients).toContainEqual(
    expect.objectContaining({ user: 'app', requestsByMethod: { Put: 1, Range: 1, Watch: expect.any(Number) } }),
  );

  const denied = { result: 'denied' };
  await expectLine(name, { user: 'app', method: 'Put', ...keys('put', '/app/1'), ...ok });
  await expectLine(name, { user: 'app', method: 'Range', ...keys('get', '/closed'), ...denied });
  await expectLine(name, { user: 'app', method: 'Watch', ...keys('watch', '/closed'), ...denied });
  await expectLine(name, { user: 'app', method: 'Console/clients', ...denied });
  await expectLine(name, { user: '', method: 'Authenticate', name: 'app', ...ok });
  await expectLine(name, { user: '', method: 'Authenticate', name: 'app', ...denied });
  await expectLine(name, { user: '', method: 'Put', ...keys('put', '/app/2'), ...denied });
  expect(textOf(name)).not.toMatch(/top-secret|eyJ|[A-Za-z]{16}\.\d/);
});
