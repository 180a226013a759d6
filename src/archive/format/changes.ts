/**
 * The content of a changes file: whole revisions, in order. Numbers are unsigned and big-endian.
 *
 *     revision    number (8)   time (8)   count of changes (4)   changes
 *     change      0 put, 1 delete (1)   TTL of the key's lease (8)   length (4)   mvccpb.KeyValue
 */

import { type Bytes, EMPTY_BYTES } from '../../base/index.ts';
import { encodeKeyValue, type KeyValue } from '../../mvcc/index.ts';
import { ArchiveFileError } from './envelope.ts';
import { type ChangesFile, nameOf, type Point } from './file-name.ts';

export interface ArchivedChange {
  readonly isDelete: boolean;
  /** An encoded mvccpb.KeyValue, as etcd stores it: that of a delete has only the key. */
  readonly keyValue: Bytes;
  /** The TTL in seconds that the key's lease was granted with. 0: no lease, or it ended before it could be read. */
  readonly ttl: number;
}

export interface Revision extends Point {
  readonly changes: readonly ArchivedChange[];
}

const REVISION_HEAD_BYTES = 20;
const CHANGE_HEAD_BYTES = 13;
const TWO_32 = 2 ** 32;

/** Version 0 marks a delete. The TTL is left at 0. */
export function changeOf(kv: KeyValue): ArchivedChange {
  const isDelete = kv.version === 0;
  const stored = isDelete ? { ...kv, createRevision: 0, modRevision: 0, value: EMPTY_BYTES, lease: 0n } : kv;
  return { isDelete, keyValue: encodeKeyValue(stored), ttl: 0 };
}

export function encodedBytes({ changes }: Revision): number {
  return changes.reduce((sum, { keyValue }) => sum + CHANGE_HEAD_BYTES + keyValue.length, REVISION_HEAD_BYTES);
}

/** Writes encodedBytes(revision) bytes. Returns the offset after them. */
export function writeRevision(into: Buffer, offset: number, { revision, time, changes }: Revision): number {
  let at = into.writeUInt32BE(changes.length, write64(into, write64(into, offset, revision), time));
  for (const { isDelete, keyValue, ttl } of changes) {
    at = into.writeUInt32BE(keyValue.length, write64(into, into.writeUInt8(isDelete ? 1 : 0, at), ttl));
    into.set(keyValue, at);
    at += keyValue.length;
  }
  return at;
}

/** Throws ArchiveFileError unless the content has exactly the revisions that the file's name states. */
export function* readRevisions(file: ChangesFile, content: Buffer): Iterable<Revision> {
  let at = 0;
  const corrupt = (problem: string): Error => new ArchiveFileError(nameOf(file), `is corrupt: ${problem}`);
  const take = (bytes: number): number => {
    at += bytes;
    if (at > content.length) throw corrupt('its content is truncated');
    return at - bytes;
  };
  for (let revision = file.first; revision <= file.last; revision++) {
    if (read64(content, take(8)) !== revision) throw corrupt(`revision ${revision} is not in it`);
    const time = read64(content, take(8));
    const changes: ArchivedChange[] = [];
    for (let count = content.readUInt32BE(take(4)); count > 0; count--) {
      const isDelete = content[take(1)] === 1;
      const ttl = read64(content, take(8));
      const from = take(content.readUInt32BE(take(4)));
      changes.push({ isDelete, ttl, keyValue: content.subarray(from, at) });
    }
    yield { revision, time, changes };
  }
  if (at < content.length) throw corrupt(`it continues after revision ${file.last}`);
}

function write64(into: Buffer, at: number, value: number): number {
  return into.writeUInt32BE(value % TWO_32, into.writeUInt32BE(Math.floor(value / TWO_32), at));
}

const read64 = (from: Buffer, at: number): number => from.readUInt32BE(at) * TWO_32 + from.readUInt32BE(at + 4);
