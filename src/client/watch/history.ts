/**
 * Detects that the store has another history than the one that a stream has watched, because it was emptied or restored
 * from a backup. A server does not say so: it accepts a watch from a revision that it has not reached, and stays silent
 * until then. So before the watches resume, a linearizable read checks three things:
 *
 *     the cluster ID is the same
 *     the revision has not gone back
 *     the last put that the stream received is in the history, unless that revision is compacted
 */

import type { Bytes } from '../../base/index.ts';
import { isTransient } from '../../failover/index.ts';
import { etcdserverpb, mvccpb } from '../../gen/etcd.js';
import { ClientError, CompactedError } from '../error.ts';
import { bigintOf, numberOf } from '../message.ts';
import type { Transport } from '../transport/transport.ts';

type WireKeyValue = mvccpb.KeyValue.$Properties;

export class HistoryCheck {
  #clusterId = 0n;
  #revision = 0;
  #lastPut: WireKeyValue | undefined;

  /** Call this for each response of the stream. */
  record({ header, events }: etcdserverpb.WatchResponse): void {
    if (this.#clusterId === 0n) this.#clusterId = bigintOf(header?.cluster_id);
    this.#revision = Math.max(this.#revision, numberOf(header?.revision));
    this.#lastPut = events.findLast(({ type }) => type !== mvccpb.Event.EventType.DELETE)?.kv ?? this.#lastPut;
  }

  /**
   * Resolves to the error for the watches if the history has changed. `key` is one that the client may read. Rejects
   * with a ClientError if no server responds, or with the signal's reason.
   */
  async verify(transport: Transport, key: Bytes, signal: AbortSignal): Promise<CompactedError | undefined> {
    const read = async (request: etcdserverpb.RangeRequest.$Properties) => {
      try {
        const bytes = etcdserverpb.RangeRequest.encode(request).finish();
        return etcdserverpb.RangeResponse.decode(await transport.unary(RANGE, bytes, 'safe', { signal }));
      } catch (error) {
        // A compacted revision or a revoked permission proves nothing. The server reports it to the watches it
        // concerns.
        if (error instanceof ClientError && !isTransient(error)) return undefined;
        throw error;
      }
    };
    const put = this.#lastPut;
    const past = put && (await read({ key: put.key ?? key, revision: numberOf(put.mod_revision) }));
    const header = (past ?? (await read({ key, count_only: true })))?.header;
    if (!header) return undefined;
    const revision = numberOf(header.revision);
    const isSame =
      (this.#clusterId === 0n || this.#clusterId === bigintOf(header.cluster_id)) &&
      revision >= this.#revision &&
      (put === undefined || past === undefined || isSamePut(put, past.kvs[0]));
    return isSame ? undefined : new CompactedError(revision, true);
  }
}

const RANGE = '/etcdserverpb.KV/Range';

/** A transaction cannot write one key twice, so a read at the revision of a put returns that put. */
function isSamePut(put: WireKeyValue, found: WireKeyValue | undefined): boolean {
  return (
    found !== undefined &&
    numberOf(found.mod_revision) === numberOf(put.mod_revision) &&
    numberOf(found.version) === numberOf(put.version) &&
    Buffer.from(found.value ?? []).equals(Buffer.from(put.value ?? []))
  );
}
