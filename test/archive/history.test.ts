/**
 * The archive's central property: whatever happens to the cluster and the archiver, every point that the archive
 * offers restores exactly what the cluster had then. A failure prints its seed (WATCHRAFT_FRESH_SEED).
 */

import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { below, type Prng, pick, SeededPrng } from '../../src/base/index.ts';
import { type Client, connect, del, put } from '../../src/client/index.ts';
import { FRESH_SEED } from '../support/fresh-seed.ts';
import { takePorts } from '../support/ports.ts';
import { runProgram } from '../support/run-program.ts';
import { etcd, etcdMinor, installed, running, type Target } from '../support/servers.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { archiving, command, restoredState, type StoreState, stateOfCluster, statusOf } from './archiving.ts';

const STEPS = Number(process.env['WATCHRAFT_ARCHIVE_STEPS'] ?? 250);
const POINTS = STEPS / 5;
const KEYS = ['a', 'a/1', 'a/2', 'b/1', 'b/2', 'b/3', 'c\0', 'é', `long/${'k'.repeat(400)}`];

/** One random write. Each lease gets a TTL of its own, so that a wrong one shows. */
async function write(client: Client, prng: Prng, leases: bigint[], beforeRevoke: () => Promise<void>): Promise<void> {
  const value = (): Uint8Array => Uint8Array.from({ length: pick(prng, [0, 3, 40, 5000]) }, () => below(prng, 256));
  const lease = (): bigint => (below(prng, 3) === 0 ? pick(prng, [0n, ...leases]) : 0n);
  const kind = below(prng, 20);
  if (kind < 9) await client.put(pick(prng, KEYS), value(), { lease: lease() });
  else if (kind < 11) await client.del(pick(prng, KEYS));
  else if (kind < 12) await client.del(pick(prng, ['a', 'b/']), { prefix: true });
  else if (kind < 17) {
    const keys = KEYS.filter(() => below(prng, 3) === 0);
    await client.txn({
      success: keys.map((key) => (below(prng, 3) === 0 ? del(key) : put(key, value(), { lease: lease() }))),
    });
  } else if (kind < 19) leases.push((await client.leaseGrant(1000 + below(prng, 100_000))).id);
  else if (leases.length > 0) {
    await beforeRevoke();
    for (const id of leases.splice(below(prng, leases.length), 1)) await client.leaseRevoke(id);
  }
}

interface History {
  readonly states: ReadonlyMap<number, StoreState>;
  /** Times at which the archive was current and the cluster idle, with the revision then. */
  readonly marks: readonly (readonly [time: number, revision: number])[];
  /** Revisions that the archiver has reported as durable, or followed on from. No kill may lose one. */
  readonly promised: readonly number[];
}

async function restorableUntil(archive: string): Promise<number> {
  return Math.max(...(await statusOf(archive)).ranges.map(({ to }) => Date.parse(to.time)));
}

async function randomHistory(client: Client, endpoint: string, archive: string, prng: Prng): Promise<History> {
  const start = (): ReturnType<typeof archiving> =>
    archiving(endpoint, archive, { flags: [`--base-interval=${pick(prng, ['300ms', '1h'])}`] });
  const states = new Map([[1, await stateOfCluster(client)]]);
  const marks: [number, number][] = [];
  const promised: number[] = [];
  const leases: bigint[] = [];
  let [revision, compacted] = [1, 1];
  let archiver = await start();
  const step = async (): Promise<void> => {
    // The TTL of a lease that ends before the archiver sees its keys is unknown. archiver.test.ts covers that.
    await write(client, prng, leases, () => (isUp ? archiver.caughtUp() : restart()));
    const state = await stateOfCluster(client);
    revision = state.revision;
    states.set(revision, state);
    if (below(prng, 20) > 0 || revision === compacted) return;
    compacted = Math.max(compacted + 1, revision - below(prng, 8));
    await client.compact(compacted, { physical: true });
  };
  let isUp = true;
  const restart = async (): Promise<void> => {
    [archiver, isUp] = [await start(), true];
    await archiver.caughtUp();
  };
  try {
    for (let count = 0; count < STEPS; count++) {
      await step();
      if (below(prng, isUp ? 15 : 5) === 0) {
        if (isUp) {
          promised.push(archiver.archiver.end?.revision ?? 0);
          await (below(prng, 4) === 0 ? archiver.stop() : archiver.kill());
        } else archiver = await start();
        isUp = !isUp;
      } else if (isUp && below(prng, 12) === 0) {
        await archiver.caughtUp();
        const time = Date.now();
        marks.push([time, revision]);
        // Only a heartbeat records that the cluster was idle. A kill before it would leave this time in a gap.
        await expect.poll(() => restorableUntil(archive), { interval: 10 }).toBeGreaterThan(time);
      }
    }
    await (isUp ? archiver.caughtUp() : restart());
  } finally {
    await archiver.stop();
  }
  return { states, marks, promised: [...promised.filter((one) => one > 0), revision] };
}

