/**
 * Releases of etcd from 3.5 on, built by Go from their modules. 3.4 has no versioned module: the tests use Debian's.
 */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buildStep, cachedBuild } from './build-cache.ts';

/** The release that the docs compare with. */
export const NEWEST_ETCD = '3.7.4';

/** Each program, and its module. */
const MODULES = { etcd: 'server', etcdctl: 'etcdctl', etcdutl: 'etcdutl' };

/**
 * Resolves to a directory with etcd, etcdctl and etcdutl of a version such as '3.6.5'. The first call takes minutes.
 */
export function etcdBuild(version: string): Promise<string> {
  return cachedBuild(`etcd-${version}`, async (directory) => {
    const required = Object.values(MODULES).map((name) => `require go.etcd.io/etcd/${name}/v3 v${version}\n`);
    await writeFile(join(directory, 'go.mod'), `module reference\n${required.join('')}`);
    for (const [program, name] of Object.entries(MODULES)) {
      await buildStep(directory, 'go', 'build', '-mod=mod', '-o', program, `go.etcd.io/etcd/${name}/v3`);
    }
  });
}
