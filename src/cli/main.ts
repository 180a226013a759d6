#!/usr/bin/env node
/** The program's entry: chooses the command. Each command loads only what it needs. */

import { writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { type Runtime, readText } from '../config/index.ts';
import type { ProgramIo } from './command.ts';
import { enableCompileCache, versionProblem } from './node-runtime.ts';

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
  return await run(process.argv.slice(2), runtime(manifest));
}

async function run(argv: readonly string[], program: Runtime): Promise<number> {
  const [command = '', ...rest] = argv;
  switch (command) {
    case 'snapshot':
      return (await import('./snapshot/snapshot-command.ts')).snapshotProgram(rest, IO);
    case 'replica':
      return (await import('./replica-command.ts')).replicaCommand(rest, program, IO);
    case 'archive':
      return (await import('./archive/archive-command.ts')).archiveCommand(rest, program, IO);
    case 'revert':
      return (await import('./archive/revert-command.ts')).revertCommand(rest, IO);
    case 'usage':
      return (await import('./usage/usage-command.ts')).usageCommand(rest, IO);
    case 'top':
      return (await import('./usage/top-command.ts')).topCommand(rest, IO);
    default:
      return (await import('./member-command.ts')).memberCommand(argv, program, IO);
  }
}

process.exitCode = await main();
// The process ends by itself when nothing is open. Anything that a failed start or a bug has left open must not keep it
// running, because a supervisor restarts it only after its end.
setTimeout(() => process.exit(), LINGER_MS).unref();
