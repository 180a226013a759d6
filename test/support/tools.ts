/**
 * Preconditions of tests: other programs, and privileges. A test whose precondition is missing is reported as skipped,
 * so the tests pass on a machine that has only Node. In CI (the variable CI is set) it fails.
 */

import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';

/** Another Python that comes first on the path does not see Debian's packages. */
export const DEBIANS_PYTHON = '/usr/bin/python3';

/** For etcdctl: by itself it waits for five seconds, which a write takes now and then on a disk that others use. */
export const LONG_COMMAND_TIMEOUT = '--command-timeout=20s';

/** Whether all of these can be run. Throws in CI if one cannot. */
export function hasTools(...programs: readonly string[]): boolean {
  return isAllThere(programs.filter((program) => !hasProgram(program)));
}

/** Whether this can be run. For what a test can do without. */
export function hasProgram(program: string): boolean {
  return spawnSync('which', [program]).status === 0;
}

/** Whether Debian's python3-grpcio is there. Throws in CI if it is not. */
export function hasGrpcio(): boolean {
  return isAllThere(spawnSync(DEBIANS_PYTHON, ['-c', 'import grpc']).status === 0 ? [] : ['python3-grpcio']);
}

/** The arguments of `unshare` that give a program a network and a process table of its own. */
export const NAMESPACES = ['--net', '--pid', '--fork', '--kill-child', '--mount-proc', '--map-root-user'];

/** Whether this user may create namespaces. Throws in CI if not. */
export function hasNamespaces(): boolean {
  return isAllThere(spawnSync('unshare', [...NAMESPACES, 'true']).status === 0 ? [] : ['namespaces']);
}

/** Whether this user may mount a file system. Throws in CI if not. */
export function hasMounts(): boolean {
  const { status } = spawnSync('unshare', ['--mount', 'mount', '-t', 'tmpfs', 'tmpfs', tmpdir()]);
  return isAllThere(status === 0 ? [] : ['the permission to mount']);
}

function isAllThere(missing: readonly string[]): boolean {
  if (missing.length === 0) return true;
  if (process.env['CI'] !== undefined) throw new Error(`CI needs: ${missing.join(', ')}`);
  console.warn(`skipped without ${missing.join(', ')}: ${new Error('here').stack?.split('\n')[3]?.trim() ?? ''}`);
  return false;
}

/**
 * Whether tests with containers are requested (the variable WATCHRAFT_COMPOSE is set): they take minutes. Throws if
 * they are and there is no Docker engine with Compose v2.
 */
export function hasCompose(): boolean {
  if (process.env['WATCHRAFT_COMPOSE'] === undefined) return false;
  for (const args of [['info'], ['compose', 'version']]) {
    const { status, stderr } = spawnSync('docker', args, { encoding: 'utf8' });
    if (status !== 0) throw new Error(`docker ${args.join(' ')} fails: ${stderr}`);
  }
  return true;
}
