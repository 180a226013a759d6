/**
 * Counts what each client does, in fixed memory. It is always on. A call costs one lookup by its connection and a few
 * additions; its request is decoded only if it is sampled or among the most expensive.
 *
 * When all accounts are in use, a quiet client's counts move to the account of "others", so no request is lost.
 */

import {
  type Bytes,
  bytesOf,
  type Clock,
  EMPTY_BYTES,
  KEY_INFINITY,
  type Key,
  keyOf,
  Recent,
  Status,
} from '../../base/index.ts';
import { type EncodedMessage, lengthOf } from '../../codec/index.ts';
import type { Call, CallContext, CallStatus } from '../../wire/index.ts';
import { Account, type ClientName, type ClientReport, idOf, METHOD_NAMES } from './account.ts';
import { costOf, type ExpensiveRequest, ExpensiveRequests } from './expensive-requests.ts';
import { hashOfField, numberField } from './peek.ts';
import { type SubjectReader, shortNameOf, subjectReader } from './subject.ts';
import type { MethodTap, StreamTap } from './tap.ts';

export const ACCOUNTS_MAX = 1024;
/** The account that is given up is the quietest of so many. */
const EVICTION_CANDIDATES = 8;
const CONNECTIONS_MAX = 4096;
const CONNECTIONS_BYTES_MAX: number = 4 * 1024 * 1024;
const LEASES_MAX = 16_384;
/** While the table of leases is full, expired ones are looked for this often. */
const LEASE_SWEEP_MS = 10_000;
const CLIENTS_REPORTED_MAX = 100;
/** Requests of a stream that may wait for its account. */
const EARLY_MAX = 16;
/** Names and keys are cut to this length. */
const TEXT_LENGTH_MAX = 256;

/** Their duration says nothing about load: they wait for other clients. */
const WAITING: ReadonlySet<string> = new Set(['Lock', 'Campaign', 'Observe', 'HealthWatch', 'Watch', 'LeaseKeepAlive']);

// Field numbers of LeaseRevokeRequest, of the responses to LeaseGrant and LeaseKeepAlive, and of WatchResponse.
const REVOKED_ID = 1;
const LEASE_ID = 2;
const LEASE_TTL = 3;
const CREATED = 3;
const CANCELED = 4;

export interface ClientsReport {
  /** Clients with an account. Only the busiest are listed. */
  readonly total: number;
  readonly clients: readonly ClientReport[];
  readonly expensive: readonly ExpensiveRequest[];
}

export interface AccountingOptions {
  readonly clock: Clock;
  /** The user or certificate name of a call; '' if it has none. */
  readonly userOf: (call: CallContext) => string;
  /** --max-txn-ops */
  readonly txnOpsMax: number;
}

interface Metered {
  readonly name: string;
  readonly index: number;
  readonly isTimed: boolean;
  readonly subjectOf: SubjectReader;
}

interface ConnectionAccount {
  readonly token: string | undefined;
  readonly agent: string | undefined;
  readonly account: Account;
}

export class Accounting {
  readonly #options: AccountingOptions;
  readonly #accounts = new Map<string, Account>();
  readonly #others = new Account({ user: '', address: '(others)', agent: '' });
  readonly #connections = new Recent<string, ConnectionAccount>(CONNECTIONS_MAX, CONNECTIONS_BYTES_MAX);
  /** By the hash of a lease's id: who has granted or renewed it last. */
  readonly #leases = new Map<number, { holder: string; endsAt: number }>();
  #leasesSweptAt = Number.NEGATIVE_INFINITY;
  readonly #expensive = new ExpensiveRequests();

  constructor(options: AccountingOptions) {
    this.#options = options;
  }

  readonly tap = (fullName: string): MethodTap<number> => {
    const { clock, txnOpsMax } = this.#options;
    const name = shortNameOf(fullName);
    const subjectOf = subjectReader(name, txnOpsMax);
    const method = { name, index: METHOD_NAMES.indexOf(name), isTimed: !WAITING.has(name), subjectOf };
    return {
      tapStream: (call) => this.#streamTap(method, call),
      begin: () => clock.now(),
      finished: ({ context, request = EMPTY_BYTES }, begunAt, status, response) => {
        const now = clock.now();
        const account = this.#accountOf(context, now);
        const bytesOut = response === undefined ? 0 : lengthOf(response);
        account.request(now, method.index, request.length);
        account.sent(now, bytesOut);
        if (response === undefined) account.failed(now);
        else if (name === 'LeaseGrant') this.#leaseRenewed(account, response, now);
        if (name === 'LeaseRevoke' && status.code === Status.ok) this.#leases.delete(hashOfField(request, REVOKED_ID));
        if (method.isTimed) this.#finished(account, method, request, bytesOut, now - begunAt, now);
      },
    };
  };

