/**
 * The leader's disk runs full: the others take the writes, its probes name the disk, and it continues when there is
 * space.
 */

import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { present } from '../../src/base/index.ts';
import { connect } from '../../src/client/index.ts';
import { SmallFileSystem } from '../support/small-file-system.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { startCluster, type TestCluster } from '../support/test-cluster.ts';
import { hasMounts } from '../support/tools.ts';

/** The timeout of a probe. */
const RESPONSE_WITHIN_MS = 20_000;
/** The full member may lead until others notice that it writes nothing. */
const WRITE_WITHIN_MS = 60_000;
const MiB = 1024 * 1024;
const NAMES = ['n1', 'n2', 'n3'];
/** More than a member holds that cannot write: its log waits for space then. */
const PUTS = 24;

interface ProbeResponse {
  readonly status: number;
  readonly text: string;
}

async function getProbe(endpoint: string, path: string): Promise<ProbeResponse> {
  const response = await fetch(`http://${endpoint}${path}`, { signal: AbortSignal.timeout(RESPONSE_WITHIN_MS) });
  return { status: response.status, text: await response.text() };
}

test.skipIf(!hasMounts())(
  'a full disk of one member stops no writes, and its probes and metrics name the disk',
  async () => {
    await withTemporaryDirectory(async (directory) => {
      const disks = new Map<string, SmallFileSystem>();
      let cluster: TestCluster | undefined;
      try {
        for (const name of NAMES) {
          const files = await SmallFileSystem.mount(160 * MiB);
          disks.set(name, files);
          mkdirSync(join(files.path, 'data'));
          symlinkSync(join(files.path, 'data'), join(directory, name));
        }
        cluster = await startCluster({ directory, flags: ['--election-timeout=2000'] });
        const full = present((await cluster.untilReady()).leader, 'a leader');
        const files = present(disks.get(full), 'its disk');
        const endpoint = present(cluster.endpoints[NAMES.indexOf(full)], 'its endpoint');
        const others = cluster.endpoints.filter((one) => one !== endpoint);
        await files.leaveFree(0);

        await using client = connect({ endpoints: others, deadlineMs: WRITE_WITHIN_MS });
        for (let count = 0; count < PUTS; count++) {
          const noise = Uint8Array.from({ length: MiB }, () => Math.floor(256 * Math.random()));
          await client.put(`key-${count}`, noise);
        }
        const path = join(directory, full, 'member/wal');
        const expected = `DISK FULL: ${path} (write-ahead log)`;
        await expect
          .poll(() => getProbe(endpoint, '/health'))
          .toMatchObject({ status: 503, text: expect.stringContaining(expected) });
        expect(await getProbe(endpoint, '/readyz')).toMatchObject({
          status: 503,
          text: expect.stringContaining(`[-]disk_writable failed: the disk of the write-ahead log is full: ${path}\n`),
        });
        expect(await getProbe(endpoint, '/livez')).toMatchObject({ status: 200 });
        const { text } = await getProbe(endpoint, '/metrics');
        expect(text).toContain(`\nwatchraft_disk_full{part="write-ahead log",path="${path}"} 1\n`);
        for (const other of others) expect(await getProbe(other, '/readyz')).toMatchObject({ status: 200 });
        expect((await cluster.look()).leader).not.toBe(full);

        await files.free();
        await expect.poll(() => getProbe(endpoint, '/readyz')).toMatchObject({ status: 200 });
        await using returned = connect({ endpoints: [endpoint] });
        expect((await returned.get('key-', { prefix: true, countOnly: true })).count).toBe(PUTS);
      } finally {
        await cluster?.down();
        for (const files of disks.values()) await files.unmount();
      }
    });
  },
);
