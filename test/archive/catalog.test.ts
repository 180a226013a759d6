/** The catalog against a naive model, on random sets of files with holes, overlaps and incomplete bases. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Catalog, partsOf } from '../../src/archive/catalog.ts';
import { type DataFile, nameOf, parseName } from '../../src/archive/format/file-name.ts';

const REVISIONS = 30;
const history = fc.integer({ min: 1, max: 3 });
const revision = fc.integer({ min: 1, max: REVISIONS });
const timeOf = (inHistory: number, atRevision: number): number => 1000 * inHistory + atRevision;

const base = fc.tuple(history, revision, fc.nat(4)).map(([h, r, lost]): DataFile[] => {
  const parts = partsOf({ kind: 'base', history: h, revision: r, time: timeOf(h, r), parts: 2 });
  return parts.filter(({ part }) => part !== lost);
});
const changes = fc.tuple(history, revision, fc.nat(8)).map(([h, first, more]): DataFile[] => {
  const last = first + more;
  return [{ kind: 'changes', history: h, first, last, firstTime: timeOf(h, first), lastTime: timeOf(h, last) }];
});
const archives = fc.array(fc.oneof(base, changes, changes), { maxLength: 40, size: 'max' }).map((all) => all.flat());

const catalogOf = (files: readonly DataFile[]): Catalog => new Catalog({ files, starts: new Map(), end: undefined });

/** The times of all restorable revisions: those with a whole base, and those that follow one in a changes file. */
function restorable(files: readonly DataFile[]): number[] {
  const times: number[] = [];
  for (let h = 1; h <= 3; h++) {
    const own = files.filter((file) => file.history === h);
    for (let r = 1; r <= REVISIONS + 8; r++) {
      const isBase = [1, 2].every((part) => own.some((f) => f.kind === 'base' && f.revision === r && f.part === part));
      const isChange = own.some((f) => f.kind === 'changes' && f.first <= r && r <= f.last);
      if (isBase || (isChange && times.at(-1) === timeOf(h, r - 1))) times.push(timeOf(h, r));
    }
  }
  return times;
}

test('the ranges have exactly the revisions that the files can restore', () => {
  fc.assert(
    fc.property(archives, (files) => {
      const offered = catalogOf(files).ranges.flatMap(({ history: h, from, to }) =>
        Array.from({ length: to.revision - from.revision + 1 }, (_, index) => timeOf(h, from.revision + index)),
      );
      expect(offered).toEqual(restorable(files));
    }),
  );
});

test('retention keeps the last point before the cutoff and every later one, and only one base before it', () => {
  fc.assert(
    fc.property(archives, history, revision, (files, h, r) => {
      const cutoff = timeOf(h, r);
      const expired = new Set(catalogOf(files).expired(cutoff).map(nameOf));
      const kept = files.filter((file) => !expired.has(nameOf(file)));
      const before = restorable(files);
      const oldest = before.findLast((time) => time <= cutoff) ?? 0;
      expect(restorable(kept).filter((time) => time >= oldest)).toEqual(before.filter((time) => time >= oldest));
      expect(catalogOf(kept).bases.filter(({ time }) => time <= cutoff).length).toBeLessThanOrEqual(1);
    }),
  );
});

test('a name describes its file', () => {
  fc.assert(
    fc.property(archives, (files) => {
      expect(files.map(nameOf).map(parseName)).toEqual(files);
    }),
  );
});
