import { defineConfig } from 'vitest/config';

/**
 * Tests that start no server. Their files share a process and the modules that it has loaded, which saves a third of
 * their time. So each must undo what it changes for all, such as spies and variables.
 */
const WITHOUT_SERVERS =
  'test/{auth,base,codec,lease,machine,mvcc,node,peer,raft,rpc,storage,tls,tree,watch}/**/!(kill).test.ts';

export default defineConfig({
  test: {
    // They are for what never comes, so they have room for a machine with a tenth of the usual speed.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 120_000 } },
    maxWorkers: 2,
    // Keeps transformed modules between runs, which shortens the start of a single test file.
    experimental: { fsModuleCache: true },
    // Generated JavaScript is large, and Node loads it faster without Vite.
    server: { deps: { external: [/\/src\/gen\//] } },
    projects: [
      { extends: true, test: { name: 'shared', include: [WITHOUT_SERVERS], isolate: false } },
      {
        extends: true,
        test: {
          name: 'alone',
          include: ['test/**/*.test.ts'],
          exclude: [WITHOUT_SERVERS],
          setupFiles: ['test/support/orphaned.ts', 'test/support/left-behind.ts', 'test/support/secret-scan.ts'],
        },
      },
    ],
  },
});
