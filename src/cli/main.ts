#!/usr/bin/env node
/** The program's entry: chooses the command. Each command loads only what it needs. */

import { writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import type { Runtime } from '../config/index.ts';
import { readText } from '../config/index.ts';
import { enableCompileCache } from './compile-cache.ts';
import { versionProblem } from './node-version.ts';
import type { ProgramIo } from './program-io.ts';

const STDOUT = 1;
const STDERR = 2;
const LINGER_MS = 500;

interface PackageJson {
  readonly version: string;
  readonly engines: { readonly node: string };
}

function runtime({ version }: PackageJson): Runtime {
  return {
    node: process.version,
    platform: process.platform,
    architecture: process.arch,
    version,
    // Empty in an image that was built without it.
    commit: process.env['WATCHRAFT_COMMIT'] || undefined,
  };
}

const IO: ProgramIo = {
  environment: process.env,
  readFile: readText,
  out: (text) => void writeSync(STDOUT, text),
  err: (text) => void writeSync(STDERR, text),
  isTerminal: isatty(STDERR),
  screen: isatty(STDOUT)
    ? () => ({ columns: process.stdout.columns || 80, rows: process.stdout.rows || 24 })
    : undefined,
};

async function main(): Promise<number> {
  const manifest = JSON.parse(readText(new URL('../../package.json', import.meta.url))) as PackageJson;
  const problem = versionProblem(process.version, manifest.engines.node);
  if (problem !== undefined) {
    IO.err(`${problem}\n`);
    return 1;
  }
  enableCompileCache();
  // Deprecations concern library authors, not readers of the log: grpc-js uses a peer's address where TLS expects a
  // host name.
  process.noDeprecation = true;
  if (process.argv[2] === 'snapshot') return await snapshot(process.argv.slice(3));
  const program = runtime(manifest);
  if (process.argv[2] === 'replica') return await replica(process.argv.slice(3), program);
  if (process.argv[2] === 'archive') return await archive(process.argv.slice(3), program);
  if (process.argv[2] === 'revert') return await revert(process.argv.slice(3));
  if (process.argv[2] === 'usage') return await usage(process.argv.slice(3));
  if (process.argv[2] === 'top') return await top(process.argv.slice(3));
  return await member(process.argv.slice(2), program);
}

async function member(argv: readonly string[], program: Runtime): Promise<number> {
  const { memberCommand } = await import('./member-command.ts');
  return await memberCommand(argv, program, IO);
}

async function snapshot(argv: readonly string[]): Promise<number> {
  const { snapshotProgram } = await import('./snapshot/snapshot-command.ts');
  return await snapshotProgram(argv, IO);
}

async function replica(argv: readonly string[], program: Runtime): Promise<number> {
  const { replicaCommand } = await import('./replica-command.ts');
  return await replicaCommand(argv, program, IO);
}

async function archive(argv: readonly string[], program: Runtime): Promise<number> {
  const { archiveCommand } = await import('./archive/archive-command.ts');
  return await archiveCommand(argv, program, IO);
}

async function revert(argv: readonly string[]): Promise<number> {
  const { revertCommand } = await import('./archive/revert-command.ts');
  return await revertCommand(argv, IO);
}

async function usage(argv: readonly string[]): Promise<number> {
  const { usageCommand } = await import('./usage/usage-command.ts');
  return await usageCommand(argv, IO);
}

async function top(argv: readonly string[]): Promise<number> {
  const { topCommand } = await import('./usage/top-command.ts');
  return await topCommand(argv, IO);
}

process.exitCode = await main();
// The process ends by itself when nothing is open. Anything that a failed start or a bug has left open must not keep it
// running, because a supervisor restarts it only after its end.
setTimeout(() => process.exit(), LINGER_MS).unref();
