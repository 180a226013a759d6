/**
 * What this member has repaired, and what it cannot repair at the moment. Every repair reports here, and the log, the
 * metrics and the console all show what is recorded here. It is kept in memory.
 */

import type { Clock, Logger } from '../../base/index.ts';
import type { BlockedRepair, RepairEvent } from '../../codec/index.ts';

export type RepairAction = 'rejoin' | 'promote' | 'compact' | 'defragment' | 'disarm';
export type Repair = 'rejoin' | 'promote' | 'space' | 'defragment';

/** Events that are kept for each action, so that frequent compactions do not push out a rejoin. */
const EVENTS_PER_ACTION_MAX = 5;
/** A repair counts as blocked for this long after its last attempt. A candidate that gives up does not report that. */
const BLOCKED_MS = 15_000;

export interface RepairStatus {
  /** Actions since the start of the member. */
  readonly counts: Readonly<Record<RepairAction, number>>;
  /** The latest actions, oldest first. */
  readonly events: readonly RepairEvent[];
  readonly blocked: readonly BlockedRepair[];
}

export class RepairJournal {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #counts = { rejoin: 0, promote: 0, compact: 0, defragment: 0, disarm: 0 };
  #events: readonly RepairEvent[] = [];
  readonly #blocked = new Map<Repair, { readonly reason: string; readonly at: number; readonly loggedAt: number }>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  get status(): RepairStatus {
    const blocked = [...this.#blocked].filter(([, { at }]) => this.#clock.now() - at < BLOCKED_MS);
    return {
      counts: this.#counts,
      events: this.#events,
      blocked: blocked.map(([repair, { reason }]) => ({ repair, reason })),
    };
  }

  done(action: RepairAction, what: string, reason: string): void {
    this.#counts[action]++;
    const dropped = this.#events.filter((event) => event.action === action).at(-EVENTS_PER_ACTION_MAX);
    const event = { atMs: Math.round(this.#clock.wall()), action, what, reason };
    this.#events = [...this.#events.filter((kept) => kept !== dropped), event];
    this.#logger.info('automatic repair', { action, what, reason });
  }

  /** To be called at each attempt. Logs a new reason, but at most one in BLOCKED_MS: candidates may take turns. */
  blocked(repair: Repair, reason: string): void {
    const at = this.#clock.now();
    const last = this.#blocked.get(repair);
    const isNew =
      last === undefined || at - last.at >= BLOCKED_MS || (last.reason !== reason && at - last.loggedAt >= BLOCKED_MS);
    if (isNew) this.#logger.warn('automatic repair cannot proceed', { repair, reason });
    this.#blocked.set(repair, isNew ? { reason, at, loggedAt: at } : { ...last, at });
  }

  unblocked(repair: Repair): void {
    this.#blocked.delete(repair);
  }
}
