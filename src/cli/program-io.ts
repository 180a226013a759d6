/** What a command gets from its process. */

import type { Environment } from '../config/index.ts';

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
