import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { versionProblem } from '../../src/cli/node-runtime.ts';

const { engines } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));

test.each(['v20.19.0', 'v20.20.2', 'v22.3.0', 'v23.0.0', 'v24.0.1'])('Node %s is supported', (node) => {
  expect(versionProblem(node, engines.node)).toBeUndefined();
});

// 21 and 22.0 to 22.2 lack process.getBuiltinModule.
test.each(['v18.20.5', 'v20.9.0', 'v21.7.3', 'v22.0.0', 'v22.2.0'])('Node %s is rejected', (node) => {
  expect(versionProblem(node, engines.node)).toMatch(
    `watchraft needs Node 20.19 or a later 20, or 22.3 or newer, and this is ${node}`,
  );
});
