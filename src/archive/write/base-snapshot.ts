/**
 * Downloads a snapshot from the cluster into a scratch file. The stream does not state the snapshot's revision in every
 * version of etcd, so it is read from the file. A slow target then also does not keep the cluster's snapshot open.
 */

import { once } from 'node:events';
import {
  type Bytes,
  type Clock,
  EMPTY_BYTES,
  equalBytes,
  keyOf,
  STEP_RECORDS,
  Status,
  type Timer,
} from '../../base/index.ts';
import { ProtoReader } from '../../codec/index.ts';
import type { Upstream, UpstreamConnection } from '../../replica/index.ts';
import { Slices } from '../../scheduler/index.ts';
import { BoltReader, decodeRevisionKey } from '../../snapshot/index.ts';
import { CallError } from '../../wire/index.ts';
import type { ArchivedChange } from '../format/changes.ts';
import { fingerprintOf } from '../format/envelope.ts';
import { ScratchFile } from '../scratch-file.ts';
import type { Tip } from './follower.ts';
import { abortable } from './waiting.ts';

const SNAPSHOT_METHOD = '/etcdserverpb.Maintenance/Snapshot';
const BLOB_FIELD = 3;
const HASH_BYTES = 32;
/** A download without a message for this long is given up. */
const SILENCE_MS_MAX = 60_000;

export interface BaseSnapshot extends Tip {
  /** The caller closes it. */
  readonly file: ScratchFile;
}

export interface DownloadOptions {
  readonly upstream: Upstream;
  readonly connection: UpstreamConnection;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Rejects with a CallError if the cluster fails, and with another error if the scratch file does. */
export async function downloadBase(options: DownloadOptions): Promise<BaseSnapshot> {
  // After a linearizable read the member has applied all that was committed.
  await abortable(options.upstream.now(), options.signal);
  const file = await ScratchFile.unnamed();
  try {
    const time = await download(file, options);
    const length = Math.max(0, file.bytes - HASH_BYTES);
    if (!equalBytes(await file.sha256(length), file.source().read(length, HASH_BYTES))) {
      throw new CallError({ code: Status.unavailable, message: 'the snapshot does not match its checksum' });
    }
    return { ...(await newestRevision(new BoltReader(file.source()), options)), time, file };
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Resolves to the time of the first message. The snapshot has no later change. */
async function download(file: ScratchFile, { upstream, connection, clock, signal }: DownloadOptions): Promise<number> {
  const finished = new AbortController();
  let time: number | undefined;
  let silence: Timer | undefined;
  const expectMessage = (): void => {
    silence?.cancel();
    silence = clock.after(SILENCE_MS_MAX, () =>
      finished.abort(new CallError({ code: Status.unavailable, message: 'the snapshot stream has stalled' })),
    );
  };
  const opening = upstream.open(connection, SNAPSHOT_METHOD, new Map(), {
    message: (bytes) => {
      if (finished.signal.aborted || signal.aborted) return;
      time ??= Math.floor(clock.wall());
      expectMessage();
      try {
        file.write(blobOf(bytes));
      } catch (error) {
        finished.abort(error);
      }
    },
    ended: (status) => finished.abort(status.code === Status.ok ? 'complete' : new CallError(status)),
  });
  const call = await abortable(opening, signal);
  try {
    expectMessage();
    call.write(EMPTY_BYTES);
    call.end();
    if (!finished.signal.aborted) await once(finished.signal, 'abort', { signal });
    if (finished.signal.reason !== 'complete') throw finished.signal.reason;
    return time ?? 0;
  } finally {
    silence?.cancel();
    call.cancel();
  }
}

function blobOf(response: Bytes): Bytes {
  for (const reader = new ProtoReader(response); reader.next(); reader.skip()) {
    if (reader.field === BLOB_FIELD) return reader.bytes();
  }
  return EMPTY_BYTES;
}

async function newestRevision(database: BoltReader, { clock, signal }: DownloadOptions): Promise<Omit<Tip, 'time'>> {
  // A compaction may have removed every record of the newest revision.
  let revision = 1;
  for (const [key, value] of database.rows('meta')) {
    if (keyOf(key).endsWith('CompactRev')) revision = Math.max(revision, decodeRevisionKey(value)?.main ?? 0);
  }
  const slices = new Slices(clock);
  let changes: Omit<ArchivedChange, 'ttl'>[] = [];
  let rows = 0;
  for (const [key, keyValue] of database.rows('key')) {
    const { main = 0, tombstone = false } = decodeRevisionKey(key) ?? {};
    if (main > revision) [revision, changes] = [main, []];
    if (main === revision) changes.push({ isDelete: tombstone, keyValue });
    if (++rows % STEP_RECORDS > 0) continue;
    await slices.next();
    signal.throwIfAborted();
  }
  return { revision, fingerprint: fingerprintOf(changes) };
}
