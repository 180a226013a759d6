/**
 * Turns one watch of the cluster into whole revisions, each with its time and the TTLs of its leases.
 *
 * The watch starts at the archive's newest revision, not after it. If the cluster has other changes under that number,
 * it was restored from a backup, and its later revisions do not continue the archive's.
 */

import { type Clock, STEP_BYTES } from '../../base/index.ts';
import { CompactedUpstreamError, type Upstream, type UpstreamConnection, UpstreamWatch } from '../../replica/index.ts';
import { type ArchivedChange, changeOf, type Revision } from '../format/changes.ts';
import { type Fingerprint, fingerprintOf, NO_CHANGES } from '../format/envelope.ts';
import type { Point } from '../format/file-name.ts';
import type { LeaseTtls } from './lease-ttls.ts';
import { abortable } from './waiting.ts';

/** The newest revision of a history. */
export interface Tip extends Point {
  readonly fingerprint: Fingerprint;
}

/** Why a history cannot be continued. */
export type Break = 'compacted' | 'restored' | 'behind';

export interface FollowOptions {
  readonly upstream: Upstream;
  readonly connection: UpstreamConnection;
  readonly leases: LeaseTtls;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly tip: Tip;
  /** Whether the cluster, now at `head` if that is given, is too far ahead to catch up with. */
  readonly isTooFarBehind: (head?: number) => boolean;
  /** Called when the cluster is known to have the archive's history. */
  readonly onVerified: () => void;
  /** Takes the next revision. The watch is not read until the promise resolves. */
  readonly append: (revision: Revision) => Promise<void>;
}

/** Resolves only when the history cannot be continued. Rejects with a CallError when the watch is lost. */
export async function follow(options: FollowOptions): Promise<Break> {
  const { upstream, connection, signal, tip, isTooFarBehind } = options;
  const head = (await abortable(upstream.now(), signal)).revision;
  if (head < tip.revision) return 'restored';
  if (!(await abortable(upstream.retains(tip.revision), signal))) return 'compacted';
  if (isTooFarBehind(head)) return 'behind';
  const watch = await abortable(UpstreamWatch.open(upstream, connection, tip.revision), signal);
  try {
    return await read(watch, options);
  } catch (error) {
    if (error instanceof CompactedUpstreamError) return 'compacted';
    throw error;
  } finally {
    watch.close();
  }
}

async function read(watch: UpstreamWatch, options: FollowOptions): Promise<Break> {
  const { leases, clock, signal, tip, isTooFarBehind, onVerified, append } = options;
  // Revision 1 has no changes, and a compaction may have removed all those of the tip. No event confirms it then.
  let isVerified = tip.revision === 1 || (tip.fingerprint.puts === NO_CHANGES.puts && (await mayLackDeletes(options)));
  if (isVerified) onVerified();
  let { revision: newest, time } = tip;
  while (!isTooFarBehind()) {
    const { revisions, leased } = await abortable(nextBatch(watch), signal);
    // Times never decrease within a history, even if the host's clock does.
    time = Math.max(time, Math.floor(clock.wall()));
    const ttls = await abortable(leases.of(leased.values()), signal);
    for (const [change, lease] of leased) change.ttl = ttls.get(lease) ?? 0;
    for (const { revision, changes } of revisions) {
      if (!isVerified || revision === tip.revision) {
        if (!(await isTip(options, revision === tip.revision ? changes : []))) return 'restored';
        isVerified = true;
        onVerified();
        if (revision === tip.revision) continue;
      }
      // etcd skips a revision only if a compaction has removed all its records.
      if (revision !== ++newest) return 'compacted';
      await append({ revision, time, changes });
    }
  }
  return 'behind';
}

interface Batch {
  readonly revisions: Omit<Revision, 'time'>[];
  /** The changes whose TTL is still to be filled in, with their leases. */
  readonly leased: Map<{ ttl: number }, bigint>;
}

/** The revisions that have arrived, at least one. Their leases can then be looked up concurrently. */
async function nextBatch(watch: UpstreamWatch): Promise<Batch> {
  const batch: Batch = { revisions: [], leased: new Map() };
  let bytes = 0;
  do {
    const revision = await watch.next();
    const changes = Array.from(revision.changes(), (kv) => {
      const change = changeOf(kv);
      if (kv.lease !== 0n) batch.leased.set(change, kv.lease);
      return change;
    });
    batch.revisions.push({ revision: revision.main, changes });
    bytes += revision.sizeBytes;
  } while (watch.hasNext && watch.isRunning && bytes < STEP_BYTES);
  return batch;
}

async function isTip(options: FollowOptions, changes: readonly ArchivedChange[]): Promise<boolean> {
  const [ours, theirs] = [options.tip.fingerprint, fingerprintOf(changes)];
  return ours.all === theirs.all || (ours.puts === theirs.puts && (await mayLackDeletes(options)));
}

async function mayLackDeletes({ upstream, signal, tip }: FollowOptions): Promise<boolean> {
  return !(await abortable(upstream.retains(tip.revision - 1), signal));
}
