/** The most expensive requests of the last minutes, in fixed memory. */

import type { Key } from '../../base/index.ts';
import { type ClientName, MINUTE_MS, MINUTES } from './account.ts';

const LISTED_MAX = 10;
/** The limit for one client and method. Without it, the puts of one slow group commit would fill the list. */
const ALIKE_MAX = 3;
/** For the cost of a request, so many bytes count like a millisecond. */
const BYTES_PER_MS = 100_000;

export interface ExpensiveRequest extends ClientName {
  readonly method: string;
  /** The range of its first operation, as in etcd's API. */
  readonly key: Key;
  readonly rangeEnd: Key;
  readonly latencyMs: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /** Milliseconds since 1970. */
  readonly time: number;
}

interface Ranked {
  /** The id of the client's account. */
  readonly client: string;
  readonly cost: number;
  readonly request: ExpensiveRequest;
}

export const costOf = (latencyMs: number, bytes: number): number => latencyMs + bytes / BYTES_PER_MS;

export class ExpensiveRequests {
  /** The newest minute first. In each, the most expensive request comes first. */
  #minutes: { readonly minute: number; ranking: readonly Ranked[] }[] = [];

  /** Whether such a request would be listed. It is called for every request, and allocates nothing. */
  admits(now: number, client: string, method: string, cost: number): boolean {
    const newest = this.#minutes[0];
    return newest?.minute !== Math.floor(now / MINUTE_MS) || fits(newest.ranking, client, method, cost);
  }

  add(now: number, client: string, request: ExpensiveRequest): void {
    const minute = Math.floor(now / MINUTE_MS);
    const added = { client, cost: costOf(request.latencyMs, request.bytesIn + request.bytesOut), request };
    const newest = this.#minutes[0];
    if (newest?.minute === minute) newest.ranking = rank([...newest.ranking, added]);
    else this.#minutes = [{ minute, ranking: [added] }, ...this.#minutes.slice(0, MINUTES - 1)];
  }

  /** The most expensive first. */
  list(now: number): readonly ExpensiveRequest[] {
    const recent = this.#minutes.filter(({ minute }) => minute > Math.floor(now / MINUTE_MS) - MINUTES);
    return rank(recent.flatMap(({ ranking }) => ranking)).map(({ request }) => request);
  }
}

function rank(candidates: readonly Ranked[]): readonly Ranked[] {
  const ranking: Ranked[] = [];
  for (const one of candidates.toSorted((a, b) => b.cost - a.cost)) {
    if (fits(ranking, one.client, one.request.method, one.cost)) ranking.push(one);
  }
  return ranking;
}

/** Whether the requests that cost at least as much leave a position for this one. */
function fits(ranking: readonly Ranked[], client: string, method: string, cost: number): boolean {
  if (cost <= (ranking[LISTED_MAX - 1]?.cost ?? -1)) return false;
  let alike = 0;
  for (const one of ranking) if (one.cost >= cost && one.client === client && one.request.method === method) alike++;
  return alike < ALIKE_MAX;
}