/** Restores with the tools that this server's users have, and starts it on the result. */
async function restoreAndRead(target: Target, directory: string, argv: readonly string[]): Promise<StoreState> {
  const port = takePorts(2);
  const dataDir = join(directory, `data-${port}`);
  const peer = `http://127.0.0.1:${port + 1}`;
  const member = ['--data-dir', dataDir, `--initial-cluster=default=${peer}`, `--initial-advertise-peer-urls=${peer}`];
  const output = target === etcd ? ['--to-file', `${dataDir}.db`] : member;
  expect(await command(['snapshot', 'restore', ...argv, ...output])).toMatchObject({ code: 0 });
  if (target === etcd) {
    const tool = etcdMinor() === 4 ? 'etcdctl' : 'etcdutl';
    expect(await runProgram(tool, ['snapshot', 'restore', `${dataDir}.db`, ...member])).toMatchObject({ code: 0 });
  }
  const server = await target.start(port, dataDir);
  const client = connect({ endpoints: [`127.0.0.1:${port}`], deadlineMs: 60_000 });
  try {
    const state = await stateOfCluster(client, 'all');
    expect((await client.put('next', '')).revision).toBe(state.revision + 1);
    return state;
  } finally {
    client.close();
    await server.kill('SIGKILL');
  }
}

describe.each(installed())('an archive of $name', (target) => {
  test(`restores random points of a random history (seed ${FRESH_SEED})`, async () => {
    const prng = new SeededPrng(FRESH_SEED);
    const port = takePorts(2);
    await using _server = await running(target, port);
    await using client = connect({ endpoints: [`127.0.0.1:${port}`], deadlineMs: 60_000 });
    await withTemporaryDirectory(async (directory) => {
      const archive = join(directory, 'archive');
      const { states, marks, promised } = await randomHistory(client, `127.0.0.1:${port}`, archive, prng);
      const { ranges, gaps, problems } = await statusOf(archive, '--verify');
      expect({ problems, gaps: gaps.filter(({ reason }) => reason !== 'compacted') }).toEqual({
        problems: [],
        gaps: [],
      });
      const rangeWith = (revision: number): (typeof ranges)[number] | undefined =>
        ranges.find(({ from, to }) => from.revision <= revision && revision <= to.revision);
      expect(promised.filter((revision) => rangeWith(revision) === undefined)).toEqual([]);
      const at = (revision: number): string[] => [archive, `--at-revision=${revision}`];
      const edges = ranges.flatMap(({ from, to }) => [from.revision, to.revision]);
      for (const revision of [...edges, ...Array.from({ length: POINTS }, () => pick(prng, [...states.keys()]))]) {
        if (rangeWith(revision) !== undefined) {
          expect(await restoredState(directory, at(revision))).toEqual(states.get(revision));
          continue;
        }
        const { err } = await command(['snapshot', 'restore', ...at(revision), '--to-file', join(directory, 'none')]);
        const next = ranges.find(({ from }) => from.revision > revision)?.from.revision;
        expect(err).toMatch(new RegExp(`Nearest that can be restored: .*revision ${next} `));
      }
      for (const [time, revision] of marks) {
        const argv = [archive, `--at-time=${new Date(time).toISOString()}`];
        expect(await restoredState(directory, argv)).toEqual(states.get(revision));
      }
      const revision = pick(prng, [...states.keys()].filter(rangeWith));
      expect(await restoreAndRead(target, directory, at(revision))).toEqual(states.get(revision));
      const newest = await stateOfCluster(client);
      const bumped = await restoreAndRead(target, directory, [archive, '--bump-revision=1000', '--mark-compacted']);
      expect(bumped).toEqual({ ...newest, revision: newest.revision + 1000 });
    });
  }, 600_000);
});
