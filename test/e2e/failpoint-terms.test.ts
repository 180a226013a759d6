/** Failpoints on one real member, beside crashes: they delay one path while others continue, and let a step fail. */

import { join, resolve } from 'node:path';
import { expect, test, vi } from 'vitest';
import { FailpointClient } from '../../cluster/local/failpoint-client.ts';
import { ServerProcess } from '../../cluster/process/index.ts';
import { type Client, connect, textOf } from '../../src/client/index.ts';
import { takePorts } from '../support/ports.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';

const ENTRY = resolve(import.meta.dirname, '../../dist/cli/main.js');
const CLIENT_PORT = takePorts();
const PEER_URL = `http://127.0.0.1:${CLIENT_PORT + 1}`;
const ADDRESS = `127.0.0.1:${CLIENT_PORT + 2}`;

interface Subject {
  readonly server: ServerProcess;
  readonly client: Client;
  readonly failpoints: FailpointClient;
  readonly again: () => Promise<ServerProcess>;
}

function withMember(use: (subject: Subject) => Promise<void>): Promise<void> {
  return withTemporaryDirectory(async (directory) => {
    const start = (): Promise<ServerProcess> =>
      ServerProcess.start({
        command: [
          process.execPath,
          ENTRY,
          `--listen-peer-urls=${PEER_URL}`,
          `--initial-advertise-peer-urls=${PEER_URL}`,
          `--initial-cluster=default=${PEER_URL}`,
        ],
        dataDir: join(directory, 'data'),
        clientPort: CLIENT_PORT,
        env: { GOFAIL_HTTP: ADDRESS },
      });
    let server = await start();
    const client = connect({ endpoints: [server.endpoint] });
    const again = async (): Promise<ServerProcess> => {
      server = await start();
      return server;
    };
    try {
      await use({ server, client, failpoints: new FailpointClient(ADDRESS), again });
    } finally {
      client.close();
      await server.kill('SIGKILL');
    }
  });
}

async function metric(server: ServerProcess, name: string): Promise<number> {
  const text = await (await fetch(`http://${server.endpoint}/metrics`)).text();
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]);
}

test.each(['walBeforeSync', 'beforeApplyOneEntryNormal'])('a write that %s holds up holds up no read', (name) =>
  withMember(async ({ client, failpoints }) => {
    await client.put('k', 'before');
    await failpoints.arm(name, '1*sleep("1h")');
    const written = vi.fn();
    client.put('k', 'after').then(written, () => undefined);
    await expect.poll(() => failpoints.count(name)).toBe(1);
    const { kvs } = await client.get('k', { serializable: true });
    expect(kvs.map(({ value }) => textOf(value))).toEqual(['before']);
    expect(written).not.toHaveBeenCalled();
  }),
);

test('a sync that fails stops the member; what was acknowledged is there when it starts again', () =>
  withMember(async ({ server, client, failpoints, again }) => {
    await client.put('k', 'acknowledged');
    await failpoints.arm('walBeforeSync', 'return("the disk is gone")');
    await expect(client.put('k', 'lost', { deadlineMs: 10_000 })).rejects.toThrow();
    expect(await server.kill('SIGCONT')).toEqual({ code: 1, signal: null });
    expect(server.output).toContain('failpoint walBeforeSync: the disk is gone');
    await again();
    const { kvs } = await client.get('k');
    // It was written, and only its sync failed: it may have been kept as well.
    expect(['acknowledged', 'lost']).toContain(Buffer.from(kvs[0]?.value ?? []).toString());
  }));

test('delayed watchers count as slow, and lose nothing', () =>
  withMember(async ({ server, client, failpoints }) => {
    const watch = client.watch('k', { prefix: true });
    await watch.created;
    await failpoints.arm('beforeSendWatchResponse', 'sleep(1000)');
    const puts: { key: string; revision: number }[] = [];
    // As many as it takes: events that come close together wait as one response.
    while ((await metric(server, 'etcd_debugging_mvcc_slow_watcher_total')) === 0) {
      const keys = Array.from({ length: 300 }, (_, i) => `k${puts.length + i}`);
      puts.push(...(await Promise.all(keys.map(async (key) => ({ key, ...(await client.put(key, '')) })))));
    }
    expect(await metric(server, 'etcd_debugging_mvcc_pending_events_total')).toBeGreaterThan(0);
    await failpoints.disarm('beforeSendWatchResponse');
    const received: string[] = [];
    for await (const event of watch) {
      received.push(Buffer.from(event.kv.key).toString());
      if (received.length === puts.length) break;
    }
    const inOrder = puts.toSorted((a, b) => a.revision - b.revision);
    expect(received).toEqual(inOrder.map(({ key }) => key));
    await expect.poll(() => metric(server, 'etcd_debugging_mvcc_slow_watcher_total')).toBe(0);
    await expect.poll(() => metric(server, 'etcd_debugging_mvcc_pending_events_total')).toBe(0);
  }));
