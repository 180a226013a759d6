/** A replica needs only reads and a watch from its upstream, and is not ready without them. */

import { expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { GrpcProxy } from '../support/grpc-proxy.ts';
import { takePorts } from '../support/ports.ts';
import { running } from '../support/servers.ts';
import { readinessOf, replicaOf, UPSTREAM } from './replicas.ts';

test('a replica starts where Status needs root, and is ready only while its watch runs', async () => {
  await using upstream = await running(UPSTREAM, takePorts(2));
  const denying = (denied: string) => (call: { method: string }) =>
    call.method === denied ? 'permissionDenied' : 'pass';
  await using proxy = await GrpcProxy.start(upstream.server.endpoint, denying('Status'));
  await using replica = await running(replicaOf([proxy.endpoint]), takePorts(2));
  const { endpoint } = replica.server;
  await expect.poll(() => readinessOf(endpoint)).toMatch(/^200/);
  await using client = connect({ endpoints: [endpoint] });
  await client.put('k', 'v');
  expect((await client.status()).errors).toEqual([]);

  // The cluster is idle, so the copy stays current.
  proxy.set(denying('Watch'));
  await expect.poll(() => readinessOf(endpoint)).toMatch(/^503 [^]*no watch at the upstream/);
});
