/** The counters of one client, in rings of fixed size: one slot for each of the last minutes and seconds. */

import type { Key } from '../../base/index.ts';
import { METHOD_TABLE } from '../method-table.ts';
import { shortNameOf } from './subject.ts';

export const METHOD_NAMES: readonly string[] = Array.from(METHOD_TABLE.keys(), shortNameOf);

export const MINUTE_MS = 60_000;
/** The current minute and those before it. */
export const MINUTES = 5;
/** Rates are averages over the current second and those before it. */
const SECONDS = 3;

// The numbers of a slot. Only those of minutes go beyond BYTES_OUT.
const STAMP = 0;
const REQUESTS = 1;
const BYTES_IN = 2;
const BYTES_OUT = 3;
const ERRORS = 4;
const TIMED = 5;
const LATENCY_SUM = 6;
const LATENCY_MAX = 7;
const BY_METHOD = 8;
const SECOND_NUMBERS = BYTES_OUT + 1;
const MINUTE_NUMBERS: number = BY_METHOD + METHOD_NAMES.length;

/** Keys of recent requests that are kept, and the least time between two. */
const SAMPLES = 8;
const SAMPLE_MS = 250;

export interface ClientName {
  readonly user: string;
  /** Without the port, so that all connections of a client count together. */
  readonly address: string;
  readonly agent: string;
}

export interface ClientReport extends ClientName {
  readonly requests: number;
  readonly requestsByMethod: Readonly<Record<string, number>>;
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly errors: number;
  readonly latencyMeanMs: number;
  readonly latencyMaxMs: number;
  readonly requestsPerSecond: number;
  readonly bytesInPerSecond: number;
  readonly bytesOutPerSecond: number;
  readonly watches: number;
  readonly leases: number;
  /** The longest prefix, up to a slash, that most of its recent requests had. */
  readonly prefix: Key;
}

export const idOf = ({ user, address, agent }: ClientName): string => JSON.stringify([user, address, agent]);

export class Account {
  readonly name: ClientName;
  readonly id: string;
  readonly #minutes = new Float64Array(MINUTES * MINUTE_NUMBERS);
  readonly #seconds = new Float64Array(SECONDS * SECOND_NUMBERS);
  readonly #samples: Key[] = [];
  #sampledAt = Number.NEGATIVE_INFINITY;
  /** The current slots, and when the one for the second ends. */
  #minute = 0;
  #second = 0;
  #secondEndsAt = Number.NEGATIVE_INFINITY;
  watches = 0;
  /** The account that has taken over its counts. */
  mergedInto: Account | undefined = undefined;

  constructor(name: ClientName) {
    this.name = name;
    this.id = idOf(name);
  }

