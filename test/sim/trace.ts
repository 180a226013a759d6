/**
 * Records what happened: the last lines, or all of them, and a number computed from all of them. Two runs with the same
 * number are the same. A line is formatted only when it is read.
 */

import type { Logger } from '../../src/base/index.ts';

/** Lines kept unless all are. */
const LINES_KEPT = 3000;

export class Trace {
  readonly #now: () => number;
  readonly #keepsAll: boolean;
  #lines: { readonly at: number; readonly line: string | (() => string) }[] = [];
  #digest = 0x811c9dc5;

  constructor(now: () => number, keepsAll: boolean) {
    this.#now = now;
    this.#keepsAll = keepsAll;
  }

  /** `line`: what happened; of one that costs to put together, `summary` must distinguish it from others. */
  note(line: string | (() => string), summary: string = typeof line === 'string' ? line : ''): void {
    const at = this.#now();
    this.#mix(`${at} ${summary}`);
    this.#lines.push({ at, line });
    if (!this.#keepsAll && this.#lines.length > 2 * LINES_KEPT) this.#lines = this.#lines.slice(-LINES_KEPT);
  }

  /** A logger that records the messages of a process while it runs. */
  logger(name: string, isRunning: () => boolean): Logger {
    const log = (message: string, fields?: Readonly<Record<string, unknown>>): void => {
      if (isRunning()) this.note(() => `${name}   "${message}" ${describeFields(fields)}`, message);
    };
    const logger: Logger = {
      debug: () => undefined,
      info: log,
      warn: log,
      error: log,
      fatal: log,
      child: () => logger,
      named: () => logger,
    };
    return logger;
  }

  get digest(): number {
    return this.#digest >>> 0;
  }

  /** The last `count` lines. */
  tail(count: number): string[] {
    return this.#lines
      .slice(-count)
      .map(({ at, line }) => `${at.toFixed(1).padStart(9)}  ${typeof line === 'string' ? line : line()}`);
  }

  /** FNV-1a. */
  #mix(text: string): void {
    for (let i = 0; i < text.length; i++) this.#digest = Math.imul(this.#digest ^ text.charCodeAt(i), 0x01000193);
  }
}

function describeFields(fields: Readonly<Record<string, unknown>> = {}): string {
  return Object.entries(fields)
    .map(([name, value]) => `${name}=${value instanceof Error ? value.message : String(value)}`)
    .join(' ');
}
