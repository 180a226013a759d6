/** `npm run test:replica`: the replica's tests with real processes, against each supported release of etcd. */

import { defineConfig } from 'vitest/config';
import base from '../../vitest.config.ts';
import { NEWEST_ETCD } from '../support/etcd-builds.ts';

/** 3.4 is the etcd on the PATH: it has no versioned module. 3.6.5 allows Status to root alone. */
const VERSIONS = { '3.4': undefined, '3.5': '3.5.21', '3.6': '3.6.5', '3.7': NEWEST_ETCD };
const FILES =
  'test/replica/{auth,cluster-faults,connection,etcdctl,faults,first-copy,lost-cluster,prefix,readiness,replica}.test.ts';
const SETUP = ['etcd-version', 'orphaned', 'left-behind'].map((name) => `test/support/${name}.ts`);

export default defineConfig({
  test: {
    ...base.test,
    projects: Object.entries(VERSIONS).map(([name, version]) => ({
      extends: true,
      test: {
        name: `etcd-${name}`,
        include: [FILES],
        env: { WATCHRAFT_TEST_UPSTREAM: 'etcd', ...(version && { WATCHRAFT_ETCD_VERSION: version }) },
        setupFiles: SETUP,
      },
    })),
  },
});
