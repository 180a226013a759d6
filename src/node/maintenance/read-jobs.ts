/**
 * The long reads of a store. Each job reads a snapshot and yields its result in parts. Inputs and results are plain
 * data, because long-read.ts runs the jobs of a large store in a worker thread.
 */

import { type Bytes, copyBytes } from '../../base/index.ts';
import { quickCrc32c } from '../../codec/index.ts';
import { type HashedRecords, RecordsHash } from '../../mvcc/index.ts';
import { encodePeerSnapshot, saveForEtcd } from '../../snapshot/index.ts';
import { BackendCorruptError, RecordTotals, type StateSnapshot, type TakeRecord } from '../../storage/index.ts';

export interface Totals {
  readonly count: number;
  readonly hashSum: number;
}

export interface BackupSizes {
  readonly fileBytes: number;
  readonly recordBytesMax: number;
}

/** What each job takes and yields. */
export interface ReadJobs {
  /** The records from a revision on, packed for unpackRecords. */
  records: { input: { readonly from?: number; readonly through?: number }; output: Bytes };
  /** The totals of the records that were read so far. */
  totals: { input: undefined; output: Totals };
  /** Undefined after each chunk, and at the end the hash. */
  hash: { input: HashedRecords; output: number | undefined };
  /** The sizes, then the chunks of the file. */
  etcdSnapshot: { input: undefined; output: BackupSizes | Bytes };
  peerSnapshot: { input: undefined; output: Bytes };
}

export type JobName = keyof ReadJobs;

/** `spare` has the memory of results that were consumed. The job may use it again. */
type Job<N extends JobName> = (
  snapshot: StateSnapshot,
  input: ReadJobs[N]['input'],
  spare: Bytes[],
) => AsyncIterable<ReadJobs[N]['output']>;

export const READ_JOBS: { readonly [N in JobName]: Job<N> } = {
  async *records(snapshot, { from, through }, spare) {
    const packer = new RecordPacker(spare);
    for await (const _ of snapshot.scanRecords(packer.add, from, through)) yield packer.take();
  },

  async *totals(snapshot) {
    const totals = new RecordTotals();
    const take: TakeRecord = (main, sub) => totals.add(main, sub);
    for await (const _ of snapshot.scanRecords(take, undefined, snapshot.mark.currentRevision)) {
      yield { count: totals.count, hashSum: totals.hashSum };
    }
  },

  async *hash(snapshot, hashed) {
    const hash = new RecordsHash(hashed, quickCrc32c);
    const take: TakeRecord = (main, sub, tombstone, bytes, from, to) => hash.add(main, sub, tombstone, bytes, from, to);
    for await (const _ of snapshot.scanRecords(take, undefined, Math.max(0, hashed.revision))) yield undefined;
    if (hash.missing !== undefined) throw new BackendCorruptError(snapshot.path, `record ${hash.missing} is missing`);
    yield hash.hash;
  },

  async *etcdSnapshot(snapshot, _input, spare) {
    const { bytes, chunks } = await saveForEtcd(snapshot, spare);
    yield { fileBytes: bytes, recordBytesMax: await snapshot.recordBytesMax() };
    yield* chunks;
  },

  peerSnapshot: encodePeerSnapshot,
};

/** Before each packed KeyValue: main (8 bytes), sub (4), length (4), and 1 for a tombstone (1). */
const HEAD_BYTES = 17;

/** Puts records end to end, so that a chunk of them moves to another thread as one buffer. */
class RecordPacker {
  readonly #spare: Bytes[];
  #view: DataView = new DataView(new ArrayBuffer(0));
  #bytes: Bytes = new Uint8Array(0);
  #used = 0;

  constructor(spare: Bytes[]) {
    this.#spare = spare;
  }

  readonly add: TakeRecord = (main, sub, tombstone, bytes, from, to) => {
    const at = this.#used;
    this.#used += HEAD_BYTES + to - from;
    if (this.#used > this.#bytes.length) {
      const full = this.#bytes.subarray(0, at);
      this.#use(new Uint8Array(2 * this.#used));
      this.#bytes.set(full);
    }
    this.#view.setFloat64(at, main, true);
    this.#view.setUint32(at + 8, sub, true);
    this.#view.setUint32(at + 12, to - from, true);
    this.#bytes[at + 16] = tombstone ? 1 : 0;
    copyBytes(bytes, from, to, this.#bytes, at + HEAD_BYTES);
  };

  take(): Bytes {
    const packed = this.#bytes.subarray(0, this.#used);
    this.#use(this.#spare.pop() ?? new Uint8Array(0));
    this.#used = 0;
    return packed;
  }

  #use(bytes: Bytes): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

export function unpackRecords(packed: Bytes, take: TakeRecord): void {
  const view = new DataView(packed.buffer, packed.byteOffset, packed.length);
  for (let at = 0; at < packed.length; ) {
    const end = at + HEAD_BYTES + view.getUint32(at + 12, true);
    take(view.getFloat64(at, true), view.getUint32(at + 8, true), packed[at + 16] === 1, packed, at + HEAD_BYTES, end);
    at = end;
  }
}
