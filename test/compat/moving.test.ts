/**
 * Moving from etcd, and back: whatever has happened to a store, it goes from the one to the other and on, and HashKV is
 * the same at every revision that is kept. The commands are those that users type.
 *
 *     etcd -- save, restore --> watchraft -- save, restore --> etcd -- save, restore --> watchraft
 *      |                         |                              |
 *      changes                   more changes                   more changes
 */

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ServerProcess } from '../../cluster/process/index.ts';
import { type Bytes, below, type Prng, pick, SeededPrng } from '../../src/base/index.ts';
import { type Client, connect, del, type Operation, put } from '../../src/client/index.ts';
import { FRESH_SEED } from '../support/fresh-seed.ts';
import { takePorts } from '../support/ports.ts';
import { hashesAt, restored } from '../support/restored-state.ts';
import { runProgram } from '../support/run-program.ts';
import { etcd, hasEtcd, type Target, watchraft } from '../support/servers.ts';
import { withTemporaryDirectory } from '../support/temporary-directory.ts';
import { hasProgram } from '../support/tools.ts';

const PORT = takePorts();
const PEER = `http://127.0.0.1:${PORT + 1}`;
const CHANGES = 60;
const RUNS = Number(process.env['MOVING_RUNS'] ?? 1);
/** Milliseconds for each run: three servers start and end. */
const RUN_WITHIN_MS = 180_000;

/** HashKV by revision, of each that a compaction has left. */
type Hashes = ReadonlyMap<number, number>;

interface Left {
  readonly hashes: Hashes;
  /** Leases that have not been revoked. */
  readonly leases: ReadonlySet<bigint>;
}

const keyOf = (prng: Prng): string => `key/${below(prng, 25)}`;

function valueOf(prng: Prng): Bytes {
  const bytes = new Uint8Array(pick(prng, [0, 3, 40, 400, 5000, 20_000]));
  return bytes.map(() => below(prng, 256));
}

/** Some operations on as many keys: etcd rejects a transaction that puts a key twice. */
function operations(prng: Prng, leases: ReadonlySet<bigint>): Operation[] {
  const keys = new Set(Array.from({ length: 1 + below(prng, 6) }, () => keyOf(prng)));
  return Array.from(keys, (key) => {
    if (below(prng, 3) === 0) return del(key);
    const lease = below(prng, 3) === 0 ? [...leases][0] : undefined;
    return put(key, valueOf(prng), lease === undefined ? {} : { lease });
  });
}

/** Does as the dice say to a store, and notes what is there afterwards. */
async function change(client: Client, prng: Prng, leases: Set<bigint>): Promise<Left> {
  let compacted = Math.max(0, (await client.hashKv(0)).compactRevision);
  for (let i = 0; i < CHANGES; i++) {
    const what = below(prng, 20);
    if (what < 9) await client.put(keyOf(prng), valueOf(prng));
    else if (what < 12) await client.del(keyOf(prng));
    else if (what < 13) await client.del('key/1', { prefix: true });
    else if (what < 17) await client.txn({ success: operations(prng, leases) });
    else if (what < 18) leases.add((await client.leaseGrant(5000 + i)).id);
    else if (what < 19) {
      const [id] = leases;
      if (id === undefined) continue;
      await client.leaseRevoke(id);
      leases.delete(id);
    } else {
      const { revision } = await client.get('key');
      compacted = Math.max(compacted + 1, revision - below(prng, 20));
      if (compacted <= revision) await client.compact(compacted, { physical: true });
    }
  }
  return { hashes: await hashesOf(client), leases: new Set(leases) };
}

/**
 * From the newest back to the first that a compaction has left, but for the compacted revision itself: that etcd hashes
 * as it was before.
 */
async function hashesOf(client: Client): Promise<Hashes> {
  const { revision: newest } = await client.get('key');
  const hashes = new Map<number, number>();
  for (let revision = newest; revision > 1; revision--) {
    const { hash, compactRevision } = await client.hashKv(revision);
    if (revision <= compactRevision) break;
    hashes.set(revision, hash);
    if (revision === compactRevision + 1) break;
  }
  return hashes;
}

async function run(program: string, ...args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await runProgram(program, args, { env: { ETCDCTL_API: '3' } });
  if (code !== 0) throw new Error(`${program} ${args.join(' ')}: ${stdout}${stderr}`);
}

const RESTORED = ['--name=default', `--initial-cluster=default=${PEER}`, `--initial-advertise-peer-urls=${PEER}`];

/** Starts a server on a data directory, changes its store and saves it. */
async function lived(
  target: Target,
  dataDir: string,
  file: string,
  work: (client: Client) => Promise<Left>,
): Promise<Left> {
  const server: ServerProcess = await target.start(PORT, dataDir);
  try {
    await using client = connect({ endpoints: [server.endpoint] });
    const left = await work(client);
    await run('etcdctl', `--endpoints=${server.endpoint}`, 'snapshot', 'save', file);
    return left;
  } finally {
    await server.kill('SIGKILL');
  }
}

test.skipIf(!hasEtcd())(
  'a store goes from etcd to watchraft and back with all of its history',
  async () => {
    for (let seed = FRESH_SEED; seed < FRESH_SEED + RUNS; seed++) {
      await withTemporaryDirectory((directory) => move(directory, seed)).catch((cause: unknown) => {
        throw new Error(`WATCHRAFT_FRESH_SEED=${seed}`, { cause });
      });
    }
  },
  RUNS * RUN_WITHIN_MS,
);

async function move(directory: string, seed: number): Promise<void> {
  const prng = new SeededPrng(seed);
  const leases = new Set<bigint>();
  const at = (name: string): string => join(directory, name);
  const changed = async (client: Client): Promise<Left> => change(client, prng, leases);
  const compared = (before: Left) => async (client: Client) => {
    expect(await hashesOf(client)).toEqual(before.hashes);
    return await changed(client);
  };

  const first = await lived(etcd, at('etcd'), at('first.db'), changed);
  const [node, main] = [process.execPath, join(import.meta.dirname, '../../dist/cli/main.js')];
  await run(node, main, 'snapshot', 'restore', at('first.db'), `--data-dir=${at('ours')}`, ...RESTORED);
  const second = await lived(watchraft, at('ours'), at('second.db'), compared(first));

  const restorer = hasProgram('etcdutl') ? 'etcdutl' : 'etcdctl';
  await run(restorer, 'snapshot', 'restore', at('second.db'), `--data-dir=${at('etcd-again')}`, ...RESTORED);
  const third = await lived(etcd, at('etcd-again'), at('third.db'), compared(second));

  await restored(at('third.db'), at('ours-again'), async (state) => {
    const { machine } = state;
    for (const [revision, hash] of third.hashes) expect(await hashesAt(state, revision), `${revision}`).toEqual([hash]);
    expect(new Set(Array.from(machine.leases.all(), ({ id }) => id))).toEqual(third.leases);
  });
}
