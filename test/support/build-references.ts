/** Builds the programs that the slow tier compares with, so that no test waits for a compiler. `.ci/run` calls it. */

import { etcdBuild, NEWEST_ETCD } from './etcd-builds.ts';
import { releaseCommand } from './release-builds.ts';

await etcdBuild(NEWEST_ETCD);
await releaseCommand('0.2.0');
