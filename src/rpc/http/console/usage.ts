/** The call `usage`: what fills the store below a prefix. Its fields are those of UsageQuery. */

import { type Clock, RequestError } from '../../../base/index.ts';
import type { Store, UsageQuery, UsageReport } from '../../../mvcc/index.ts';
import { Slices } from '../../../scheduler/index.ts';
import { prefixOf } from './children.ts';
import type { JsonFields } from './json-call.ts';

export const USAGE_DEPTH_MAX = 16;
export const USAGE_LIMIT_MAX = 1000;
const LIMIT_DEFAULT = 20;
/** Walks that run or wait. */
const WALKS_MAX = 64;

/** Runs one walk at a time, so that many requests take no more of the event loop than one. */
export class UsageWalks {
  readonly #clock: Clock;
  readonly #store: () => Store;
  #last: Promise<unknown> = Promise.resolve();
  #count = 0;

  constructor(clock: Clock, store: () => Store) {
    this.#clock = clock;
    this.#store = store;
  }

  /** Rejects with RequestError tooManyRequests. */
  async walk(fields: JsonFields): Promise<UsageReport> {
    if (this.#count === WALKS_MAX) throw new RequestError('tooManyRequests');
    this.#count++;
    const run = (): Promise<UsageReport> => this.#run(queryOf(fields));
    const report = this.#last.then(run, run).finally(() => this.#count--);
    this.#last = report;
    return await report;
  }

  async #run(query: UsageQuery): Promise<UsageReport> {
    const steps = this.#store().usageSteps(query);
    const slices = new Slices(this.#clock);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      if (slices.isOver) await slices.next();
    }
  }
}

function queryOf(fields: JsonFields): UsageQuery {
  const { depth, limit, since } = fields;
  return {
    prefix: prefixOf(fields),
    depth: within(depth, 1, USAGE_DEPTH_MAX),
    limit: within(limit, LIMIT_DEFAULT, USAGE_LIMIT_MAX),
    since: typeof since === 'number' ? since : undefined,
  };
}

function within(value: unknown, initial: number, max: number): number {
  return typeof value === 'number' ? Math.min(Math.max(Math.floor(value), 1), max) : initial;
}
