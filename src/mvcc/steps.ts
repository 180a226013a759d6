/**
 * How much of a long operation is done in one step:
 *
 *     delete of 1000 keys    256 keys | 256 keys | 256 keys | 232 keys, result
 */

export { finish, type Steps } from '../base/index.ts';

/** Keys in a step: about a millisecond of deletes. */
export const KEYS_PER_STEP = 256;

/** A key whose record is read counts once more for every so many bytes of it. */
export const BYTES_PER_KEY = 2048;
