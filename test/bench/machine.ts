/** Describes the machine in a line. */

import { execFileSync } from 'node:child_process';
import { statfsSync } from 'node:fs';
import { cpus, release, totalmem } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

/** Magic numbers of file systems, of Linux's statfs(2). */
const FILE_SYSTEMS: Readonly<Record<number, string>> = {
  0xef53: 'ext4',
  0x58465342: 'xfs',
  0x9123683e: 'btrfs',
  0x01021994: 'tmpfs (in memory: an fsync costs nothing there)',
  0x794c7630: 'overlayfs',
};

/** With more busy cores before the bench has begun, throughput and latencies say little. */
const BUSY_CORES_MAX = 0.3;
const BUSY_SAMPLE_MS = 1000;

/** How many cores other processes use now. The load average would still show the previous run. */
export async function busyCores(): Promise<number> {
  const busyMs = (): number => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0);
  const [before, ownBefore] = [busyMs(), process.cpuUsage()];
  await sleep(BUSY_SAMPLE_MS);
  const { user, system } = process.cpuUsage(ownBefore);
  return (busyMs() - before - (user + system) / 1000) / BUSY_SAMPLE_MS;
}

/** `busyBefore` is the number of busy cores before anything was started. */
export function describeMachine(directory: string, isPinned: boolean, busyBefore: number): string {
  const type = statfsSync(directory).type;
  const cores = isPinned ? 'each server pinned to one' : 'nothing pinned';
  return [
    new Date().toISOString().slice(0, 10),
    `Node ${process.version}`,
    etcdVersion(),
    `${cpus().length} cores (${cores}): ${cpus()[0]?.model.trim() ?? 'unknown'}`,
    `${Math.round(totalmem() / 1e9)} GB`,
    `Linux ${release()}`,
    `data on ${FILE_SYSTEMS[type] ?? `a file system of type ${type.toString(16)}`}`,
    ...(busyBefore > BUSY_CORES_MAX ? [`**other processes were using ${busyBefore.toFixed(1)} cores**`] : []),
  ].join('; ');
}

function etcdVersion(): string {
  const line = execFileSync('etcd', ['--version'], { encoding: 'utf8' }).split('\n')[0] ?? '';
  return line.replace('etcd Version:', 'etcd');
}
