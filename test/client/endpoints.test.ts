/** Endpoints as deployments have them: names that move, learners, load balancers, HTTP proxies, TLS to an address. */

import dns from 'node:dns';
import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { type RunningServer, startServer } from '../../src/embedded/index.ts';
import { asLearner, GrpcProxy, withoutLeader } from '../support/grpc-proxy.ts';
import { authority } from '../support/tls-world.ts';
import { FakeEndpoint, respond } from './fake-endpoint.ts';

let server: RunningServer;
let address: string;

beforeAll(async () => {
  server = await startServer();
  address = new URL(server.endpoints[0] ?? '').host;
});
afterAll(() => server.close());

test('a host name that gets another address is resolved again', async () => {
  let current = '127.0.0.2';
  const lookup = vi.spyOn(dns.promises, 'lookup');
  lookup.mockImplementation((async () => [{ address: current, family: 4 }]) as never);
  onTestFinished(() => lookup.mockRestore());
  const before = await FakeEndpoint.start(respond, current);
  const { port } = before;
  await using client = connect({ endpoints: [`db.localhost:${port}`] });
  await client.put('a', '1');
  await before[Symbol.asyncDispose]();
  current = '127.0.0.3';
  await using after = await FakeEndpoint.start(respond, current, port);
  // By itself, grpc-js resolves a name again after 30 s.
  await client.get('a', { deadlineMs: 20_000 });
  expect(after.called).toContain('Range');
});

test('watches and keepalives pass over a learner, and fail if there are only learners', async () => {
  await using learner = await GrpcProxy.start(address, asLearner);
  await using direct = connect(server);
  const { id } = await direct.leaseGrant(600);
  await using watcher = connect({ endpoints: [learner.endpoint, address] });
  await using keeper = connect({ endpoints: [learner.endpoint, address] });
  await expect(watcher.watch('a').created).resolves.toBeGreaterThan(0);
  await expect(keeper.keepAlive(id).begun).resolves.toBe(600);
  await using stuck = connect({ endpoints: [learner.endpoint] });
  await expect(stuck.watch('a').created).rejects.toMatchObject({ code: 'notSupportedForLearner' });
});

test('behind a load balancer the client reconnects when its member loses the leader', async () => {
  await using balancer = await GrpcProxy.start(address);
  await using client = connect({ endpoints: [balancer.endpoint] });
  await client.put('a', '1');
  balancer.set((call) => {
    if (call.connection > 1) return 'pass';
    return call.method === 'Range' ? 'timeout' : withoutLeader(call);
  });
  expect((await client.get('a', { deadlineMs: 20_000 })).count).toBe(1);
});

test('http_proxy is used for other hosts, and not for this one', async () => {
  const requests: string[] = [];
  const proxy = createServer((socket) =>
    socket.once('data', (data) => {
      requests.push(data.toString().split(' ', 2).join(' '));
      socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n');
    }),
  );
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  for (const name of ['grpc_proxy', 'https_proxy', 'no_grpc_proxy', 'no_proxy']) vi.stubEnv(name, '');
  vi.stubEnv('http_proxy', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    proxy.close();
  });
  for (const endpoint of [address, address.replace('127.0.0.1', 'localhost'), `dns:///${address}`, `ipv4:${address}`]) {
    await using client = connect({ endpoints: [endpoint] });
    await client.put('a', '1');
  }
  expect(requests).toEqual([]);
  await using remote = connect({ endpoints: ['db.invalid:2379'] });
  await expect(remote.raw('/etcdserverpb.KV/Range', '')).rejects.toMatchObject({ code: 'connectionFailed' });
  expect(requests[0]).toBe('CONNECT db.invalid:2379');
});

test('TLS to an IP address sends no server name, and checks the address', async () => {
  const ca = await authority();
  const names: unknown[] = [];
  const secure = createSecureServer(await ca.issue({ commonName: 'member', hosts: ['127.0.0.1', 'db.test'] }));
  secure.on('secureConnection', (socket: TLSSocket) => names.push(socket.servername));
  secure.on('stream', (stream) => respond(stream, 'Range'));
  await once(secure.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void secure.close());
  const endpoints = [`127.0.0.1:${(secure.address() as AddressInfo).port}`];
  const call = async (serverName?: string): Promise<void> => {
    await using client = connect({ endpoints, tls: { ca: ca.cert, serverName } });
    await client.raw('/etcdserverpb.KV/Range', '');
  };
  await call();
  await call('db.test');
  expect(names).toEqual([false, 'db.test']);
  await expect(call('127.0.0.2')).rejects.toThrow("IP: 127.0.0.2 is not in the cert's list");
});
