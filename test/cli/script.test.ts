/** A script does the same with its bytecode, without it, and with bytecode that does not fit. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { bytecodePath, loadScript, saveBytecode } from '../../src/cli/script.ts';
import { runProgram } from '../support/run-program.ts';
import { makeTemporaryDirectory, removeDirectory } from '../support/temporary-directory.ts';

let directory = '';
let path = '';

beforeEach(async () => {
  directory = await makeTemporaryDirectory();
  path = join(directory, 'script.cjs');
  writeFileSync(path, 'exports.answer = 41;');
});

afterEach(() => removeDirectory(directory));

test('bytecode is used once it is saved', () => {
  expect(loadScript(join(directory, 'missing.cjs'))).toBeUndefined();
  expect(loadScript(path)).toEqual({ exports: { answer: 41 }, hadBytecode: false });
  saveBytecode(path);
  expect(loadScript(path)).toEqual({ exports: { answer: 41 }, hadBytecode: true });
});

test('a changed source of the same length runs as it is written', () => {
  saveBytecode(path);
  writeFileSync(path, 'exports.answer = 42;');
  expect(loadScript(path)).toEqual({ exports: { answer: 42 }, hadBytecode: false });
});

test.each([
  ['empty', () => Buffer.alloc(0)],
  ['cut', (file: Buffer) => file.subarray(0, -8)],
  ['changed', (file: Buffer) => file.fill('x', file.indexOf('answer'), file.indexOf('answer') + 1)],
])('bytecode that is %s is not used', (_, damage) => {
  saveBytecode(path);
  writeFileSync(bytecodePath(path), damage(readFileSync(bytecodePath(path))));
  expect(loadScript(path)).toEqual({ exports: { answer: 41 }, hadBytecode: false });
});

test('a file that is loaded on demand gets the same script, not a second one', () => {
  writeFileSync(path, 'exports.later = () => require("./later.cjs");');
  writeFileSync(join(directory, 'later.cjs'), 'module.exports = require("./script.cjs");');
  const exported = loadScript(path)?.exports as { later: () => unknown };
  expect(exported.later()).toBe(exported);
});

test.each([
  ['--v8-pool-size=0', true],
  ['--no-opt', false],
])('with node %s the built member runs from its bytecode: %s', async (flag, hadBytecode) => {
  const program = `import { loadScript } from './src/cli/script.ts';
    const { exports, hadBytecode } = loadScript(process.cwd() + '/dist/bundle/member.cjs');
    console.log(JSON.stringify([typeof exports.memberCommand, hadBytecode]));`;
  const { stdout } = await runProgram(process.execPath, [flag, '--import=tsx', '--input-type=module', '-e', program]);
  expect(JSON.parse(stdout)).toEqual(['function', hadBytecode]);
});
