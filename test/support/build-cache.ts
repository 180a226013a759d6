/** Programs that take minutes to build. They are built once, in ~/.cache/watchraft. */

import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { runProgram } from './run-program.ts';

const CACHE = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'watchraft');
export const BUILD_WITHIN_MS = 900_000;

/**
 * Resolves to the directory of that name. If it is missing, `build` fills a new one, which is renamed when complete.
 */
export async function cachedBuild(name: string, build: (directory: string) => Promise<void>): Promise<string> {
  const directory = join(CACHE, name);
  if (existsSync(directory)) return directory;
  await mkdir(CACHE, { recursive: true });
  const unfinished = await mkdtemp(`${directory}.`);
  try {
    await build(unfinished);
    // Another process may have finished first.
    if (!existsSync(directory)) await rename(unfinished, directory);
  } finally {
    await rm(unfinished, { recursive: true, force: true });
  }
  return directory;
}

/** Runs one command of a build. Rejects with its output if it fails. */
export async function buildStep(cwd: string, program: string, ...args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await runProgram(program, args, { cwd, withinMs: BUILD_WITHIN_MS });
  if (code !== 0) throw new Error(`${program} ${args.join(' ')} exited with ${code}:\n${stdout}${stderr}`);
}
