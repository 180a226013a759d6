/**
 * The tiers of the tests (docs/testing.md):
 *
 *     npm test             unit, quick             needs only Node
 *     npm run test:slow    slow, etcd-3.7          real processes, other programs, a browser
 */

import { defineConfig } from 'vitest/config';
import { NEWEST_ETCD } from './test/support/etcd-builds.ts';

/**
 * Tests that start no server. Their files share a process and its modules, which saves a third of their time. So each
 * must undo what it changes globally, such as spies and variables.
 */
const UNIT =
  'test/{auth,base,codec,config,failover,lease,machine,mvcc,node,peer,raft,rpc,scheduler,snapshot,storage,tls,tree,watch}/**/!(kill).test.ts';
/** The rules of style, the simulation, and a short run of a real cluster. */
const QUICK = ['test/{tidy,ops}/**/*.test.ts', 'test/sim/sim.test.ts', 'test/e2e/cluster.test.ts'];
const SETUP = ['test/support/orphaned.ts', 'test/support/left-behind.ts', 'test/support/secret-scan.ts'];

export default defineConfig({
  test: {
    // These limits catch what never ends, so they allow for a machine with a tenth of the usual speed.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 120_000 } },
    maxWorkers: 2,
    // Keeps transformed modules between runs, which shortens the start of a single test file.
    experimental: { fsModuleCache: true },
    // Generated JavaScript is large, and Node loads it faster without Vite.
    server: { deps: { external: [/\/src\/gen\//] } },
    projects: [
      { extends: true, test: { name: 'unit', include: [UNIT], isolate: false } },
      { extends: true, test: { name: 'quick', include: QUICK, setupFiles: SETUP } },
      {
        extends: true,
        test: { name: 'slow', include: ['test/**/*.test.ts'], exclude: [UNIT, ...QUICK], setupFiles: SETUP },
      },
      {
        extends: true,
        test: {
          name: 'etcd-3.7',
          include: ['test/compat/*.test.ts'],
          env: { WATCHRAFT_ETCD_VERSION: NEWEST_ETCD },
          setupFiles: ['test/support/etcd-version.ts', ...SETUP],
        },
      },
    ],
  },
});
