/** A LevelDB database with text keys. */

import type { ClassicLevel } from 'classic-level';

export type Level = ClassicLevel<string, Uint8Array>;
