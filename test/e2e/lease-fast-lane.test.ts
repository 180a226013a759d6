/**
 * Ten thousand leases on one stream, kept alive while puts take all that the node can give: none of them ends, and
 * every keepalive gets its TTL in response. The clients are processes of their own that cost little.
 */

import { afterEach, beforeEach, expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { runLoad } from '../bench/load-child.ts';
import type { PutResult } from '../bench/load-job.ts';
import { takePorts } from '../support/ports.ts';
import { type Running, running, watchraft } from '../support/servers.ts';

const PORT = takePorts();
const LEASES = 10_000;
/** So long that a slow machine can grant them all before the first ends. */
const TTL_SECONDS = 18;
const EVERY_MS = 2000;
/** For longer than a TTL. */
const ROUNDS = 10;
const PUTS_IN_FLIGHT = 500;

let node: Running;
beforeEach(async () => {
  node = await running(watchraft, PORT);
});
afterEach(() => node[Symbol.asyncDispose]());

async function expired(): Promise<string | undefined> {
  const metrics = await (await fetch(`http://127.0.0.1:${PORT}/metrics`)).text();
  return /^etcd_debugging_server_lease_expired_total (\d+)/m.exec(metrics)?.[1];
}

test('10,000 leases on one stream stay alive while puts saturate the node', async () => {
  await using client = connect({ endpoints: [node.server.endpoint] });
  const plan = { port: PORT, leases: LEASES, ttlSeconds: TTL_SECONDS, inFlight: 100 };
  let puts: Promise<PutResult> | undefined;
  let alive: number | undefined;
  let ended: string | undefined;
  const kept = await runLoad(
    { kind: 'keepAlive', plan, rounds: ROUNDS, everyMs: EVERY_MS },
    {
      open: async () => {
        puts = runLoad({ kind: 'put', port: PORT, putsInFlight: PUTS_IN_FLIGHT, measureMs: ROUNDS * EVERY_MS });
        puts.catch(() => {});
      },
      drained: async () => {
        alive = (await client.leaseList()).length;
        ended = await expired();
      },
    },
  );
  expect({ alive, ended, acknowledged: kept.acknowledged }).toEqual({
    alive: LEASES,
    ended: '0',
    acknowledged: LEASES * (ROUNDS + 1),
  });
  const put = await puts;
  expect(put?.putsPerSecond).toBeGreaterThan(0);
});
