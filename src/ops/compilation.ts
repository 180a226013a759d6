/**
 * Makes V8 optimize the code of a server sooner.
 *
 * V8 interprets a function first, and optimizes it after hundreds or thousands of calls. What a member does once for
 * each turn of its event loop gets there only after ten thousand single writes. Until then a write takes up to three
 * times the CPU time.
 *
 * From its release 12 on, V8 has two optimizing compilers. The quick one begins early. The thorough one pays off only
 * after thousands of single writes. On few processors it takes its time from the event loop, so there it begins late.
 *
 * V8 also drops the bytecode of functions that have not run for six full collections. A follower that is elected after
 * days would have to parse all that a leader does. The bytecode of a whole member takes 3 MB, so it is kept.
 */

import { availableParallelism } from 'node:os';
import { setFlagsFromString } from 'node:v8';

const V8_WITH_QUICK_COMPILER = 12;
const FEW_PROCESSORS = 2;

/** Bytes of a function that are executed before V8 looks whether to optimize it. */
const EARLIER_V8 = ['--interrupt-budget=15000'];
/** Calls of a function before the quick compiler takes it, at first and after it has met a new type. */
const LATER_V8 = ['--invocation-count-for-maglev=50', '--minimum-invocations-after-ic-update=50'];
/** Calls before the thorough one does. */
const LATER_V8_ON_FEW_PROCESSORS = '--invocation-count-for-turbofan=10000';
/** The highest age that V8 counts. Unlike --no-flush-bytecode, this is safe to set while V8 marks the heap. */
const KEEP_BYTECODE = '--bytecode-old-age=65535';

/**
 * For the whole process, so only for a process that does nothing else. Call it when the modules are loaded: what loads
 * them is not worth compiling.
 */
export function compileSooner(): void {
  for (const flag of flagsFor(process.versions.v8, availableParallelism())) setFlagsFromString(flag);
  setFlagsFromString(KEEP_BYTECODE);
}

export function flagsFor(v8Version: string, processors: number): readonly string[] {
  if (Number.parseInt(v8Version, 10) < V8_WITH_QUICK_COMPILER) return EARLIER_V8;
  return processors > FEW_PROCESSORS ? LATER_V8 : [...LATER_V8, LATER_V8_ON_FEW_PROCESSORS];
}
