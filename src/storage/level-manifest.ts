/**
 * LevelDB's manifest: the list of its table files, as a log of changes (LevelDB's doc/impl.md, version_edit.cc). Each
 * change consists of fields:
 *
 *     tag, as a varint      1 the name of the order of keys      2, 3, 4, 9 a number
 *                           5 level, key                          how far the level was merged
 *                           6 level, file                         the file is no longer used
 *                           7 level, file, size, first key, last key       the file is used from here on
 *
 * The keys are internal ones: eight bytes follow the user's key.
 */

import type { Bytes } from '../base/index.ts';
import { encodeLevelLog, levelLogRecords } from './backend/level-log.ts';
import { FIRST_PUT, KEY_TRAILER_BYTES } from './level-block.ts';
import { VarintReader, varint } from './varint.ts';

export function levelFilePath(directory: string, number: number): string {
  return `${directory}/${String(number).padStart(6, '0')}.ldb`;
}

export interface LevelFile {
  readonly level: number;
  readonly number: number;
  /** The first and the last key in the file. */
  readonly first: string;
  readonly last: string;
}

/** The files in use after the last change. Undefined if the manifest is corrupt. */
export function filesInManifest(manifest: Bytes): readonly LevelFile[] | undefined {
  const files = new Map<string, LevelFile>();
  for (const edit of levelLogRecords(manifest)) {
    const fields = new VarintReader(edit);
    const text = (): string => {
      const length = fields.next();
      fields.at += length;
      return edit.toString('latin1', fields.at - length, fields.at);
    };
    const key = (): string => text().slice(0, -KEY_TRAILER_BYTES);
    while (fields.at < edit.length) {
      const tag = fields.next();
      if (tag === 1) text();
      else if (tag === 2 || tag === 3 || tag === 4 || tag === 9) fields.next();
      else if (tag === 5) {
        fields.next();
        text();
      } else if (tag === 6) files.delete(`${fields.next()} ${fields.next()}`);
      else if (tag === 7) {
        const level = fields.next();
        const number = fields.next();
        fields.next();
        files.set(`${level} ${number}`, { level, number, first: key(), last: key() });
      } else return undefined;
    }
  }
  return [...files.values()];
}

export interface NewLevelFile extends Omit<LevelFile, 'level'> {
  readonly bytes: number;
}

const ORDER = 'leveldb.BytewiseComparator';
/** The highest level. The second one holds 10 MB, and each further one ten times as much. */
const LEVEL_MAX = 6;
const SECOND_LEVEL_BYTES = 10 * 1024 * 1024;

/** The manifest of a new database, whose files do not overlap and have been written as its first put. */
export function encodeManifest(files: readonly NewLevelFile[]): Bytes {
  const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
  // The level that LevelDB would not have to make smaller.
  let level = 1;
  while (level < LEVEL_MAX && bytes > SECOND_LEVEL_BYTES * 10 ** (level - 1)) level++;
  const text = (latin1: string): readonly Bytes[] => [varint(latin1.length), Buffer.from(latin1, 'latin1')];
  const key = (user: string): readonly Bytes[] => text(`${user}${FIRST_PUT}`);
  const nextFile = Math.max(1, ...files.map(({ number }) => number)) + 1;
  const edit = [
    varint(1),
    ...text(ORDER),
    ...[2, 0, 3, nextFile, 4, 1].map(varint),
    ...files.flatMap(({ number, bytes: size, first, last }) => [
      ...[7, level, number, size].map(varint),
      ...key(first),
      ...key(last),
    ]),
  ];
  return encodeLevelLog(Buffer.concat(edit));
}
