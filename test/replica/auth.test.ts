/**
 * With auth enabled at the upstream, a replica shows each caller only what the upstream allows. The tests run
 * concurrently, because they mostly wait for the replica's next check of permissions.
 */

import { generateKeyPairSync } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'vitest';
import { makeClusterTls } from '../../cluster/certificates/index.ts';
import { type Client, ClientError, connect, WatchCanceledError } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { running } from '../support/servers.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { metricOf, replicaOf, UPSTREAM, UPSTREAMS } from './replicas.ts';

const ROOT = { name: 'root', password: 'the-password-of-root' };
const ALICE = { name: 'alice', password: 'the-password-of-alice' };
const COPIER = { name: 'copier', password: 'the-password-of-copier' };
const ROLE_READS = 'grpc_server_handled_total{grpc_code="OK",grpc_method="RoleGet"[^}]*}';

/** Adds root, alice, who may read and write /app/, and copier, who may read everything. */
async function addUsers({ auth }: Client): Promise<void> {
  for (const { name, password } of [ROOT, ALICE, COPIER]) await auth.userAdd(name, password);
  await auth.userGrantRole('root', 'root');
  await auth.roleAdd('app');
  await auth.roleGrantPermission('app', 'readwrite', '/app/', { prefix: true });
  await auth.userGrantRole('alice', 'app');
  await auth.roleAdd('reader');
  await auth.roleGrantPermission('reader', 'read', '', { prefix: true });
  await auth.userGrantRole('copier', 'reader');
}

async function jwtFlags(directory: string, ttl: string): Promise<string[]> {
  const key = join(directory, 'jwt.key');
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  await writeFile(key, privateKey.export({ type: 'sec1', format: 'pem' }));
  return [`--auth-token=jwt,priv-key=${key},sign-method=ES256,ttl=${ttl}`];
}

const rejectionOf = async (call: Promise<unknown>): Promise<string | undefined> =>
  await call.then(
    () => undefined,
    (error: unknown) => (error instanceof ClientError ? error.code : String(error)),
  );

test.concurrent('callers have their permissions of the upstream, also after these change', async ({ expect }) => {
  await using upstream = await running(UPSTREAM, takePorts(2));
  const endpoints = [upstream.server.endpoint];
  await using anybody = connect({ endpoints });
  await anybody.put('/app/a', '1');
  await anybody.put('/other', '1');
  await addUsers(anybody);
  await anybody.auth.enable();

  // Without a user a replica cannot copy anything.
  await expect(running(replicaOf(endpoints), takePorts(2))).rejects.toThrow('--upstream-user');
  const user = `--upstream-user=${COPIER.name}:${COPIER.password}`;
  await using replica = await running(replicaOf(endpoints, [user]), takePorts(2));
  const through = [replica.server.endpoint];

  await using nobody = connect({ endpoints: through });
  expect(await rejectionOf(nobody.get('/other', { serializable: true }))).toBe('userEmpty');
  expect(await rejectionOf(nobody.put('/other', ''))).toBe('userEmpty');
  // Before 3.6, etcd serves Status without a token.
  expect(await rejectionOf(nobody.status())).toBe(await rejectionOf(anybody.status()));

  await using alice = connect({ endpoints: through, credentials: ALICE });
  expect((await alice.get('/app/a', { serializable: true })).kvs).toHaveLength(1);
  expect(await rejectionOf(alice.get('/other', { serializable: true }))).toBe('permissionDenied');
  expect(await rejectionOf(alice.get('', { prefix: true }))).toBe('permissionDenied');
  expect(await rejectionOf(alice.txn({ compare: [{ key: '/other', target: 'version', result: '>', to: 0 }] }))).toBe(
    'permissionDenied',
  );
  expect(await rejectionOf(alice.hashKv())).toBe('permissionDenied');

  const forbidden = alice.watch('/other')[Symbol.asyncIterator]().next();
  await expect(forbidden).rejects.toThrow(/permission denied/);
  const watch = alice.watch('/app/', { prefix: true });
  const events = watch[Symbol.asyncIterator]();
  const first = events.next();
  await watch.created;
  await alice.put('/app/b', '2');
  expect((await first).value?.kv.value.toString()).toBe('2');
  const shown = await (await fetch(`http://${replica.server.endpoint}/debug/watchers`)).text();
  expect(JSON.parse(shown)).toHaveLength(1);
  expect(shown).not.toContain('/app/');

  await using root = connect({ endpoints: through, credentials: ROOT });
  expect((await root.hashKv()).hash).toBeGreaterThan(0);
  const next = events.next();
  await root.auth.userRevokeRole('alice', 'app');
  await expect(next).rejects.toThrow(WatchCanceledError);
  expect(await rejectionOf(alice.get('/app/a', { serializable: true }))).toBe('permissionDenied');
});

