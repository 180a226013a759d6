/** Compares what tools around a cluster use with the etcd of the PATH: /debug/vars, metrics, snapshots, RangeStream. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ServerProcess } from '../../cluster/process/index.ts';
import { STORAGE_VERSION, Status } from '../../src/base/index.ts';
import { connect } from '../../src/client/index.ts';
import { etcdserverpb as pb } from '../../src/gen/etcd.js';
import { takePorts } from '../support/ports.ts';
import { etcd, etcdMinor, hasEtcd, type Running, running, watchraft } from '../support/servers.ts';
import { WireClient } from '../support/wire-client.ts';

const ETCD_PORT = takePorts();
const OUR_PORT = takePorts();

const text = async ({ endpoint }: ServerProcess, path: string, init?: RequestInit): Promise<string> =>
  (await fetch(`http://${endpoint}${path}`, init)).text();

describe.skipIf(!hasEtcd())('beside etcd', () => {
  let servers: readonly [theirs: Running, ours: Running];
  beforeAll(async () => {
    servers = await Promise.all([running(etcd, ETCD_PORT), running(watchraft, OUR_PORT)]);
  });
  afterAll(async () => {
    for (const server of servers) await server[Symbol.asyncDispose]();
  });

  /** Expects the response from watchraft, and from etcd if it is version 3.`since` or later. */
  async function expectFrom(since: number, send: (server: ServerProcess) => Promise<unknown>, response: unknown) {
    const [theirs, ours] = servers;
    expect(await send(ours.server)).toEqual(response);
    // etcd knows the version of its storage only a moment after its start.
    if (etcdMinor() >= since) await expect.poll(() => send(theirs.server)).toEqual(response);
  }

  test('/debug/vars has the same parts', async () => {
    const parts = async (server: ServerProcess): Promise<unknown> => {
      const vars = JSON.parse(await text(server, '/debug/vars')) as Record<string, object>;
      const { id, lead, raftState } = vars['raft.status'] as Record<string, unknown>;
      return { parts: Object.keys(vars).toSorted(), raftState, leads: id === lead };
    };
    await expectFrom(4, parts, {
      parts: ['cmdline', 'file_descriptor_limit', 'memstats', 'raft.status'],
      raftState: 'StateLeader',
      leads: true,
    });
  });

  test('a member counts itself among the known peers', async () => {
    const known = async (server: ServerProcess): Promise<unknown> =>
      (await text(server, '/metrics')).match(/^etcd_network_known_peers\{Local="(.*)",Remote="\1"\} 1$/gm)?.length;
    await expectFrom(6, known, 1);
  });

  test('a snapshot names the version of its format', async () => {
    const version = async (server: ServerProcess): Promise<unknown> => {
      const lines = (await text(server, '/v3/maintenance/snapshot', { method: 'POST', body: '{}' })).split('\n');
      return (JSON.parse(lines[0] ?? '') as { result: { version: string } }).result.version;
    };
    await expectFrom(6, version, STORAGE_VERSION);
  });

  test('a range in chunks may name what to sort by, but no order', async () => {
    for (const { server } of servers) {
      await using client = connect({ endpoints: [server.endpoint] });
      for (const key of ['c', 'a', 'b', 'd', 'a']) await client.put(key, `value ${key}`);
    }
    const keys = (sort: object) => async (server: ServerProcess) => {
      const client = new WireClient(Number(new URL(`http://${server.endpoint}`).port));
      const request = pb.RangeRequest.encode({ key: Buffer.from('a'), range_end: Buffer.from('\0'), ...sort }).finish();
      const stream = client.serverStream('/etcdserverpb.KV/RangeStream', request);
      const found: string[] = [];
      try {
        for await (const message of stream) {
          const { range_response: response } = pb.RangeStreamResponse.decode(message as Buffer);
          found.push(...(response?.kvs ?? []).map((kv) => Buffer.from(kv.key ?? '').toString()));
        }
      } catch (error) {
        return (error as Error).message;
      } finally {
        client.close();
      }
      return found;
    };
    const { KEY, VERSION, CREATE, MOD, VALUE } = pb.RangeRequest.SortTarget;
    const byKey = ['a', 'b', 'c', 'd'];
    const unsupported = `${Status.unimplemented} UNIMPLEMENTED: RangeStream does not support custom sort orders`;
    const [none, ascending, descending] = [0, 1, 2];
    for (const [target, order, response] of [
      [KEY, none, byKey],
      [KEY, ascending, byKey],
      [KEY, descending, unsupported],
      [VERSION, none, ['b', 'c', 'd', 'a']],
      [CREATE, none, ['c', 'a', 'b', 'd']],
      [MOD, none, ['c', 'b', 'd', 'a']],
      [VALUE, none, byKey],
      [VALUE, ascending, unsupported],
    ] as const) {
      await expectFrom(7, keys({ sort_target: target, sort_order: order }), response);
    }
  });
});
