/** The figures of `etcdutl snapshot status` for an etcd snapshot. */

import { type Bytes, bytesOf, EMPTY_BYTES } from '../../base/index.ts';
import { quickCrc32c } from '../../codec/index.ts';
import { decodeKeyValue } from '../../mvcc/index.ts';
import type { BoltReader } from './bolt-reader.ts';
import { decodeRevisionKey } from './etcd-buckets.ts';

export interface EtcdSummary {
  /** The newest revision. */
  readonly revision: number;
  /** Keys that exist at the newest revision. */
  readonly keys: number;
  /** CRC-32C of each bucket: its name, then each key and value. */
  readonly crc: number;
  /** The version of the etcd that saved it; '' if the file does not have it. */
  readonly version: string;
}

/** Reads and checks the whole file. Throws BoltCorruptError. */
export function summarizeEtcd(file: BoltReader): EtcdSummary {
  // Read first, although it is the last bucket: it has the compacted revision.
  const meta = [...file.rows('meta')];
  const metaOf = (name: string): Bytes | undefined =>
    meta.find(([key]) => Buffer.from(key).toString('latin1') === name)?.[1];
  const finished = decodeRevisionKey(metaOf('finishedCompactRev') ?? EMPTY_BYTES)?.main ?? -1;
  const keys = new LiveKeys();
  let crc = 0;
  let revision = 1;
  for (const name of file.names()) {
    crc = quickCrc32c(bytesOf(name), crc);
    for (const [key, value] of name === 'meta' ? meta : file.rows(name)) {
      crc = quickCrc32c(value, quickCrc32c(key, crc));
      const position = name === 'key' ? decodeRevisionKey(key) : undefined;
      if (position === undefined) continue;
      revision = position.main;
      keys.add(position.main <= finished, position.tombstone, value);
    }
  }
  const version = Buffer.from(metaOf('storageVersion') ?? EMPTY_BYTES).toString('latin1');
  return { revision, keys: keys.count, crc, version };
}

/**
 * Counts existing keys without remembering them. Up to the compacted revision a key has at most one record. After it,
 * each record of version 1 adds a key, and each tombstone removes one.
 */
class LiveKeys {
  count = 0;

  add(isCompacted: boolean, tombstone: boolean, keyValue: Bytes): void {
    if (tombstone) this.count -= isCompacted ? 0 : 1;
    else if (isCompacted || decodeKeyValue(keyValue).version <= 1) this.count++;
  }
}
