/**
 * How the console is built: `npm run build` does it when its sources have changed. Names of assets hold a hash, each
 * file gets its compressed forms beside it, and the licences of what is bundled come along.
 *
 *     npx vite src/console       serves the sources, and sends the page's calls to a member on port 2379
 */

import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import type { Plugin, UserConfig } from 'vite';

const ROOT = import.meta.dirname;
const OUT = resolve(ROOT, '../../dist/console');
const MODULES = resolve(ROOT, '../../node_modules');

/** Packages in the page. */
const BUNDLED = [
  'preact',
  '@preact/signals',
  '@preact/signals-core',
  'diff',
  'uplot',
  '@fontsource-variable/geist',
  '@fontsource-variable/geist-mono',
];

/** Fonts are compressed as they are. */
const COMPRESSED = /\.(?:css|html|js|svg|txt)$/;

function finished(): Plugin {
  return {
    name: 'licences-and-compressed-forms',
    apply: 'build',
    closeBundle() {
      const licences = BUNDLED.map(
        (name) => `${name}\n\n${readFileSync(join(MODULES, name, 'LICENSE'), 'utf8').trim()}`,
      );
      writeFileSync(join(OUT, 'licenses.txt'), `${licences.join('\n\n----\n\n')}\n`);
      for (const name of readdirSync(OUT, { recursive: true, encoding: 'utf8' })) {
        const path = join(OUT, name);
        if (!COMPRESSED.test(name) || !statSync(path).isFile()) continue;
        const bytes = readFileSync(path);
        writeFileSync(`${path}.gz`, gzipSync(bytes, { level: 9 }));
        writeFileSync(`${path}.br`, brotliCompressSync(bytes, { params: { [constants.BROTLI_PARAM_QUALITY]: 11 } }));
      }
    },
  };
}

const config: UserConfig = {
  root: ROOT,
  base: './',
  publicDir: false,
  logLevel: 'warn',
  build: {
    outDir: OUT,
    emptyOutDir: true,
    target: 'es2022',
    modulePreload: false,
    // Small files would otherwise become data: URLs, which the page's policy forbids.
    assetsInlineLimit: 0,
  },
  server: { proxy: { '/console/api': 'http://127.0.0.1:2379' } },
  plugins: [finished()],
};

export default config;
