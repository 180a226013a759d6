/** Starts replicas as processes, and reads histories to compare them with their upstream's. */

import { join, resolve } from 'node:path';
import { ServerProcess } from '../../cluster/process/index.ts';
import type { Client, KeyValue, WatchEvent } from '../../src/client/index.ts';
import { etcd, installed, type Target, watchraft } from '../support/servers.ts';

/** The upstream's port, counted from the replica's. */
const UPSTREAM_PORT_OFFSET = 10;
const ENTRY = resolve(import.meta.dirname, '../../dist/cli/main.js');

/** Set by `npm run test:replica`, which runs these tests against each release of etcd. */
const isEtcdRun = process.env['WATCHRAFT_TEST_UPSTREAM'] === 'etcd';
/** The upstream of tests that run once, and those of tests that run against both servers. */
export const UPSTREAM: Target = isEtcdRun ? etcd : watchraft;
export const UPSTREAMS: readonly Target[] = isEtcdRun ? [etcd] : installed();

/** The status and the text of /readyz, without the check that waits for the upstream. */
export async function readinessOf(endpoint: string): Promise<string> {
  const response = await fetch(`http://${endpoint}/readyz?exclude=linearizable_read&verbose`);
  return `${response.status} ${await response.text()}`;
}

export async function metricOf(endpoint: string, name: string): Promise<number> {
  const text = await (await fetch(`http://${endpoint}/metrics`)).text();
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(text)?.[1]);
}

/** A replica of these endpoints, started like any other server. */
export function replicaOf(upstream: readonly string[], flags: readonly string[] = []): Target {
  return {
    name: 'replica',
    start: (clientPort, dataDir, options = {}) =>
      ServerProcess.start({
        command: [
          process.execPath,
          ENTRY,
          'replica',
          '--upstream',
          upstream.join(),
          ...flags,
          ...(options.flags ?? []),
        ],
        dataDir,
        clientPort,
        tls: options.tls,
      }),
  };
}

/** A replica with an upstream of its own. Both end together. */
export function replicaBefore(upstream: Target): Target {
  return {
    name: `a replica of ${upstream.name}`,
    start: async (clientPort, dataDir, options) => {
      const behind = await upstream.start(clientPort + UPSTREAM_PORT_OFFSET, join(dataDir, 'upstream'));
      try {
        const replica = await replicaOf([behind.endpoint]).start(clientPort, join(dataDir, 'replica'), options);
        void replica.exited.then(() => behind.kill('SIGKILL'));
        return replica;
      } catch (error) {
        await behind.kill('SIGKILL');
        throw error;
      }
    },
  };
}

/** Resolves to the events that a watcher of all keys receives from revision `from` to revision `to`. */
export async function historyOf(client: Client, from: number, to: number): Promise<string[]> {
  const received: string[] = [];
  const stream = client.watchStream();
  const watch = stream.watch('', { prefix: true, startRevision: from, prevKv: true });
  for await (const { events } of watch.batches()) {
    received.push(...events.filter(({ kv }) => kv.modRevision <= to).map(eventText));
    if ((events.at(-1)?.kv.modRevision ?? 0) >= to) break;
  }
  stream.close();
  return received;
}

export function eventText({ type, kv, previous }: WatchEvent): string {
  return `${type} ${kvText(kv)}${previous === undefined ? '' : ` before: ${kvText(previous)}`}`;
}

function kvText({ key, value, createRevision, modRevision, version, lease }: KeyValue): string {
  const text = `${Buffer.from(key).toString('latin1')}=${Buffer.from(value).toString('latin1')}`;
  return `${modRevision} ${text} created ${createRevision} version ${version} lease ${lease}`;
}

/** Resolves to all keys at a revision. */
export async function stateOf(client: Client, revision: number): Promise<string[]> {
  const { kvs } = await client.get('', { prefix: true, revision, serializable: true });
  return kvs.map(kvText);
}
