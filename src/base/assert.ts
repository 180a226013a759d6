/**
 * Invariants. A broken invariant is a bug of watchraft, never a bad request. It stops the member (see ARCHITECTURE.md,
 * "Errors"), because continuing could lose data.
 */

export class InvariantError extends Error {
  override readonly name = 'InvariantError';
}

/**
 * Throws InvariantError unless `condition` holds. `message` says what was expected, with the values that broke it. On
 * a hot path, pass a function, so that the text is formatted only on failure.
 */
export function assert(condition: boolean, message: string | (() => string)): asserts condition {
  if (!condition) throw new InvariantError(typeof message === 'string' ? message : message());
}

/** For the default branch of a switch over a union: the compiler proves that it is never reached. */
export function unreachable(value: never): never {
  throw new InvariantError(`unreachable value: ${String(value)}`);
}

/**
 * A value that is known to exist. For array elements and map entries whose presence the surrounding code has
 * established.
 */
export function present<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new InvariantError(`missing: ${what}`);
  return value;
}