  /** `method` is an index into METHOD_NAMES. */
  request(now: number, method: number, bytes: number): void {
    this.#advance(now);
    add(this.#minutes, this.#minute + REQUESTS, 1);
    add(this.#minutes, this.#minute + BY_METHOD + method, 1);
    add(this.#minutes, this.#minute + BYTES_IN, bytes);
    add(this.#seconds, this.#second + REQUESTS, 1);
    add(this.#seconds, this.#second + BYTES_IN, bytes);
  }

  sent(now: number, bytes: number): void {
    this.#advance(now);
    add(this.#minutes, this.#minute + BYTES_OUT, bytes);
    add(this.#seconds, this.#second + BYTES_OUT, bytes);
  }

  failed(now: number): void {
    this.#advance(now);
    add(this.#minutes, this.#minute + ERRORS, 1);
  }

  took(now: number, latencyMs: number): void {
    this.#advance(now);
    const at = this.#minute;
    add(this.#minutes, at + TIMED, 1);
    add(this.#minutes, at + LATENCY_SUM, latencyMs);
    if (latencyMs > (this.#minutes[at + LATENCY_MAX] as number)) this.#minutes[at + LATENCY_MAX] = latencyMs;
  }

  wantsSample(now: number): boolean {
    return now - this.#sampledAt >= SAMPLE_MS;
  }

  sample(now: number, key: Key | undefined): void {
    this.#sampledAt = now;
    if (key !== undefined && this.#samples.push(key) > SAMPLES) this.#samples.shift();
  }

  /** Requests of the last minutes and open watches. The client with the least is the first to lose its account. */
  weight(now: number): number {
    return this.#minuteSum(now, REQUESTS) + this.watches;
  }

  /** Hands over the counts of the last minutes. */
  mergeInto(other: Account, now: number): void {
    merge(this.#minutes, other.#minutes, MINUTE_NUMBERS, Math.floor(now / MINUTE_MS));
    merge(this.#seconds, other.#seconds, SECOND_NUMBERS, Math.floor(now / 1000));
    other.watches += this.watches;
    this.mergedInto = other;
  }

  rate(now: number, number: number = REQUESTS): number {
    const slots = slotsOf(this.#seconds, SECOND_NUMBERS, Math.floor(now / 1000));
    return sumOf(this.#seconds, slots, number) / (SECONDS - 1 + (now % 1000) / 1000);
  }

  report(now: number, leases: number): ClientReport {
    const slots = slotsOf(this.#minutes, MINUTE_NUMBERS, Math.floor(now / MINUTE_MS));
    const sum = (number: number): number => sumOf(this.#minutes, slots, number);
    const byMethod = METHOD_NAMES.map((name, method) => [name, sum(BY_METHOD + method)] as const);
    return {
      ...this.name,
      requests: sum(REQUESTS),
      requestsByMethod: Object.fromEntries(byMethod.filter(([, count]) => count > 0).sort((a, b) => b[1] - a[1])),
      bytesIn: sum(BYTES_IN),
      bytesOut: sum(BYTES_OUT),
      errors: sum(ERRORS),
      latencyMeanMs: sum(LATENCY_SUM) / Math.max(1, sum(TIMED)),
      latencyMaxMs: Math.max(0, ...slots.map((at) => this.#minutes[at + LATENCY_MAX] as number)),
      requestsPerSecond: this.rate(now),
      bytesInPerSecond: this.rate(now, BYTES_IN),
      bytesOutPerSecond: this.rate(now, BYTES_OUT),
      watches: this.watches,
      leases,
      prefix: commonPrefixOf(this.#samples),
    };
  }

  #minuteSum(now: number, number: number): number {
    return sumOf(this.#minutes, slotsOf(this.#minutes, MINUTE_NUMBERS, Math.floor(now / MINUTE_MS)), number);
  }

  #advance(now: number): void {
    if (now < this.#secondEndsAt) return;
    const second = Math.floor(now / 1000);
    this.#secondEndsAt = (second + 1) * 1000;
    this.#second = slotFor(this.#seconds, SECOND_NUMBERS, second);
    this.#minute = slotFor(this.#minutes, MINUTE_NUMBERS, Math.floor(now / MINUTE_MS));
  }
}

function add(ring: Float64Array, at: number, value: number): void {
  ring[at] = (ring[at] as number) + value;
}

/** The offset of the slot for a minute or second. It is emptied if it was that of an earlier one. */
function slotFor(ring: Float64Array, numbers: number, stamp: number): number {
  const at = (stamp * numbers) % ring.length;
  if (ring[at + STAMP] !== stamp) ring.fill(0, at, at + numbers)[at + STAMP] = stamp;
  return at;
}

/** The offsets of the slots that are not outdated. */
function slotsOf(ring: Float64Array, numbers: number, stamp: number): number[] {
  const slots: number[] = [];
  for (let at = 0; at < ring.length; at += numbers) {
    const own = ring[at + STAMP] as number;
    const wasUsed = (own * numbers) % ring.length === at;
    if (wasUsed && own > stamp - ring.length / numbers) slots.push(at);
  }
  return slots;
}

function merge(from: Float64Array, into: Float64Array, numbers: number, stamp: number): void {
  for (const at of slotsOf(from, numbers, stamp)) {
    const to = slotFor(into, numbers, from[at + STAMP] as number);
    for (let i = REQUESTS; i < numbers; i++) {
      const [own, other] = [from[at + i] as number, into[to + i] as number];
      into[to + i] = i === LATENCY_MAX ? Math.max(own, other) : own + other;
    }
  }
}

function sumOf(ring: Float64Array, slots: readonly number[], number: number): number {
  return slots.reduce((sum, at) => sum + (ring[at + number] as number), 0);
}

/** Any prefix that more than half of the keys share is one of their median. */
function commonPrefixOf(keys: readonly Key[]): Key {
  const median = keys.toSorted()[keys.length >> 1] ?? '';
  let common = '';
  for (let end = median.indexOf('/') + 1; end > 0; end = median.indexOf('/', end) + 1) {
    const prefix = median.slice(0, end);
    if (2 * keys.filter((key) => key.startsWith(prefix)).length <= keys.length) break;
    common = prefix;
  }
  return common;
}
