import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { growthPercent } from '../../src/ops/old-generation.ts';

const MODULE = new URL('../../src/ops/old-generation.ts', import.meta.url).href;
const MB = 1024 * 1024;

test('a small heap gets room, unless memory is scarce; a large one is left to V8', () => {
  expect([10, 40, 90, 100].map((heap) => growthPercent(heap * MB, 4096 * MB))).toEqual([300, 200, 100, 0]);
  expect([256, 128].map((limit) => growthPercent(20 * MB, limit * MB))).toEqual([100, 0]);
});

test('V8 takes the setting after a collection, and goes on collecting', () => {
  const program = `
    const { collectRarely } = await import(${JSON.stringify(MODULE)});
    const { cachedDataVersionTag: flags } = await import('node:v8');
    const before = flags();
    collectRarely();
    for (let turn = 0; turn < 5; turn++) {
      gc();
      await new Promise((resolve) => setImmediate(resolve));
    }
    console.log(flags() === before ? 'same' : 'changed');`;
  const args = ['--expose-gc', '--import', 'tsx', '--input-type=module', '-e', program];
  // V8 complains on stderr of a flag that it does not know.
  expect(spawnSync(process.execPath, args, { encoding: 'utf8' })).toMatchObject({ stdout: 'changed\n', stderr: '' });
});
