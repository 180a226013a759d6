/**
 * The leases, as the services use them on any member. Grants and revocations go through the log. Only the leader keeps
 * the time of leases (lease-keeper.ts), so renewals and time-to-live requests go to it, until it responds or
 * the request times out. The leader may change meanwhile.
 */

import type { Author } from '../../auth/index.ts';
import { type Clock, type KeysInOrder, type Logger, type Prng, RequestError } from '../../base/index.ts';
import {
  decodePeerResponse,
  encodeLeaseGrant,
  encodeLeaseRevoke,
  encodePeerRequest,
  type LeaseTtl,
  type PeerLeaseRequest,
  type PeerResponse,
  raftId,
} from '../../codec/index.ts';
import { LEASE_TTL_SECONDS_MAX, type Leases, NO_LEASE } from '../../lease/index.ts';
import type { LeaseGrantResult } from '../../machine/index.ts';
import type { PeerTransport } from '../../peer/index.ts';
import { pause } from '../../scheduler/index.ts';
import type { ReplicatedLog } from '../log/log.ts';
import { type LeaseAccess, type Outcome, type Proposal, resultOf } from '../member.ts';
import type { Reader } from '../read/reader.ts';
import type { LeaseKeeper } from './lease-keeper.ts';

/** Pause before a request is sent again, if there was no leader or it did not respond. */
const RETRY_MS = 50;

export interface LeaseCallsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly log: ReplicatedLog;
  readonly reader: Reader;
  readonly transport: PeerTransport;
  /** Serves the requests while this member leads. */
  readonly keeper: Pick<LeaseKeeper, 'serveHere'>;
  readonly propose: (proposal: Proposal) => Promise<Outcome>;
  /** For lease ids. Members must not have the same seed. */
  readonly prng: Prng;
  /** The leases as this member has applied them. */
  readonly leases: () => Leases;
  /** The shortest TTL. It is longer than finding a new leader may take. */
  readonly ttlSecondsMin: number;
  /** How long a request may take. */
  readonly timeoutMs: number;
}

export class LeaseCalls implements LeaseAccess {
  readonly #options: LeaseCallsOptions;
  #stopped = false;

  constructor(options: LeaseCallsOptions) {
    this.#options = options;
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Chooses an id if it is 0n. Rejects with RequestError leaseExists, leaseTtlTooLarge, or as proposing does. */
  async grant(id: bigint, ttl: number, by: Author, caller?: Proposal['caller']): Promise<LeaseGrantResult> {
    const { propose, ttlSecondsMin } = this.#options;
    if (ttl > LEASE_TTL_SECONDS_MAX) throw new RequestError('leaseTtlTooLarge');
    const granted = { id: id === NO_LEASE ? this.#newId() : id, ttl: Math.max(ttl, ttlSecondsMin) };
    const request = encodeLeaseGrant({ kind: 'leaseGrant', ...granted });
    return resultOf(await propose({ kind: 'leaseGrant', request, by, caller }), 'leaseGrant');
  }

  /**
   * Resolves to the store's revision after the revocation. Rejects with RequestError leaseNotFound, or as proposing
   * does.
   */
  async revoke(id: bigint, by: Author, caller?: Proposal['caller']): Promise<number> {
    const request = encodeLeaseRevoke({ kind: 'leaseRevoke', id });
    return resultOf(await this.#options.propose({ kind: 'leaseRevoke', request, by, caller }), 'lease').revision;
  }

  /**
   * The ids of all leases. While there is no leader, they are those that this member knows of, as in etcd: `etcdctl
   * lease list` would retry for ever. Rejects as reading does.
   */
  async list(): Promise<Iterable<bigint>> {
    const { leases, reader } = this.#options;
    if (await this.#hasLeader()) await reader.readIndex();
    return {
      *[Symbol.iterator]() {
        for (const { id } of leases().all()) yield id;
      },
    };
  }

  /**
   * Renews the leases. Resolves to their TTLs in seconds, 0 for a lease that does not exist. Rejects with RequestError
   * noLeader, timeout, stopped.
   */
  async renew(ids: readonly bigint[]): Promise<readonly number[]> {
    const response = await this.#callLeader({ kind: 'renewLeases', ids });
    if (response.kind === 'renewedLeases' && response.ttls.length === ids.length) return response.ttls;
    throw new Error(`the response to a renewal was ${response.kind}`);
  }

  /** Rejects like renew. */
  async timeOf(id: bigint): Promise<LeaseTtl> {
    const response = await this.#callLeader({ kind: 'leaseTime', id, withKeys: false });
    if (response.kind === 'leaseTime') return response.time;
    throw new Error(`the response to a time-to-live request was ${response.kind}`);
  }

  get here(): Leases {
    return this.#options.leases();
  }

  keysOf(id: bigint): KeysInOrder {
    return this.#options.leases().keysOf(id);
  }

  /** 63 random bits, never 0. */
  #newId(): bigint {
    const { prng } = this.#options;
    const id = BigInt.asUintN(63, (BigInt(prng.next()) << 32n) | BigInt(prng.next()));
    return id === NO_LEASE || this.#options.leases().exists(id) ? this.#newId() : id;
  }

  /** False if none is found for as long as an election may take. */
  async #hasLeader(): Promise<boolean> {
    const { clock, log, ttlSecondsMin } = this.#options;
    const deadline = clock.now() + ttlSecondsMin * 1000;
    while (log.leader === 0n && clock.now() < deadline && !this.#stopped) await pause(clock, RETRY_MS);
    return log.leader !== 0n || this.#stopped;
  }

  /** Sends the request to the current leader until one responds. */
  async #callLeader(request: PeerLeaseRequest): Promise<PeerResponse> {
    const { clock, keeper, log, timeoutMs } = this.#options;
    const deadline = clock.now() + timeoutMs;
    for (;;) {
      if (this.#stopped) throw new RequestError('stopped');
      const response = log.isLeader ? await keeper.serveHere(request) : await this.#forward(request);
      if (response !== undefined && response.kind !== 'rejected') return response;
      if (clock.now() >= deadline) throw new RequestError(log.leader === 0n ? 'noLeader' : 'timeout');
      await pause(clock, RETRY_MS);
    }
  }

  /** Undefined if there is no leader, or if it has not responded. */
  async #forward(request: PeerLeaseRequest): Promise<PeerResponse | undefined> {
    const { log, logger, transport } = this.#options;
    if (log.leader === 0n) return undefined;
    try {
      return decodePeerResponse(await transport.request(raftId(log.leader), encodePeerRequest(request)));
    } catch (error) {
      logger.debug('the leader has not responded to a lease request', { error });
      return undefined;
    }
  }
}
