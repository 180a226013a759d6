import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { WATCHRAFT_VERSION } from '../../src/base/index.ts';

const textOf = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

test('the package, the image and the changelog have the version that the server reports', () => {
  expect(JSON.parse(textOf('package.json')).version).toBe(WATCHRAFT_VERSION);
  expect(textOf('deploy/Dockerfile')).toContain(`WATCHRAFT_VERSION=${WATCHRAFT_VERSION}\n`);
  expect(/^## (.*)$/m.exec(textOf('CHANGELOG.md'))?.[1]).toBe(WATCHRAFT_VERSION);
});
