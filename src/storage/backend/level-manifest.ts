/**
 * The list of a database's table files, from LevelDB's manifest. Only level-copy.ts needs it: the API does not say
 * which files are in use, and a copy must not share a file that LevelDB is still writing.
 *
 * The manifest is a log of changes (LevelDB's doc/impl.md, version_edit.cc). Each consists of fields, which begin with
 * a tag. Numbers are varints, and a text has its length before it.
 *
 *     1 text                the comparator                2, 3, 4, 9 a number
 *     5 level, text         how far the level was compacted
 *     6 level, file         the file is no longer used
 *     7 level, file, size, text, text                     the file is used from here on
 */

import type { Bytes } from '../../base/index.ts';
import { levelLogRecords } from './level-log.ts';

/** The names of the files in use after the last change. Undefined if the manifest is corrupt. */
export function filesInManifest(manifest: Bytes): readonly string[] | undefined {
  /** By level and number: a file can move to another level. */
  const files = new Map<string, number>();
  for (const edit of levelLogRecords(manifest)) {
    let at = 0;
    const number = (): number => {
      let value = 0;
      for (let scale = 1, byte = 128; byte >= 128; scale *= 128) {
        byte = edit[at++] ?? 0;
        value += (byte & 127) * scale;
      }
      return value;
    };
    const skipText = (): void => {
      const length = number();
      at += length;
    };
    while (at < edit.length) {
      const tag = number();
      if (tag === 1) skipText();
      else if (tag === 2 || tag === 3 || tag === 4 || tag === 9) number();
      else if (tag === 5) {
        number();
        skipText();
      } else if (tag === 6) files.delete(`${number()} ${number()}`);
      else if (tag === 7) {
        const [level, file] = [number(), number(), number()];
        skipText();
        skipText();
        files.set(`${level} ${file}`, file);
      } else return undefined;
    }
  }
  return Array.from(files.values(), (file) => `${String(file).padStart(6, '0')}.ldb`);
}
