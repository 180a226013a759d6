/**
 * Memory for the data of log entries. The log keeps entries for long and drops them in order, so they share slabs with
 * each other and with nothing else. In Node's pool of Buffers, each entry could keep 8 kB of other messages alive.
 */

import { Slab } from '../base/index.ts';

export const entryMemory: Slab = new Slab();
