/** The three JSON documents of an archive. They hold no keys or values and are never encrypted. */

import { createHash } from 'node:crypto';
import type { Bytes } from '../../base/index.ts';
import { ArchiveFileError } from './envelope.ts';
import type { Point } from './file-name.ts';

export const FORMAT = 1;

/** archive.json, written once. */
export interface Manifest {
  readonly format: number;
  /** In hexadecimal. */
  readonly clusterId: string;
  readonly encrypted: boolean;
}

/** How far a history is known to reach: it has `revision`, and every change that the cluster made before `time`. */
export interface HistoryEnd extends Point {
  readonly history: number;
}

/** archiver.json, the only file that is ever replaced. The running archiver rewrites it at every interval. */
export interface ArchiverHeartbeat {
  /** Random for each run. */
  readonly id: string;
  readonly host: string;
  readonly count: number;
  readonly intervalMs: number;
  readonly time: number;
  /** True after a clean shutdown. */
  readonly stopped: boolean;
  readonly end: HistoryEnd | undefined;
}

/** history.json: why the archiver could not continue the previous history, and where that ended. */
export interface HistoryStart {
  readonly reason: 'first' | 'compacted' | 'restored' | 'behind' | 'unreadable';
  readonly previous: HistoryEnd | undefined;
}

const checksumOf = (document: object): string => createHash('sha256').update(JSON.stringify(document)).digest('hex');

export function encodeDocument(document: Manifest | ArchiverHeartbeat | HistoryStart): Bytes {
  return Buffer.from(`${JSON.stringify({ ...document, sha256: checksumOf(document) })}\n`);
}

/** Throws ArchiveFileError. */
export function decodeDocument(name: string, bytes: Bytes): object {
  let parsed: { readonly sha256?: string } | null;
  try {
    parsed = JSON.parse(new TextDecoder().decode(bytes)) as typeof parsed;
  } catch (cause) {
    throw new ArchiveFileError(name, 'is corrupt: it is not JSON', { cause });
  }
  const { sha256, ...document } = parsed ?? {};
  if (sha256 !== checksumOf(document)) throw new ArchiveFileError(name, 'is corrupt: its checksum does not match');
  return document;
}