test.concurrent.for(UPSTREAMS)(
  'at $name, a watch outlives a change of auth, but not its permission',
  (target, { expect }) =>
    withTemporaryDirectory(async (directory) => {
      await using upstream = await running(target, takePorts(2), { flags: await jwtFlags(directory, '5m') });
      const endpoints = [upstream.server.endpoint];
      await using anybody = connect({ endpoints });
      await addUsers(anybody);
      await anybody.auth.enable();
      await using root = connect({ endpoints, credentials: ROOT });
      const user = `--upstream-user=${COPIER.name}:${COPIER.password}`;
      await using replica = await running(replicaOf(endpoints, [user]), takePorts(2));
      await using alice = connect({ endpoints: [replica.server.endpoint], credentials: ALICE });
      const stream = alice.watchStream();
      const watch = stream.watch('/app/', { prefix: true });
      const events = watch[Symbol.asyncIterator]();
      await watch.created;

      // Any change of auth makes the upstream reject all earlier JWTs. The replica then reads alice's roles.
      await root.auth.userAdd('bob', 'the-password-of-bob');
      await expect
        .poll(async () => stream.reconnections + (await metricOf(upstream.server.endpoint, ROLE_READS)))
        .toBe(1);
      await root.put('/app/a', '1');
      expect((await events.next()).value?.kv.value.toString()).toBe('1');
      expect(stream.reconnections).toBe(0);

      await root.auth.roleRevokePermission('app', '/app/', { prefix: true });
      await expect(events.next()).rejects.toThrow(/permission denied/);
    }),
);

test.concurrent.for([ROOT, COPIER])(
  'a watch with an expired JWT misses nothing at a change of auth (replica user: $name)',
  (user, { expect }) =>
    withTemporaryDirectory(async (directory) => {
      const flags = [...(await jwtFlags(directory, '4s')), '--bcrypt-cost=4'];
      await using upstream = await running(UPSTREAM, takePorts(2), { flags });
      const endpoints = [upstream.server.endpoint];
      await using anybody = connect({ endpoints });
      await addUsers(anybody);
      await anybody.auth.enable();
      await using root = connect({ endpoints, credentials: ROOT });
      const asUser = `--upstream-user=${user.name}:${user.password}`;
      await using replica = await running(replicaOf(endpoints, [asUser]), takePorts(2));
      expect(replica.server.output.includes('had the role root')).toBe(user !== ROOT);
      await using alice = connect({ endpoints: [replica.server.endpoint], credentials: ALICE });
      const stream = alice.watchStream();
      const watch = stream.watch('/app/', { prefix: true });
      const events = watch[Symbol.asyncIterator]();
      await watch.created;

      // A token that is issued now expires no earlier than alice's.
      const post = (path: string, body: object, authorization = ''): Promise<Response> =>
        fetch(`http://${endpoints[0]}/v3/${path}`, {
          method: 'POST',
          body: JSON.stringify(body),
          headers: authorization ? { authorization } : {},
        });
      const { token } = (await (await post('auth/authenticate', ROOT)).json()) as { token: string };
      await expect
        .poll(async () => (await post('kv/range', { key: 'YQ==' }, token)).text())
        .toContain('invalid auth token');

      // As root the replica reads alice's roles. Otherwise it ends her stream, and her client resumes the watch.
      const reconnections = stream.reconnections;
      await root.auth.userAdd('bob', 'the-password-of-bob');
      await root.put('/app/a', '1');
      await expect
        .poll(async () => stream.reconnections - reconnections + (await metricOf(upstream.server.endpoint, ROLE_READS)))
        .toBeGreaterThan(0);
      await root.put('/app/a', '2');
      for (const value of ['1', '2']) expect((await events.next()).value?.kv.value.toString()).toBe(value);
      expect(stream.reconnections > reconnections).toBe(user !== ROOT);

      await root.auth.userRevokeRole('alice', 'app');
      await expect(events.next()).rejects.toThrow(/permission denied/);
    }),
);

test.concurrent.for(UPSTREAMS)(
  "a replica's certificate for $name gives its callers no permissions",
  (target, { expect }) =>
    withTemporaryDirectory(async (directory) => {
      // The client certificate is root's.
      const { flags, client: tls } = await makeClusterTls(directory, ['127.0.0.1']);
      const forClients = flags.filter((flag) => !flag.startsWith('--peer-'));
      await using upstream = await running(target, takePorts(2), { flags: forClients, tls });
      const { endpoint } = upstream.server;
      await using root = connect({ endpoints: [endpoint], tls });
      await root.put('/app/a', '1');
      await addUsers(root);
      await root.auth.enable();

      const shown = ['trusted-ca-file=ca.pem', 'cert-file=client.pem', 'key-file=client.key'].map((flag) => {
        const [name = '', file = ''] = flag.split('=');
        return `--upstream-${name}=${join(directory, file)}`;
      });
      await using replica = await running(replicaOf([`https://${endpoint}`], shown), takePorts(2));
      const through = [replica.server.endpoint];
      await using nobody = connect({ endpoints: through });
      expect(await rejectionOf(nobody.get('/app/a'))).toBe('userEmpty');
      expect(await rejectionOf(nobody.put('/app/a', '2'))).toBe('userEmpty');
      expect(await rejectionOf(nobody.auth.users())).toBe('userEmpty');
      await using alice = connect({ endpoints: through, credentials: ALICE });
      await alice.put('/app/a', '2');
      expect((await alice.get('/app/a')).kvs[0]?.value.toString()).toBe('2');
      expect(await rejectionOf(alice.get('/other'))).toBe('permissionDenied');
    }),
);
