/**
 * One number for the changes of a revision. A replica with --prefix saves that of its newest revision, because it does
 * not store the changes of other keys. Only these may show that the upstream has another history.
 */

import { crc32c, decodeJson, encodeJson } from '../../base/index.ts';
import { encodeKeyValue, type KeyValue } from '../../mvcc/index.ts';
import type { DurableBackend } from '../../storage/index.ts';

const DIGEST_STATE = 'digest';

/** Further changes are only counted. A million deletes would hold the event loop. */
const CHANGES_MAX = 1024;

export function digestOf(changes: readonly KeyValue[]): number {
  return changes.slice(0, CHANGES_MAX).reduce((crc, change) => crc32c(encodeKeyValue(change), crc), changes.length);
}

/** Puts the digest into the open batch, in place of the one before. */
export function saveDigest(backend: DurableBackend, revision: number, changes: readonly KeyValue[]): void {
  backend.putState(DIGEST_STATE, encodeJson([revision, digestOf(changes)]));
}

/** Undefined if none was saved for this revision, as in a copy that is new or from an earlier build. */
export function savedDigest(backend: DurableBackend, revision: number): number | undefined {
  const state = backend.getState(DIGEST_STATE);
  if (state === undefined) return undefined;
  const [savedAt, digest] = decodeJson(state) as [number, number];
  return savedAt === revision ? digest : undefined;
}
