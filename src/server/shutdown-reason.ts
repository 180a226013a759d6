/** Signals the start of a shutdown, and carries its cause. */

import type { Logger } from '../base/index.ts';

const SIGNALS: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT'];

/** A running server ends by a signal or a call of `end` (undefined), or by an error. */
export class ShutdownReason {
  readonly begun: Promise<Error | undefined>;
  #end: (failure: Error | undefined) => void = () => undefined;
  readonly #onSignal: (signal: NodeJS.Signals) => void;

  readonly #signals: readonly NodeJS.Signals[];

  /** An embedded server passes no `signals`, because they belong to the program around it. */
  constructor(logger: Logger, signals: readonly NodeJS.Signals[] = SIGNALS) {
    this.#signals = signals;
    this.begun = new Promise((resolve) => {
      this.#end = resolve;
    });
    this.#onSignal = (signal) => {
      logger.info('received signal; shutting down', { signal });
      this.#end(undefined);
    };
    for (const signal of signals) process.on(signal, this.#onSignal);
  }

  end(): void {
    this.#end(undefined);
  }

  fail(error: Error): void {
    this.#end(error);
  }

  /** The result of `work`; undefined if a signal comes first. Rejects if an error ends the server first. */
  async unless<T>(work: Promise<T>): Promise<T | undefined> {
    const first = await Promise.race([work.then((value) => ({ value })), this.begun]);
    if (first instanceof Error) throw first;
    return first?.value;
  }

  close(): void {
    for (const signal of this.#signals) process.off(signal, this.#onSignal);
  }
}