  report(): ClientsReport {
    const now = this.#options.clock.now();
    const leases = this.#leasesByHolder(now);
    const leasesOf = ({ id }: Account): number => leases.get(id) ?? 0;
    const active = [...this.#accounts.values(), this.#others]
      .map((account) => ({ account, rate: account.rate(now), weight: account.weight(now) + leasesOf(account) }))
      .filter(({ weight }) => weight > 0)
      .sort((a, b) => b.rate - a.rate || b.weight - a.weight);
    const clients = active.slice(0, CLIENTS_REPORTED_MAX).map(({ account }) => account.report(now, leasesOf(account)));
    return { total: active.length, clients, expensive: this.#expensive.list(now) };
  }

  /** Each message of the client counts as a request. */
  #streamTap(method: Metered, { context, request }: Call): StreamTap {
    const { clock } = this.#options;
    const begunAt = clock.now();
    let own: Account | undefined;
    /** The sizes of the requests before the first response: a JWT has not been verified when they arrive. */
    let early = request === undefined ? [] : [request.length];
    let bytesOut = 0;
    let watches = 0;
    const accountAt = (now: number): Account => {
      own = own === undefined ? this.#accountOf(context, now) : (own.mergedInto ?? own);
      if (early.length === 0) return own;
      for (const bytes of early) own.request(now, method.index, bytes);
      early = [];
      return own;
    };
    return {
      received: ({ length }) => {
        const now = clock.now();
        if (own === undefined && early.length < EARLY_MAX) early.push(length);
        else accountAt(now).request(now, method.index, length);
      },
      sent: (message) => {
        const now = clock.now();
        const account = accountAt(now);
        const bytes = lengthOf(message);
        account.sent(now, bytes);
        bytesOut += bytes;
        if (method.name === 'LeaseKeepAlive') this.#leaseRenewed(account, message, now);
        if (method.name !== 'Watch') return;
        const change = Math.max(-watches, numberField(message, CREATED) - numberField(message, CANCELED));
        watches += change;
        account.watches += change;
      },
      ended: (status) => {
        const now = clock.now();
        const account = accountAt(now);
        account.watches -= watches;
        if (isFailure(status)) account.failed(now);
        if (method.isTimed) this.#finished(account, method, request ?? EMPTY_BYTES, bytesOut, now - begunAt, now);
      },
    };
  }

  #finished(account: Account, method: Metered, request: Bytes, bytesOut: number, latencyMs: number, now: number): void {
    account.took(now, latencyMs);
    if (account.wantsSample(now)) {
      const key = method.subjectOf(request).keys[0]?.range.key;
      account.sample(now, key === undefined ? undefined : cutKey(key));
    }
    if (!this.#expensive.admits(now, account.id, method.name, costOf(latencyMs, request.length + bytesOut))) return;
    const { key = '', end = '' } = method.subjectOf(request).keys[0]?.range ?? {};
    this.#expensive.add(now, account.id, {
      ...account.name,
      method: method.name,
      key: cutKey(key),
      rangeEnd: end === KEY_INFINITY ? '\0' : cutKey(end),
      latencyMs,
      bytesIn: request.length,
      bytesOut,
      time: this.#options.clock.wall(),
    });
  }

  #accountOf(call: CallContext, now: number): Account {
    const { metadata, peer } = call;
    const { userOf } = this.#options;
    const token = metadata.get('token') ?? metadata.get('authorization');
    const agent = metadata.get('user-agent');
    const known = this.#connections.get(peer);
    if (known !== undefined && known.token === token && known.agent === agent) {
      const { account } = known;
      const hasGotUser = token !== undefined && account.name.user === '' && userOf(call) !== '';
      if (account.mergedInto === undefined && !hasGotUser) return account;
    }
    const address = peer.replace(/:\d+$/, '');
    const account = this.#accountNamed({ user: cutText(userOf(call)), address, agent: cutText(agent ?? '') }, now);
    this.#connections.set(peer, { token, agent, account }, (token?.length ?? 0) + (agent?.length ?? 0));
    return account;
  }

  #accountNamed(name: ClientName, now: number): Account {
    const known = this.#accounts.get(idOf(name));
    if (known !== undefined) return known;
    if (this.#accounts.size === ACCOUNTS_MAX) this.#evict(now);
    const account = new Account(name);
    this.#accounts.set(account.id, account);
    return account;
  }

  /** The candidates that stay go to the end of the map, so that others are looked at the next time. */
  #evict(now: number): void {
    const candidates: Account[] = [];
    for (const [id, account] of this.#accounts) {
      this.#accounts.delete(id);
      if (candidates.push(account) === EVICTION_CANDIDATES) break;
    }
    const [quietest, ...rest] = candidates.sort((a, b) => a.weight(now) - b.weight(now));
    quietest?.mergeInto(this.#others, now);
    for (const account of rest) this.#accounts.set(account.id, account);
  }

  #leaseRenewed(account: Account, response: EncodedMessage, now: number): void {
    const id = hashOfField(response, LEASE_ID);
    const endsAt = now + 1000 * numberField(response, LEASE_TTL);
    const known = this.#leases.get(id);
    if (known !== undefined) {
      known.holder = account.id;
      known.endsAt = endsAt;
      return;
    }
    if (this.#leases.size === LEASES_MAX && now - this.#leasesSweptAt >= LEASE_SWEEP_MS) this.#leasesByHolder(now);
    if (this.#leases.size < LEASES_MAX) this.#leases.set(id, { holder: account.id, endsAt });
  }

  /** Also forgets the leases that have expired. */
  #leasesByHolder(now: number): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    this.#leasesSweptAt = now;
    for (const [id, { holder, endsAt }] of this.#leases) {
      const counted = this.#accounts.has(holder) ? holder : this.#others.id;
      if (endsAt <= now) this.#leases.delete(id);
      else counts.set(counted, (counts.get(counted) ?? 0) + 1);
    }
    return counts;
  }
}

/** Clients end their streams by cancelling them. */
const isFailure = ({ code }: CallStatus): boolean => code !== Status.ok && code !== Status.canceled;

// These copy, because a slice of a string keeps all of it in memory.
const cutKey = (key: Key): Key => keyOf(bytesOf(key.slice(0, TEXT_LENGTH_MAX)));
const cutText = (text: string): string => Buffer.from(text.slice(0, TEXT_LENGTH_MAX)).toString();
