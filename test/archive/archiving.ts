/** Archivers and the archive's commands, run inside the test's process. */

import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { Archiver, encryptTo, openTarget } from '../../src/archive/index.ts';
import type { Target } from '../../src/archive/target/target.ts';
import { type Bytes, keyOf, SILENT_LOGGER } from '../../src/base/index.ts';
import { archiveCommand } from '../../src/cli/archive/archive-command.ts';
import { revertCommand } from '../../src/cli/archive/revert-command.ts';
import type { ProgramIo } from '../../src/cli/command.ts';
import { snapshotCommand } from '../../src/cli/snapshot/snapshot-command.ts';
import type { Client } from '../../src/client/index.ts';
import { RealClock } from '../../src/clock/index.ts';
import { archiveConfig, type Environment, readText } from '../../src/config/index.ts';
import { decodeKeyValue } from '../../src/mvcc/index.ts';
import { LogThrottle } from '../../src/peer/index.ts';
import { openUpstream } from '../../src/server/open-upstream.ts';
import { BoltReader, decodeLeaseRow, decodeRevisionKey } from '../../src/snapshot/index.ts';

const RUNTIME = { node: '', platform: '', architecture: '', version: '', commit: undefined };

export interface Output {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs `watchraft archive status`, `watchraft revert` or `watchraft snapshot`. */
export async function command([name, ...argv]: readonly string[], more: Partial<ProgramIo> = {}): Promise<Output> {
  let [out, err] = ['', ''];
  const io: ProgramIo = {
    environment: {},
    readFile: readText,
    out: (text) => void (out += text),
    err: (text) => void (err += text),
    ...more,
  };
  let code: number;
  if (name === 'archive') code = await archiveCommand(argv, RUNTIME, io);
  else if (name === 'revert') code = await revertCommand(argv, io);
  else code = await snapshotCommand(argv, { ...io, logger: SILENT_LOGGER });
  return { code, out, err };
}

export interface Status {
  readonly ranges: readonly { history: number; from: StatusPoint; to: StatusPoint }[];
  readonly gaps: readonly { reason: string }[];
  readonly problems: readonly string[];
  readonly bases: number;
}

interface StatusPoint {
  readonly revision: number;
  readonly time: string;
}

export async function statusOf(location: string, ...flags: readonly string[]): Promise<Status> {
  return JSON.parse((await command(['archive', 'status', location, '-w', 'json', ...flags])).out) as Status;
}

export interface Archiving extends AsyncDisposable {
  readonly archiver: Archiver;
  /** Resolves to the error that ended it, if any. */
  readonly ended: Promise<Error | undefined>;
  /** Resolves when every change up to now is restorable. */
  caughtUp(): Promise<void>;
  stop(): Promise<void>;
  /** Like SIGKILL: from now on nothing more reaches the target, and what is queued is lost. */
  kill(): Promise<void>;
}

export interface ArchivingOptions {
  readonly flags?: readonly string[];
  readonly environment?: Environment;
  /** Runs before each write. It may wait, or reject. */
  readonly beforePut?: (name: string) => Promise<void>;
}

export async function archiving(endpoint: string, to: string, options: ArchivingOptions = {}): Promise<Archiving> {
  const sources = { environment: options.environment ?? {}, readFile: readText };
  const argv = ['--upstream', endpoint, '--to', to, '--flush-interval=30ms', ...(options.flags ?? [])];
  const config = archiveConfig(argv, RUNTIME, sources);
  const real = openTarget(to, sources);
  let isKilled = false;
  const inFlight = new Set<Promise<void>>();
  const unlessKilled = async (operation: () => Promise<void>): Promise<void> => {
    if (isKilled) return;
    const running = operation();
    inFlight.add(running);
    await running.finally(() => inFlight.delete(running));
  };
  const target: Target = {
    location: real.location,
    get: (name) => real.get(name),
    list: () => real.list(),
    remove: (name) => unlessKilled(() => real.remove(name)),
    put: async (name, content) => {
      await options.beforePut?.(name);
      await unlessKilled(() => real.put(name, content));
    },
  };
  const [clock, logger] = [new RealClock(), SILENT_LOGGER];
  const fatal = (error: Error): void => archiver.fail(error);
  const upstream = openUpstream({ config, clock, logger, logThrottle: new LogThrottle(clock), fatal });
  const encrypt = config.recipients.length === 0 ? undefined : await encryptTo(config.recipients);
  const archiver: Archiver = new Archiver({ ...config, upstream, target, encrypt, clock, logger });
  let failure: Error | undefined;
  const ended = archiver
    .run()
    .catch((error: Error) => void (failure = error))
    .finally(() => upstream.link.close())
    .then(() => failure);
  const stop = async (): Promise<void> => {
    archiver.stop();
    await ended;
    await Promise.allSettled(inFlight);
  };
  return {
    archiver,
    ended,
    stop,
    [Symbol.asyncDispose]: stop,
    async caughtUp() {
      const now = Date.now();
      await expect.poll(() => failure !== undefined || (archiver.end?.time ?? 0) > now, { interval: 10 }).toBe(true);
      if (failure !== undefined) throw failure;
    },
    async kill() {
      isKilled = true;
      await stop();
    },
  };
}

/** All that a restore must reproduce. */
export interface StoreState {
  readonly revision: number;
  readonly keys: readonly string[];
  readonly leases: readonly string[];
}

interface Stored {
  readonly key: string;
  readonly value: Bytes;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

function lineOf({ key, value, createRevision, modRevision, version, lease }: Stored): string {
  return `${key}=${keyOf(value)} create ${createRevision} mod ${modRevision} version ${version} lease ${lease}`;
}

/** With the leases that keys use, or with all leases. */
export async function stateOfCluster(client: Client, leases: 'used' | 'all' = 'used'): Promise<StoreState> {
  const { kvs, revision } = await client.get('\0', { fromKey: true });
  const ids = leases === 'all' ? await client.leaseList() : new Set(kvs.flatMap(({ lease }) => lease || []));
  const ttls = Array.from(ids, async (id) => `${id} ttl ${(await client.leaseTimeToLive(id)).grantedTtl}`);
  const keys = kvs.map(({ key, value, createRevision, modRevision, version, lease }) =>
    lineOf({ key: keyOf(key), value, createRevision, modRevision, version, lease }),
  );
  return { revision, keys: keys.sort(), leases: (await Promise.all(ttls)).sort() };
}

/** Reads a snapshot that is compacted at its newest revision. */
export function stateOfSnapshot(path: string): StoreState {
  const file = readFileSync(path);
  const database = new BoltReader({ bytes: file.length, read: (at, length) => file.subarray(at, at + length) });
  const puts = [...database.rows('key')].filter(([key]) => decodeRevisionKey(key)?.tombstone === false);
  const leases = Array.from(database.rows('lease'), ([, value]) => decodeLeaseRow(value));
  return {
    revision: Math.max(1, ...Array.from(database.rows('meta'), ([, value]) => decodeRevisionKey(value)?.main ?? 0)),
    keys: puts.map(([, value]) => lineOf(decodeKeyValue(value))).sort(),
    leases: leases.map(({ id, ttl }) => `${id} ttl ${ttl}`).sort(),
  };
}

let snapshots = 0;

/** Restores to a new snapshot file in `directory`, and reads that. */
export async function restoredState(
  directory: string,
  argv: readonly string[],
  io: Partial<ProgramIo> = {},
): Promise<StoreState> {
  const path = `${directory}/point-${++snapshots}.db`;
  const { code, err } = await command(['snapshot', 'restore', ...argv, '--to-file', path], io);
  expect(code, err).toBe(0);
  return stateOfSnapshot(path);
}
