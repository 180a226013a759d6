/**
 * Shares one time slice per event-loop iteration among many short tasks. Each task is cheap, but thousands may arrive
 * together, such as the watches of all clients after a restart. Tasks that miss the slice wait, in order of arrival:
 *
 *     arrives    |a b c d e : f g|           : h|
 *     runs       |a b c d e      | f g h        |
 *                 iteration 1      iteration 2
 *
 * Each kind of work has a Scheduler of its own, so that none starves another: reading HTTP/2 frames, writing sockets,
 * watch requests, watch responses, and parsing JSON requests.
 */

import { type Clock, Fifo, SLICE_MS } from '../base/index.ts';

/** Must not throw. */
type Task = () => void;

export class Scheduler {
  readonly #clock: Clock;
  /** Bounded by the callers: a connection or a stream has few tasks waiting. */
  readonly #tasks = new Fifo<Task>();
  /** When the waiting tasks run next. */
  #wake: 'never' | 'soon' | 'nextIteration' = 'never';
  /** The end of the slice. Undefined while idle. */
  #deadline: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The number of tasks that wait. */
  get size(): number {
    return this.#tasks.length;
  }

  /** Whether the slice has time left. Begins a slice if none is running. */
  hasTime(): boolean {
    this.#wakeNextIteration();
    if (this.#deadline !== undefined) return this.#clock.now() < this.#deadline;
    this.#deadline = this.#clock.now() + SLICE_MS;
    return true;
  }

  /** Whether a new task may run now, without overtaking one that waits. */
  isFree(): boolean {
    return this.#tasks.length === 0 && this.hasTime();
  }

  /** Runs the task now if the scheduler is free, else in a later slice. */
  run(task: Task): void {
    if (this.isFree()) task();
    else this.defer(task);
  }

  /** Like run, for work that has a result or may throw. */
  call<T>(work: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.run(() => {
        try {
          resolve(work());
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  /** Queues the task behind those that wait. They run when pending I/O was handled. */
  defer(task: Task): void {
    this.#tasks.push(task);
    this.#wakeNextIteration();
  }

  /**
   * Like defer, but an idle scheduler does not wait for the event loop: it runs the queue from `afterCurrentWork`,
   * which is queueMicrotask or process.nextTick. This batches the output of a callback without adding latency.
   */
  soon(task: Task, afterCurrentWork: (callback: () => void) => void): void {
    this.#tasks.push(task);
    if (this.#wake !== 'never') return;
    this.#wake = 'soon';
    afterCurrentWork(() => this.#runTasks());
  }

  #wakeNextIteration(): void {
    if (this.#wake === 'nextIteration') return;
    this.#wake = 'nextIteration';
    this.#clock.after(0, () => {
      this.#wake = 'soon';
      this.#runTasks();
    });
  }

  #runTasks(): void {
    const deadline = this.#clock.now() + SLICE_MS;
    this.#deadline = deadline;
    do this.#tasks.shift()?.();
    while (this.#tasks.length > 0 && this.#clock.now() < deadline);
    if (this.#tasks.length > 0) this.#wakeNextIteration();
    if (this.#wake === 'nextIteration') return;
    this.#wake = 'never';
    this.#deadline = undefined;
  }
}
