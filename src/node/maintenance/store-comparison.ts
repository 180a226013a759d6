/**
 * Compares the stores of all members (--corrupt-check-time). The leader requests each one's hash at one revision:
 *
 *     revision 812, compacted at 500    n1 1f3a    n2 1f3a    n3 77c0     n3 differs from the majority
 *     revision 840, compacted at 500    n1 9b01    n2 9b01    n3 c2d7     n3 again: alarm CORRUPT of n3
 *
 * Without a majority it is unknown whose store is right, and the alarm names member 0, as in etcd. The alarm stops all
 * writes, so one difference is not enough for it.
 */

import { type Bytes, type Clock, type Logger, RequestError, type Timer } from '../../base/index.ts';
import {
  decodePeerResponse,
  encodeAlarm,
  encodePeerRequest,
  encodePeerResponse,
  type ReportedHash,
  raftId,
} from '../../codec/index.ts';
import type { PeerTransport } from '../../peer/index.ts';
import { pause } from '../../scheduler/index.ts';
import type { Node } from '../node.ts';

/** The pause between requests to a member that is still hashing. */
const POLL_MS = 1000;
/** A member that takes longer is left out: a store of 8 GB is hashed in less. */
const POLLS_MAX = 600;

/** Stands for a member that cannot be named. */
const NOBODY = 0n;

export type ComparedMember = Pick<Node, 'memberId' | 'isLeader' | 'revision' | 'members' | 'hashKv' | 'propose'>;

export interface StoreComparisonOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly transport: Pick<PeerTransport, 'request'>;
  readonly node: ComparedMember;
  /** 0: never. */
  readonly everyMs: number;
}

export class StoreComparison {
  readonly #options: StoreComparisonOptions;
  readonly #own: OwnHash;
  #timer: Timer | undefined;

  constructor(options: StoreComparisonOptions) {
    this.#options = options;
    this.#own = new OwnHash(options.node, options.logger);
  }

  start(): void {
    const { clock, everyMs } = this.#options;
    if (everyMs === 0) return;
    this.#timer = clock.after(everyMs, () => {
      void this.#compareAndWarn().then(() => {
        if (this.#timer !== undefined) this.start();
      });
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Responds to another member's request for this store's hash. */
  respond(revision: number): Bytes {
    return encodePeerResponse({ kind: 'hash', hash: this.#own.at(revision) });
  }

  /** Resolves to the members that differ, after an alarm for each. */
  async compare(): Promise<readonly bigint[]> {
    if (!this.#options.node.isLeader) return [];
    const first = await this.#differing();
    if (first.length === 0) return [];
    this.#options.logger.warn('the stores of members differ: comparing them once more', { members: first.map(raftId) });
    const second = await this.#differing();
    const corrupt = second.filter((id) => first.includes(id));
    for (const id of corrupt) await this.#raise(id);
    return corrupt;
  }

  /** Never rejects: the next interval tries again. */
  async #compareAndWarn(): Promise<void> {
    try {
      await this.compare();
    } catch (error) {
      this.#options.logger.warn('could not compare the stores of the members', { error });
    }
  }

  async #differing(): Promise<readonly bigint[]> {
    const { node } = this.#options;
    const { revision } = node;
    const ids = node.members().map(({ id }) => id);
    const hashes = await Promise.all(ids.map(async (id) => [id, await this.#hashOf(id, revision)] as const));
    const members = hashes.flatMap(([id, hash]) => (hash === undefined ? [raftId(id)] : []));
    if (members.length > 0)
      this.#options.logger.warn('members without a hash are left out of the comparison', { members });
    return differing(node.memberId, new Map(hashes));
  }

  /** Undefined if the member does not respond, is too far behind, or runs a version that does not know the request. */
  async #hashOf(id: bigint, revision: number): Promise<ReportedHash | undefined> {
    const { clock, node, transport } = this.#options;
    for (let polls = 0; polls < POLLS_MAX && node.isLeader; polls++) {
      // The transport logs lost connections.
      const response = decodePeerResponse(
        id === node.memberId
          ? this.respond(revision)
          : await transport.request(raftId(id), encodePeerRequest({ kind: 'hash', revision })).catch(() => REJECTION),
      );
      if (response.kind !== 'hash') return undefined;
      if (response.hash !== 'hashing') return response.hash;
      await pause(clock, POLL_MS);
    }
    return undefined;
  }

  async #raise(memberId: bigint): Promise<void> {
    this.#options.logger.error('the store of a member differs from the others: raising the CORRUPT alarm', {
      member: raftId(memberId),
    });
    const request = encodeAlarm({ kind: 'alarm', action: 'activate', memberId, alarm: 'corrupt' });
    await this.#options.node.propose({ kind: 'alarm', request, by: 'member' });
  }
}

const REJECTION = encodePeerResponse({ kind: 'rejected' });

/**
 * The members whose hash is not that of the majority. Only hashes after the same compaction as `own` are compared.
 * Exported for tests.
 */
export function differing(own: bigint, hashes: ReadonlyMap<bigint, ReportedHash | undefined>): readonly bigint[] {
  const compacted = hashes.get(own)?.compactRevision;
  const compared = Array.from(hashes).flatMap(([id, hash]) =>
    hash !== undefined && hash.compactRevision === compacted ? [{ id, hash: hash.hash }] : [],
  );
  const counts = new Map<number, number>();
  for (const { hash } of compared) counts.set(hash, (counts.get(hash) ?? 0) + 1);
  if (counts.size < 2) return [];
  const [right] = Array.from(counts).find(([, count]) => count > compared.length / 2) ?? [];
  return right === undefined ? [NOBODY] : compared.filter(({ hash }) => hash !== right).map(({ id }) => id);
}

/**
 * This member's hash at the revision that was last requested. Hashing a large store takes longer than a response may,
 * so the leader polls.
 */
class OwnHash {
  readonly #node: Pick<Node, 'hashKv'>;
  readonly #logger: Logger;
  #revision = 0;
  #hash: ReportedHash | 'hashing' | undefined;

  constructor(node: Pick<Node, 'hashKv'>, logger: Logger) {
    this.#node = node;
    this.#logger = logger;
  }

  /** Undefined if the store cannot be hashed there, because it is compacted. Each result is given once. */
  at(revision: number): ReportedHash | 'hashing' | undefined {
    if (this.#hash === 'hashing') return 'hashing';
    if (this.#revision === revision) {
      this.#revision = 0;
      return this.#hash;
    }
    this.#revision = revision;
    this.#hash = 'hashing';
    this.#node.hashKv(revision).then(
      ({ hash, compactRevision }) => {
        this.#hash = { hash, compactRevision };
      },
      (error: unknown) => {
        // The revision may not have arrived yet: the next request tries again.
        const code = error instanceof RequestError ? error.code : undefined;
        if (code === 'futureRevision') this.#revision = 0;
        else if (code !== 'compacted') this.#logger.warn('could not hash the store for a comparison', { error });
        this.#hash = undefined;
      },
    );
    return 'hashing';
  }
}
