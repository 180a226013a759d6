/**
 * Runs before a test file that compares with a chosen release of etcd: puts the build of WATCHRAFT_ETCD_VERSION first
 * on the PATH. Without Go there is no such build, and `hasEtcd` is false.
 */

import { delimiter } from 'node:path';
import { etcdBuild } from './etcd-builds.ts';
import { hasProgram } from './tools.ts';

const version = process.env['WATCHRAFT_ETCD_VERSION'];
if (version !== undefined && hasProgram('go')) {
  process.env['PATH'] = `${await etcdBuild(version)}${delimiter}${process.env['PATH'] ?? ''}`;
}
