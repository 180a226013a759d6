/** What long reads see of the applied state. state-snapshot.ts implements it for a store. */

import type { Bytes } from '../../base/index.ts';
import type { StoreMark } from '../../mvcc/index.ts';
import type { Position } from '../../raft/index.ts';

/** How far the log has been applied. */
export interface AppliedPosition extends Position {
  /** raftpb.ConfState as of `index`. */
  readonly confState?: Bytes;
}

export interface Item {
  readonly name: string;
  readonly value: Bytes;
}

/** The KeyValue is in `bytes`, between `from` and `to`. The bytes are valid until the call returns. */
export type TakeRecord = (
  main: number,
  sub: number,
  tombstone: boolean,
  bytes: Bytes,
  from: number,
  to: number,
) => void;

export interface RecordPosition {
  readonly main: number;
  readonly sub: number;
}

/** A whole state at one revision. Reading it throws BackendCorruptError, or an Error once it is closed. */
export interface RecordSource {
  readonly mark: StoreMark;
  readonly recordCount: number;
  /** At least as many bytes as all KeyValues have together, and hardly more. */
  recordBytesMax(): Promise<number>;
  /** Passes each record to `take`, in order of (main, sub), and yields after each chunk. */
  eachRecord(take: TakeRecord): AsyncIterable<void>;
  /** All items of a kind, in order of their names, in chunks. */
  items(kind: string): Iterable<readonly Item[]> | AsyncIterable<readonly Item[]>;
  getState(name: string): Bytes | undefined;
  /** Calling it again does nothing. */
  close(): void;
}
