import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '../..');

test('the built console has the licence of each package that it imports', () => {
  const directory = join(ROOT, 'src/console');
  const imported = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name) && name !== 'vite.config.ts')
    .flatMap((name) => [...readFileSync(join(directory, name), 'utf8').matchAll(/ from '((?:@[\w-]+\/)?\w[\w-]*)/g)])
    .map(([, name]) => name);
  expect(imported).toContain('preact');
  const lines = readFileSync(join(ROOT, 'dist/console/licenses.txt'), 'utf8').split('\n');
  expect(imported.filter((name = '') => !lines.includes(name))).toEqual([]);
});
