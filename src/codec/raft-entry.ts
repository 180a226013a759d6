/**
 * What Raft stores in the log, as plain data and as messages of proto/raft.proto and proto/wal.proto. The encoding is
 * the strict one of strict.ts, with every field present.
 *
 * That encoding also distinguishes the record types. The type itself has no checksum (docs/disk-format.md), and a
 * corrupt bit could turn one into another. An entry always has a field 4, a hard state never has. A snapshot mark has
 * two numbers or ends in a message. The metadata's numbers are known beforehand.
 */

import { type Bytes, EMPTY_BYTES, Slab } from '../base/index.ts';
import { StrictReader, VARINT_BYTES_MAX, varintBytes, writeIdVarint, writeVarint } from './strict.ts';

export type EntryType = 'normal' | 'confChange' | 'confChangeV2';

/** An entry of the Raft log. Term and index have at most 53 bits. */
export interface WalEntry {
  readonly type: EntryType;
  readonly term: number;
  readonly index: number;
  /** For a normal entry an InternalRaftRequest; empty in the first entry of a leader's term. */
  readonly data: Bytes;
}

/** The state that a member must have on disk before it responds to a message. */
export interface WalHardState {
  readonly term: number;
  /** The member that it voted for in `term`; 0n for none. */
  readonly vote: bigint;
  readonly commit: number;
}

/** Everything up to `index` is in the store or in a snapshot. Reading the log begins here. */
export interface WalSnapshotMark {
  readonly index: number;
  readonly term: number;
  /** raftpb.ConfState at `index`; may be empty. */
  readonly confState: Bytes;
}

/** The cluster and the member that the log belongs to. */
export interface WalMetadata {
  readonly nodeId: bigint;
  readonly clusterId: bigint;
}

/**
 * Memory for the data of log entries. The log keeps entries for long and drops them in order, so they share slabs with
 * each other and with nothing else. In Node's pool of Buffers, each entry could keep 8 kB of other messages alive.
 */
export const entryMemory: Slab = new Slab();

/** In the order of their numbers. */
export const ENTRY_TYPES: readonly EntryType[] = ['normal', 'confChange', 'confChangeV2'];
const TYPE_NUMBERS: Readonly<Record<EntryType, number>> = { normal: 0, confChange: 1, confChangeV2: 2 };

// Field tags: the number shifted, and the wire type (0 for a number, 2 for bytes).
const FIELD_1 = 1 << 3;
const FIELD_2 = 2 << 3;
const FIELD_3 = 3 << 3;
const FIELD_3_BYTES = (3 << 3) | 2;
const FIELD_4_BYTES = (4 << 3) | 2;

/** The most bytes that an entry has before its data: four tags, the type, two numbers and a length. */
export const ENTRY_HEAD_BYTES_MAX: number = 4 + 1 + 2 * VARINT_BYTES_MAX + 5;

/** Writes a raftpb.Entry without the bytes of its data, which must follow. Returns the position behind it. */
export function writeEntryHead(to: Bytes, at: number, entry: WalEntry): number {
  let position = at;
  to[position++] = FIELD_1;
  to[position++] = TYPE_NUMBERS[entry.type];
  to[position++] = FIELD_2;
  position = writeVarint(to, position, entry.term);
  to[position++] = FIELD_3;
  position = writeVarint(to, position, entry.index);
  to[position++] = FIELD_4_BYTES;
  return writeVarint(to, position, entry.data.length);
}

/** Decodes an entry; its data is a view. Undefined if the bytes differ from what this server writes. */
export function decodeEntry(bytes: Bytes): WalEntry | undefined {
  const reader = new StrictReader(bytes);
  const type = ENTRY_TYPES[reader.number(FIELD_1)];
  const term = reader.number(FIELD_2);
  const index = reader.number(FIELD_3);
  const data = reader.bytes(FIELD_4_BYTES);
  return reader.done && type !== undefined ? { type, term, index, data } : undefined;
}

/** The last vote, encoded. The next state mostly has the same, and bigint arithmetic is slow. */
let voteLast: { readonly vote: bigint; readonly bytes: Bytes } = { vote: 0n, bytes: Uint8Array.of(0) };

function encodedVote(vote: bigint): Bytes {
  if (voteLast.vote !== vote) {
    const bytes = new Uint8Array(VARINT_BYTES_MAX);
    voteLast = { vote, bytes: bytes.subarray(0, writeIdVarint(bytes, 0, vote)) };
  }
  return voteLast.bytes;
}

export function encodeHardState(state: WalHardState): Bytes {
  const vote = encodedVote(state.vote);
  // The exact length: a view of a small array would move it out of V8's heap, which is slow.
  const bytes = new Uint8Array(3 + varintBytes(state.term) + vote.length + varintBytes(state.commit));
  bytes[0] = FIELD_1;
  let at = writeVarint(bytes, 1, state.term);
  bytes[at++] = FIELD_2;
  bytes.set(vote, at);
  at += vote.length;
  bytes[at++] = FIELD_3;
  writeVarint(bytes, at, state.commit);
  return bytes;
}

export function decodeHardState(bytes: Bytes): WalHardState | undefined {
  const reader = new StrictReader(bytes);
  const term = reader.number(FIELD_1);
  const vote = reader.id(FIELD_2);
  const commit = reader.number(FIELD_3);
  return reader.done ? { term, vote, commit } : undefined;
}

export function encodeSnapshotMark(mark: WalSnapshotMark): Bytes {
  const { index, term, confState } = mark;
  const bytes = new Uint8Array(3 + 2 * VARINT_BYTES_MAX + varintBytes(confState.length) + confState.length);
  bytes[0] = FIELD_1;
  let at = writeVarint(bytes, 1, index);
  bytes[at++] = FIELD_2;
  at = writeVarint(bytes, at, term);
  if (confState.length > 0) {
    bytes[at++] = FIELD_3_BYTES;
    at = writeVarint(bytes, at, confState.length);
    bytes.set(confState, at);
    at += confState.length;
  }
  return bytes.subarray(0, at);
}

/** The conf state is a view of `bytes`. */
export function decodeSnapshotMark(bytes: Bytes): WalSnapshotMark | undefined {
  const reader = new StrictReader(bytes);
  const index = reader.number(FIELD_1);
  const term = reader.number(FIELD_2);
  if (reader.done) return { index, term, confState: EMPTY_BYTES };
  const confState = reader.bytes(FIELD_3_BYTES);
  return reader.done && confState.length > 0 ? { index, term, confState } : undefined;
}

export function encodeWalMetadata(metadata: WalMetadata): Bytes {
  const bytes = new Uint8Array(2 + 2 * VARINT_BYTES_MAX);
  bytes[0] = FIELD_1;
  let at = writeIdVarint(bytes, 1, metadata.nodeId);
  bytes[at++] = FIELD_2;
  at = writeIdVarint(bytes, at, metadata.clusterId);
  return bytes.subarray(0, at);
}

export function decodeWalMetadata(bytes: Bytes): WalMetadata | undefined {
  const reader = new StrictReader(bytes);
  const nodeId = reader.id(FIELD_1);
  const clusterId = reader.id(FIELD_2);
  return reader.done ? { nodeId, clusterId } : undefined;
}
