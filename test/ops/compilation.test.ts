import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { flagsFor } from '../../src/ops/compilation.ts';

const MODULE = new URL('../../src/ops/compilation.ts', import.meta.url).href;

/** How many times a function is called until V8 has optimized it. */
function callsUntilOptimized(isSooner: boolean, ...options: readonly string[]): number {
  const program = `
    const { compileSooner } = await import(${JSON.stringify(MODULE)});
    if (${isSooner}) compileSooner();
    const sumTo = (n) => { let sum = 0; for (let i = 0; i < n; i++) sum += i; return sum; };
    const OPTIMIZED = 16;
    let calls = 0;
    for (; (%GetOptimizationStatus(sumTo) & OPTIMIZED) === 0; calls++) sumTo(10);
    console.log(calls);`;
  const natives = ['--allow-natives-syntax', '--no-concurrent-recompilation'];
  const args = [...options, ...natives, '--import', 'tsx', '--input-type=module', '-e', program];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  // V8 complains here of a flag that it does not know.
  expect(stderr).toBe('');
  return Number(stdout);
}

test('V8 optimizes a function after fewer calls', () => {
  const calls = (isSooner: boolean): number => callsUntilOptimized(isSooner, '--v8-pool-size=1');
  expect(calls(true)).toBeLessThan(calls(false) * 0.75);
});

test('a V8 with two compilers begins late with the thorough one only on few processors', () => {
  const isLate = (v8: string, processors: number): boolean => flagsFor(v8, processors).join().includes('turbofan');
  expect([isLate('13.6.233', 2), isLate('13.6.233', 3), isLate('11.3.244', 2)]).toEqual([true, false, false]);
});
