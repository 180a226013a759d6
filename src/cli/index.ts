/** The commands. main.ts chooses one. The exports here are for deploy/health.mjs. */

/** @public */
export { parse, readText, sharedFlags } from '../config/index.ts';
/** @public */
export { readCredential } from '../tls/index.ts';
