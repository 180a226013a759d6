/** Options for a backend that writes each commit at once, as most tests want it. */

import { RealClock } from '../../src/clock/index.ts';
import type { BackendOptions } from '../../src/storage/index.ts';

export const UNBATCHED: Pick<BackendOptions, 'clock' | 'batchIntervalMs'> = {
  clock: new RealClock(),
  batchIntervalMs: 0,
};
