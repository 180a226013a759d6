/**
 * Joins the modules of the server and of the package into a few files: `npm run build` does it. Loading hundreds of
 * small files takes longer than everything else that a start does.
 *
 *     dist/cli/main.js  dist/index.js  dist/client/index.js …    the entries
 *     dist/bundle/*.js                                           what they share, or load when they need it
 *     dist/bundle/member.cjs                                     a member as one script, which starts sooner
 *     dist/callers.json                                          where lines that write to the log come from
 */

import { rmSync, writeFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { basename, join, relative, resolve } from 'node:path';
import type { EnvironmentOptions, Plugin, Rolldown, UserConfig } from 'vite';
import { inAscii, withImportFunction, withLazyAssertions, withPlainMembers } from './build/index.ts';

const ROOT = import.meta.dirname;
const OUT = resolve(ROOT, '../dist');
/** The last one is for deploy/health.mjs. */
const ENTRIES = ['cli/main', 'cli/precompile', 'index', 'client/index', 'cli/index'];
/** Programs of threads. The modules that start them look for them beside themselves. */
const THREADS = [
  'storage/level-file-program',
  'node/snapshot/etcd-export-thread',
  'node/maintenance/store-hash-thread',
];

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

function scriptForm(): Plugin {
  return {
    name: 'script-form',
    renderChunk: (code, { fileName, isEntry }, { format }) =>
      format === 'cjs' && isEntry ? { code: inAscii(withImportFunction(fileName, code)), map: null } : undefined,
  };
}

/** `entries` has the source of each file that is made. */
function bundle(entries: readonly (readonly [string, string])[], output: Rolldown.OutputOptions): EnvironmentOptions {
  return {
    consumer: 'server',
    build: {
      outDir: OUT,
      emptyOutDir: false,
      target: 'node20',
      minify: false,
      sourcemap: 'hidden',
      rolldownOptions: {
        checks: { bundlerTimings: false },
        // None of our modules is imported for what it does when it is loaded. So each file brings only what it uses.
        treeshake: { moduleSideEffects: (id) => id.includes('/node_modules/') },
        input: Object.fromEntries(entries.map(([file, source]) => [file, join(ROOT, `${source}.ts`)])),
        // V8 puts the values of constants into optimized code, but not those of variables.
        output: { ...output, comments: false, topLevelVar: false },
      },
    },
  };
}

const environments = {
  modules: bundle(
    [
      ...ENTRIES.map((name) => [name, name] as const),
      ...THREADS.map((name) => [`bundle/${basename(name)}`, name] as const),
    ],
    { entryFileNames: '[name].js', chunkFileNames: 'bundle/[name].js' },
  ),
  script: bundle([['bundle/member', 'cli/member-command']], {
    format: 'cjs',
    strict: true,
    entryFileNames: '[name].cjs',
    chunkFileNames: 'bundle/member-[name].cjs',
  }),
};

const config: UserConfig = {
  root: ROOT,
  publicDir: false,
  logLevel: 'warn',
  environments,
  builder: {
    sharedPlugins: true,
    async buildApp(builder) {
      for (const one of Object.values(builder.environments)) if (one.name in environments) await builder.build(one);
    },
  },
  plugins: [cheaperCode(), scriptForm(), callers()],
};

export default config;
