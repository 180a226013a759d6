/** Earlier releases of watchraft, built from this repository's history. */

import { join, resolve } from 'node:path';
import { buildStep, cachedBuild } from './build-cache.ts';

const TOP = resolve(import.meta.dirname, '../..');
const COMMITS = { '0.1.0': 'ff8f6fb', '0.2.0': 'd127049' };

/** Resolves to the command that starts that release. The first call takes a minute. */
export async function releaseCommand(version: keyof typeof COMMITS): Promise<readonly [string, string]> {
  const built = await cachedBuild(`release-${version}`, async (directory) => {
    await buildStep(TOP, 'git', 'archive', '--output', join(directory, 'source.tar'), COMMITS[version]);
    await buildStep(directory, 'tar', '-xf', 'source.tar');
    await buildStep(directory, 'npm', 'ci');
  });
  return [process.execPath, join(built, 'dist/cli/main.js')];
}
