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

/** The share of its bytecode that a process has after twelve full collections. Forced ones would not count. */
function bytecodeLeft(isSooner: boolean): number {
  const program = `
    const { constants } = await import('node:perf_hooks');
    const { getHeapCodeStatistics } = await import('node:v8');
    const { compileSooner } = await import(${JSON.stringify(MODULE)});
    if (${isSooner}) compileSooner();
    globalThis.rare = Array.from({ length: 300 }, (_, i) => new Function('a', \`a = a * a + \${i};\`.repeat(1000)));
    for (const run of rare) run(0);
    const before = getHeapCodeStatistics().bytecode_and_metadata_size;
    let full = 0;
    new PerformanceObserver((list) => {
      full += list.getEntries().filter(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
    }).observe({ entryTypes: ['gc'] });
    while (full < 12) {
      globalThis.garbage = Buffer.allocUnsafeSlow(100e6);
      await new Promise(setImmediate);
    }
    console.log(getHeapCodeStatistics().bytecode_and_metadata_size / before);`;
  const args = ['--import', 'tsx', '--input-type=module', '-e', program];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(stderr).toBe('');
  return Number(stdout);
}

test('V8 keeps the bytecode of functions that run rarely', () => {
  expect(bytecodeLeft(false)).toBeLessThan(0.5);
  expect(bytecodeLeft(true)).toBeGreaterThan(0.8);
});

test('a V8 with two compilers begins late with the thorough one only on few processors', () => {
  const isLate = (v8: string, processors: number): boolean => flagsFor(v8, processors).join().includes('turbofan');
  expect([isLate('13.6.233', 2), isLate('13.6.233', 3), isLate('11.3.244', 2)]).toEqual([true, false, false]);
});
