/**
 * Joins the modules of the server and of the package into a few files: `npm run build` does it. Loading hundreds of
 * small files takes longer than everything else that a start does.
 *
 *     dist/cli/main.js  dist/index.js  dist/client/index.js …    the entries
 *     dist/bundle/*.js                                           what they share, or load when they need it
 *     dist/callers.json                                          where lines that write to the log come from
 */

import { rmSync, writeFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { basename, join, relative, resolve } from 'node:path';
import type { Plugin, UserConfig } from 'vite';
import { withLazyAssertions, withPlainMembers } from './build/index.ts';

const ROOT = import.meta.dirname;
const OUT = resolve(ROOT, '../dist');
/** The last three are for deploy/health.mjs. */
const ENTRIES = ['cli/main', 'index', 'client/index', 'cli/index', 'cli/text-file', 'cli/replica-flags'];
/** Programs of threads. The modules that start them look for them beside themselves. */
const THREADS = ['storage/level-file-program', 'node/etcd-export-thread', 'node/store-hash-thread'];

/** A call of a method of Logger, by its name or by the level of a note. */
const LOGS = /(?:\.(?:debug|info|warn|error|fatal)|\[level\])\(/g;

/** ops/logger.ts names the source of each line. */
function callers(): Plugin {
  return {
    name: 'callers',
    writeBundle(_, files) {
      const sources: Record<string, string> = {};
      for (const file of Object.values(files)) {
        if (file.type !== 'chunk' || file.map === null) continue;
        const map = new SourceMap(file.map as unknown as SourceMapPayload);
        rmSync(join(OUT, `${file.fileName}.map`));
        for (const [at, line] of file.code.split('\n').entries()) {
          for (const { index } of line.matchAll(LOGS)) {
            const found = map.findEntry(at, index + 1);
            if (!('originalSource' in found)) continue;
            const source = relative(ROOT, resolve(OUT, file.fileName, '..', found.originalSource));
            sources[`${file.fileName}:${at + 1}`] = `${source}:${found.originalLine + 1}`;
          }
        }
      }
      writeFileSync(join(OUT, 'callers.json'), JSON.stringify(sources));
    },
  };
}

/** Programs hold objects of `client` and `embedded`, so their members stay private. `gen` has none. */
function cheaperCode(): Plugin {
  return {
    name: 'cheaper-code',
    transform(code, id) {
      const isServer = /^(?!client|embedded|gen)\w+\/.*\.ts$/.test(relative(ROOT, id));
      return isServer ? { code: withLazyAssertions(id, withPlainMembers(id, code)), map: null } : undefined;
    },
  };
}

const config: UserConfig = {
  root: ROOT,
  publicDir: false,
  logLevel: 'warn',
  build: {
    ssr: true,
    outDir: OUT,
    emptyOutDir: false,
    target: 'node20',
    minify: false,
    sourcemap: 'hidden',
    rolldownOptions: {
      checks: { bundlerTimings: false },
      // None of our modules is imported for what it does when it is loaded. So each file brings only what it uses.
      treeshake: { moduleSideEffects: (id) => id.includes('/node_modules/') },
      input: Object.fromEntries([
        ...ENTRIES.map((name) => [name, join(ROOT, `${name}.ts`)]),
        ...THREADS.map((name) => [`bundle/${basename(name)}`, join(ROOT, `${name}.ts`)]),
      ]),
      output: {
        entryFileNames: '[name].js',
        chunkFileNames: 'bundle/[name].js',
        comments: false,
        // V8 puts the values of constants into optimized code, but not those of variables.
        topLevelVar: false,
      },
    },
  },
  plugins: [cheaperCode(), callers()],
};

export default config;
