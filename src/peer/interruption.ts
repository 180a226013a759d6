/** Interrupts work that is done in steps: the caller that waits for a step is notified at once. */

export class Interruption {
  #error: Error | undefined;
  #reject: ((error: Error) => void) | undefined;

  /** Only the first call counts. */
  interrupt(error: Error): void {
    if (this.#error !== undefined) return;
    this.#error = error;
    this.#reject?.(error);
  }

  /** Resolves like `step`. Rejects at an interruption, even if the step never ends. One step at a time. */
  unless<T>(step: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      if (this.#error !== undefined) reject(this.#error);
      step.then(resolve, reject);
    });
  }
}
