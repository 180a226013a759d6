import { expect, test } from 'vitest';
import { RequestError } from '../../../src/base/index.ts';
import { httpRoutes } from '../../../src/rpc/index.ts';
import type { HttpResponse } from '../../../src/wire/index.ts';
import { FakeMember } from '../../support/fake-member.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { people } from '../../support/test-auth.ts';

interface Setup {
  readonly member: FakeMember;
  readonly clock: SimulatedClock;
  readonly observed: string[];
  get(url: string, method?: string): Promise<HttpResponse>;
}

function setup(watcher: object = { id: 1 }): Setup {
  const member = new FakeMember();
  const clock = new SimulatedClock();
  const observed: string[] = [];
  const routes = httpRoutes({
    member,
    clock,
    observer: {
      health: (isHealthy) => observed.push(`health ${isHealthy}`),
      check: (type, name, isHealthy) => observed.push(`${type} ${name} ${isHealthy}`),
    },
    metrics: async () => ({ contentType: 'text/x', text: 'up 1\n' }),
    watchers: () => [watcher],
    isAuthEnabled: () => member.auth.enabled,
  });
  return {
    member,
    clock,
    observed,
    async get(url, method = 'GET') {
      const [path = '', query = ''] = url.split('?');
      const handler = routes.get(path);
      if (handler === undefined) throw new Error(`no route to ${path}`);
      return handler({ method, path, query: new URLSearchParams(query) });
    },
  };
}

const NOSPACE = { memberId: 5n, type: 'nospace' } as const;
const CORRUPT = { memberId: 5n, type: 'corrupt' } as const;
const ill = (reason: string): object => ({ status: 503, body: `{"health":"false","reason":"${reason}"}\n` });
const WELL = { status: 200, body: '{"health":"true","reason":""}' };

test('/health of a member that is well', async () => {
  const it = setup();
  expect(await it.get('/health')).toMatchObject(WELL);
  expect(it.member.calls).toEqual(['readIndex', 'range']);
  expect(it.observed).toEqual(['health true']);
});

test('/health?serializable=true sends no request to other members', async () => {
  const it = setup();
  it.member.now = { ...it.member.now, leader: 0n };
  expect(await it.get('/health?serializable=true')).toMatchObject(WELL);
  expect(it.member.calls).toEqual(['range']);
});

test('/health without a leader', async () => {
  const it = setup();
  it.member.now = { ...it.member.now, leader: 0n };
  expect(await it.get('/health')).toMatchObject(ill('RAFT NO LEADER'));
  expect(it.observed).toEqual(['health false']);
});

test('/health with alarms, and without those that are excluded', async () => {
  const it = setup();
  it.member.now = { ...it.member.now, alarms: [NOSPACE, CORRUPT] };
  expect(await it.get('/health')).toMatchObject(ill('ALARM NOSPACE'));
  expect(await it.get('/health?exclude=NOSPACE')).toMatchObject(ill('ALARM CORRUPT'));
  expect(await it.get('/health?exclude=NOSPACE&exclude=CORRUPT')).toMatchObject(WELL);
  expect(await it.get('/health?exclude=')).toMatchObject(ill('ALARM NOSPACE'));
});

test('/health where reads fail', async () => {
  const it = setup();
  it.member.read = () => Promise.reject(new RequestError('timeout'));
  expect(await it.get('/health')).toMatchObject(ill('RANGE ERROR:etcdserver: request timed out'));
  expect(await it.get('/health?serializable=true')).toMatchObject(WELL);
});

test('a full disk is named, and does not make an orchestrator restart the member', async () => {
  const it = setup();
  it.member.now = { ...it.member.now, disks: [{ part: 'store', path: '/var/"d"', state: 'full' }] };
  const health = await it.get('/health');
  expect(health.status).toBe(503);
  expect(JSON.parse(health.body)).toEqual({ health: 'false', reason: 'DISK FULL: /var/"d" (store)' });
  expect(await it.get('/health?exclude=NOSPACE')).toMatchObject(WELL);
  expect(await it.get('/readyz')).toMatchObject({
    status: 503,
    body: expect.stringContaining('[-]disk_writable failed: the disk of the store is full: /var/"d"\n'),
  });
  expect(await it.get('/livez')).toMatchObject({ status: 200 });
});

test('a failed disk fails every probe', async () => {
  const it = setup();
  it.member.now = { ...it.member.now, disks: [{ part: 'store', path: '/data', state: 'failed' }] };
  expect(await it.get('/health?exclude=NOSPACE')).toMatchObject(ill('DISK FAILED: /data (store)'));
  expect(await it.get('/readyz/disk_writable')).toMatchObject({
    status: 503,
    body: expect.stringContaining('the disk of the store has failed: /data'),
  });
});

