/**
 * Makes a new LevelDB database of rows in ascending order: its table files, the manifest and the file CURRENT. To put
 * the rows into LevelDB would take several times as long, because it writes all of them twice, and in one thread.
 *
 * This only says what belongs in which file. Other threads make the files (level-file-writer.ts).
 */

import { type Bytes, keyOf } from '../base/index.ts';
import { SnapshotCorruptError } from './backend/backend.ts';
import type { RecordSource, TableLoader } from './backend/ordered-table.ts';
import { recordKey } from './backend/record-key.ts';
import type { LeafRecords } from './leaf-records.ts';
import { type LevelFileJob, type LevelFileWritten, written } from './level-file-writer.ts';
import { encodeManifest, levelFilePath, type NewLevelFile } from './level-manifest.ts';

/** So much makes a file, before it is compressed. What LevelDB writes out of its memory is about as large. */
const FILE_BYTES: number = 8 * 1024 * 1024;
/** Files that are being made, or wait for it. */
const FILES_WAITING_MAX = 6;

const MANIFEST = 'MANIFEST-000001';
const FIRST_FILE = 2;

interface Made {
  /** Undefined if there was nothing to write. */
  readonly file: NewLevelFile | undefined;
  readonly records: LeafRecords | undefined;
}

type Write = (job: LevelFileJob) => Promise<LevelFileWritten>;

export class LevelLoader implements TableLoader {
  readonly #path: string;
  readonly #write: Write;
  /** The rows of the next file, end to end. */
  #bytes: Bytes = new Uint8Array(FILE_BYTES);
  #used = 0;
  /** The lengths of the rows' keys and values. */
  #lengths: number[] = [];
  #firstKey = '';
  #lastKey = '';
  readonly #files: Promise<Made>[] = [];
  /** Memory of files that are made. New memory would have to be cleared first, page by page. */
  readonly #spare: Bytes[] = [];

  /** `path` is an existing, empty directory. `write` is writeLevelFile, perhaps in another thread. */
  constructor(path: string, write: Write) {
    this.#path = path;
    this.#write = write;
  }

  async records({ fd, leaves, compacted }: RecordSource): Promise<readonly LeafRecords[]> {
    let places: number[] = [];
    let bytes = 0;
    const endFile = async (): Promise<void> => {
      this.#endFile({ fd, places, compacted });
      places = [];
      bytes = 0;
      await this.room();
    };
    for (const { at, length } of leaves()) {
      if (bytes > 0 && bytes + length > FILE_BYTES) await endFile();
      places.push(at, at + length);
      bytes += length;
    }
    if (bytes > 0) await endFile();
    const files = await Promise.all(this.#files);
    return files.flatMap(({ records }) => records ?? []);
  }

  row(key: Bytes, value: Bytes): void {
    if (this.#used > 0 && this.#used + key.length + value.length > FILE_BYTES) this.#endRows();
    this.#lastKey = keyOf(key);
    if (this.#used === 0) this.#firstKey = this.#lastKey;
    this.#append(key);
    this.#append(value);
    this.#lengths.push(key.length, value.length);
  }

  room(): Promise<unknown> | undefined {
    return this.#files.at(-FILES_WAITING_MAX);
  }

  /** Resolves when the database is complete and durable, and can be opened. */
  async end(): Promise<void> {
    if (this.#used > 0) this.#endRows();
    const files = (await Promise.all(this.#files)).flatMap(({ file }) => file ?? []);
    await written(`${this.#path}/${MANIFEST}`, encodeManifest(files));
    await written(`${this.#path}/CURRENT`, Buffer.from(`${MANIFEST}\n`));
  }

  #append(bytes: Bytes): void {
    const end = this.#used + bytes.length;
    if (end > this.#bytes.length) {
      const more = new Uint8Array(Math.max(end, 2 * this.#bytes.length));
      more.set(this.#bytes.subarray(0, this.#used));
      this.#bytes = more;
    }
    this.#bytes.set(bytes, this.#used);
    this.#used = end;
  }

  #endRows(): void {
    const keys = { first: this.#firstKey, last: this.#lastKey };
    this.#endFile({ bytes: this.#bytes.subarray(0, this.#used), lengths: Uint32Array.from(this.#lengths) }, keys);
    this.#bytes = this.#spare.pop() ?? new Uint8Array(FILE_BYTES);
    this.#used = 0;
    this.#lengths = [];
  }

  /** Without `keys`, the records say which they are. */
  #endFile(content: LevelFileJob['content'], keys?: Pick<NewLevelFile, 'first' | 'last'>): void {
    const number = FIRST_FILE + this.#files.length;
    const made = this.#write({ path: levelFilePath(this.#path, number), content }).then((file) => {
      const { bytes, rows, records } = file;
      if (rows !== undefined) this.#spare.push(new Uint8Array(rows.buffer));
      if (typeof records === 'string') throw new SnapshotCorruptError(records);
      const range = keys ?? keysOf(records);
      return { records, file: range && { number, bytes, ...range } };
    });
    // Awaited by room(), records() or end().
    made.catch(() => undefined);
    this.#files.push(made);
  }
}

function keysOf(records: LeafRecords | undefined): Pick<NewLevelFile, 'first' | 'last'> | undefined {
  if (records?.first === undefined) return undefined;
  const { first, last } = records;
  return { first: recordKey(first.main, first.sub), last: recordKey(last.main, last.sub) };
}
