/**
 * Bundles the server and the package, without changing the code. Loading hundreds of small modules would take longer
 * than the rest of a start.
 *
 *     dist/cli/main.js  dist/index.js  dist/client/index.js …    the entries
 *     dist/bundle/*.js                                           what they share, or load on demand
 *     dist/callers.json                                          the source line of each call of the logger
 */

import { rmSync, writeFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { basename, join, relative, resolve } from 'node:path';
import type { Plugin, UserConfig } from 'vite';

const ROOT = import.meta.dirname;
const OUT = resolve(ROOT, '../dist');
/** The last one is for deploy/health.mjs. */
const ENTRIES = ['cli/main', 'cli/precompile', 'index', 'client/index', 'cli/index'];
/** Entries of worker threads. The modules that start them look for them beside themselves. */
const THREADS = ['node/maintenance/read-thread'];

/** A call of a method of Logger, by its name or by the level of a note. */
const LOGS = /(?:\.(?:debug|info|warn|error|fatal)|\[level\])\(/g;

/** ops/logger.ts names the source of each line. */
function callers(): Plugin {
  const sources: Record<string, string> = {};
  return {
    name: 'callers',
    writeBundle(_, files) {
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

const config: UserConfig = {
  root: ROOT,
  publicDir: false,
  logLevel: 'warn',
  plugins: [callers()],
  build: {
    ssr: true,
    outDir: OUT,
    emptyOutDir: false,
    target: 'node20',
    minify: false,
    sourcemap: 'hidden',
    rolldownOptions: {
      checks: { bundlerTimings: false },
      // None of our modules is imported for its side effects, so each entry loads only what it uses.
      treeshake: { moduleSideEffects: (id) => id.includes('/node_modules/') },
      input: Object.fromEntries([
        ...ENTRIES.map((name) => [name, join(ROOT, `${name}.ts`)]),
        ...THREADS.map((name) => [`bundle/${basename(name)}`, join(ROOT, `${name}.ts`)]),
      ]),
      // topLevelVar would turn `const` into `var`.
      output: { entryFileNames: '[name].js', chunkFileNames: 'bundle/[name].js', comments: false, topLevelVar: false },
    },
  },
};

export default config;