test.each([
  ['', 'writable', 2000],
  [' at once where a disk is the cause', 'full', 100],
] as const)('a read that does not end is given up%s', async (_, state, withinMs) => {
  const it = setup();
  it.member.read = () => new Promise(() => undefined);
  it.member.now = { ...it.member.now, disks: [{ part: 'write-ahead log', path: '/data', state }] };
  const responses = [it.get('/readyz/linearizable_read'), it.get('/health?exclude=NOSPACE')];
  await new Promise((resolve) => setImmediate(resolve));
  it.clock.advance(withinMs);
  const [ready, health] = await Promise.all(responses);
  expect(ready).toMatchObject({ status: 503, body: expect.stringContaining(`no answer within ${withinMs} ms`) });
  expect(health).toMatchObject(ill(`RANGE ERROR:no answer within ${withinMs} ms`));
});

test.each(['/health', '/livez', '/readyz', '/readyz/non_learner', '/version', '/debug/watchers'])(
  '%s is for reading only',
  async (path) => {
    expect(await setup().get(path, 'POST')).toMatchObject({
      status: 405,
      headers: { Allow: 'GET, HEAD' },
      body: 'Method Not Allowed\n',
    });
  },
);

test('/livez and /readyz of a member that is well', async () => {
  const it = setup();
  expect(await it.get('/livez')).toMatchObject({ status: 200, body: 'ok\n' });
  expect(await it.get('/readyz')).toMatchObject({ status: 200, body: 'ok\n' });
  expect(await it.get('/livez?verbose')).toMatchObject({ status: 200, body: '[+]serializable_read ok\nok\n' });
  expect((await it.get('/readyz?verbose=')).body.split('\n')).toEqual([
    '[+]data_corruption ok',
    '[+]serializable_read ok',
    '[+]linearizable_read ok',
    '[+]non_learner ok',
    '[+]disk_writable ok',
    'ok',
    '',
  ]);
});

test('/readyz names the failed check, and /livez is not affected', async () => {
  const it = setup();
  it.member.read = () => Promise.reject(new RequestError('noLeader'));
  it.member.now = { ...it.member.now, isLearner: true, alarms: [NOSPACE, CORRUPT] };
  const { status, body } = await it.get('/readyz');
  expect(status).toBe(503);
  expect(body.trimEnd().split('\n')).toEqual([
    '[-]data_corruption failed: alarm activated: CORRUPT',
    '[+]serializable_read ok',
    '[-]linearizable_read failed: etcdserver: no leader',
    '[-]non_learner failed: the member is a learner',
    '[+]disk_writable ok',
  ]);
  expect(it.observed).toEqual(
    [
      'readyz data_corruption false',
      'readyz serializable_read true',
      'readyz linearizable_read false',
      'readyz non_learner false',
      'readyz disk_writable true',
    ].sort((a, b) => it.observed.indexOf(a) - it.observed.indexOf(b)),
  );
  expect(await it.get('/livez')).toMatchObject({ status: 200 });
});

test('checks can be excluded, and requested one by one', async () => {
  const it = setup();
  it.member.read = () => Promise.reject(new RequestError('noLeader'));
  expect(await it.get('/readyz?exclude=linearizable_read')).toMatchObject({ status: 200 });
  expect(await it.get('/readyz?exclude=nonsense')).toMatchObject({ status: 503 });
  expect(await it.get('/readyz/linearizable_read')).toMatchObject({ status: 503 });
  expect(await it.get('/readyz/serializable_read?verbose')).toMatchObject({ body: '[+]serializable_read ok\nok\n' });
  expect(await it.get('/livez/serializable_read')).toMatchObject({ status: 200 });
});

test("/livez fails if not even this member's store can be read", async () => {
  const it = setup();
  it.member.ranges = () => {
    throw new RequestError('stopped');
  };
  expect(await it.get('/livez')).toMatchObject({
    status: 503,
    body: '[-]serializable_read failed: etcdserver: server stopped\n\n',
  });
});

test('/version, /metrics and /debug/watchers', async () => {
  const it = setup();
  expect(await it.get('/version')).toEqual({
    status: 200,
    headers: { 'Content-Type': 'application/json' },
    body: '{"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"}',
  });
  expect(await it.get('/metrics', 'POST')).toEqual({
    status: 200,
    headers: { 'Content-Type': 'text/x' },
    body: 'up 1\n',
  });
  expect((await it.get('/debug/watchers')).body).toBe('[{"id":1}]');
});

test('with auth on, /debug/watchers names neither keys nor users', async () => {
  const it = setup({ range: { key: '/secret' }, user: 'ann', behindMs: 5 });
  expect((await it.get('/debug/watchers')).body).toContain('/secret');
  people(it.member, {});
  expect((await it.get('/debug/watchers')).body).toBe('[{"behindMs":5}]');
});
