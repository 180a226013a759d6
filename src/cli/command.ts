/** What all commands share: their input and output, --help, errors and exit codes. */

import { messageOf } from '../base/index.ts';
import { ConfigError, type Environment } from '../config/index.ts';

/** What a command gets from its process. */
export interface ProgramIo {
  readonly environment: Environment;
  readonly readFile: (path: string) => string;
  readonly out: (text: string) => void;
  readonly err: (text: string) => void;
  /** Whether `err` writes to a terminal. */
  readonly isTerminal?: boolean;
  /** The current size of the terminal that `out` writes to. Undefined if it is none. */
  readonly screen?: (() => Screen) | undefined;
}

export interface Screen {
  readonly columns: number;
  readonly rows: number;
}

export const EXIT_ERROR = 1;
const EXIT_BAD_FLAGS = 2;

interface Command {
  readonly name: string;
  readonly usage: string;
  readonly argv: readonly string[];
  readonly io: ProgramIo;
}

/** Resolves to the exit code. */
export async function runCommand({ name, usage, argv, io }: Command, run: () => Promise<number>): Promise<number> {
  if (argv.some((word) => /^--?h(?:elp)?$/.test(word))) {
    io.out(usage);
    return 0;
  }
  try {
    return await run();
  } catch (error) {
    const isBadLine = error instanceof ConfigError;
    io.err(`Error: ${messageOf(error)}${isBadLine ? `. See 'watchraft ${name} --help'.` : ''}\n`);
    return isBadLine ? EXIT_BAD_FLAGS : EXIT_ERROR;
  }
}
