/**
 * Lets a reader leave a generator that waits for its next value:
 *
 *     Readable.from(client.watch('a')).destroy()          next() waits for an event, and return() is called
 *
 * A generator looks at `return` only when its next value has come, which may be never.
 */

/** Calls `leave` before the generator learns that its reader leaves. It must end what the generator waits for. */
export function cancellable<T>(
  generator: AsyncGenerator<T, void, undefined>,
  leave: () => void,
): AsyncGenerator<T, void, undefined> {
  const end = generator.return.bind(generator);
  const fail = generator.throw.bind(generator);
  generator.return = (value) => {
    leave();
    return end(value);
  };
  generator.throw = (error) => {
    leave();
    return fail(error);
  };
  return generator;
}
