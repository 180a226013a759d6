/** Where an archive is stored: a flat set of named files. Names are relative and have '/' between their parts. */

import type { Bytes } from '../../base/index.ts';

export interface Listed {
  readonly name: string;
  readonly bytes: number;
}

export interface Target {
  /** The path or URL, for messages. */
  readonly location: string;
  /** Creates or replaces a file. Readers see all of it or none. Resolves when it is durable. */
  put(name: string, content: Bytes): Promise<void>;
  /** Undefined if there is no such file. */
  get(name: string): Promise<Bytes | undefined>;
  /** All files, in any order. */
  list(): AsyncIterable<Listed>;
  /** Does nothing if there is no such file. */
  remove(name: string): Promise<void>;
}

/** Ends the name of a file that a write left behind when its process was killed. */
export const UNFINISHED_SUFFIX = '.unfinished';
