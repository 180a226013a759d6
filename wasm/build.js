/** Compiles the files beside this one to src/gen/blocks.js: a module that has the compiled code as text, so it can be bundled. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { main } from 'assemblyscript/asc';

const GEN = join(import.meta.dirname, '../src/gen');
const SOURCES = ['blocks.ts', 'records.ts', 'table.ts', 'leaves.ts'];
/**
 * 32 MiB in pages of 64 KiB, of which only those in use take memory. That is enough for a member's main thread. To grow
 * would detach the old buffer, and V8 throws away all optimized code that reads typed arrays when that first happens.
 */
const MEMORY = ['--memoryBase', '65536', '--initialMemory', '512'];
const OPTIONS = ['-O3', '--runtime', 'stub', '--noAssert', ...MEMORY, '--outFile', 'blocks.wasm'];

let code = new Uint8Array(0);
const { error } = await main([...SOURCES, '--baseDir', import.meta.dirname, ...OPTIONS], {
  stderr: process.stderr,
  writeFile: (_, contents) => {
    code = contents;
  },
});
if (error !== null) throw error;
mkdirSync(GEN, { recursive: true });
writeFileSync(
  join(GEN, 'blocks.js'),
  `export const instantiate = () =>
  new WebAssembly.Instance(new WebAssembly.Module(Buffer.from('${Buffer.from(code).toString('base64')}', 'base64'))).exports;
`,
);
writeFileSync(join(GEN, 'blocks.d.ts'), 'export declare function instantiate(): unknown;\n');
