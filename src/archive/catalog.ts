/**
 * What the files of an archive can restore, derived from their names alone.
 *
 * A *history* is an unbroken sequence of the cluster's revisions. It begins with a base snapshot; changes files and
 * further bases follow. The archiver starts a new history when it cannot continue the old one.
 *
 *     history 1   B----------B------ - -----B----          B  base      -  changes
 *     history 2                                     B------
 *                 |<---- range ---->|  gap  |range| gap | range
 */

import type { HistoryEnd, HistoryStart } from './format/documents.ts';
import { type ArchiveFile, type BaseFile, type ChangesFile, nameOf, type Point } from './format/file-name.ts';

export type Base = Omit<BaseFile, 'part'>;

/** Every revision and every time from `from` to `to` can be restored. */
export interface RestorableRange {
  readonly history: number;
  readonly from: Point;
  readonly to: Point;
}

/** Nothing between `after` and `before` can be restored. A gap at the end of the archive has no `before`. */
export interface Gap {
  readonly after: Point;
  readonly before: Point | undefined;
  readonly reason: Exclude<HistoryStart['reason'], 'first'> | 'missing';
}

export interface Contents {
  readonly files: readonly ArchiveFile[];
  /** The history.json of each history. */
  readonly starts: ReadonlyMap<number, HistoryStart>;
  /** From the archiver's heartbeat. */
  readonly end: HistoryEnd | undefined;
  /** Names of files that are listed but turned out to be unreadable. */
  readonly unreadable?: ReadonlySet<string>;
}

export class Catalog {
  /** Complete bases, oldest first. */
  readonly bases: readonly Base[];
  /** Oldest first. Files may overlap, if an upload that seemed to fail had succeeded. */
  readonly changes: readonly ChangesFile[];
  readonly ranges: readonly RestorableRange[];
  /** The newest point that the archive should have, restorable or not. Undefined before the first base. */
  readonly newest: HistoryEnd | undefined;
  readonly contents: Contents;

  constructor(contents: Contents) {
    const { files, unreadable, starts, end } = contents;
    const usable = unreadable === undefined ? files : files.filter((file) => !unreadable.has(nameOf(file)));
    this.contents = contents;
    this.bases = basesIn(usable).flatMap(({ base, found }) => (found.size === base.parts ? [base] : []));
    this.changes = usable
      .filter((file) => file.kind === 'changes')
      .sort((a, b) => a.history - b.history || a.first - b.first);
    const ends = [end, ...Array.from(starts.values(), ({ previous }) => previous)].filter((one) => one !== undefined);
    this.ranges = rangesOf(this.bases, this.changes).map((range) => extended(range, ends));
    this.newest = newestOf(files, ends);
  }

  /** The same archive, with one more file known to be unreadable. */
  without(name: string): Catalog {
    return new Catalog({ ...this.contents, unreadable: new Set([...(this.contents.unreadable ?? []), name]) });
  }

  gaps(): Gap[] {
    return this.ranges.flatMap(({ history, to }, index): Gap[] => {
      const next = this.ranges[index + 1];
      if (next === undefined) {
        const isWhole = this.newest?.history === history && this.newest.revision === to.revision;
        return isWhole ? [] : [{ after: to, before: undefined, reason: 'missing' }];
      }
      const reason = next.history === history ? undefined : this.contents.starts.get(next.history)?.reason;
      return [
        { after: to, before: next.from, reason: reason === undefined || reason === 'first' ? 'missing' : reason },
      ];
    });
  }

  /** Parts that were lost from bases. The last part is written last, so a base without it was never finished. */
  missingParts(): BaseFile[] {
    return basesIn(this.contents.files)
      .filter(({ base, found }) => found.has(base.parts))
      .flatMap(({ base, found }) => partsOf(base).filter(({ part }) => !found.has(part)));
  }

  /**
   * The files that no point from `cutoff` on needs, in the order in which to remove them. The newest base at or before
   * `cutoff` stays with all that follows, so the state at `cutoff` stays restorable however long the archiver was down.
   */
  expired(cutoff: number): ArchiveFile[] {
    const kept = this.bases.findLast(({ time }) => time <= cutoff);
    if (kept === undefined) return [];
    const isExpired = (file: ArchiveFile): boolean => {
      if (file.history !== kept.history) return file.history < kept.history;
      if (file.kind === 'base') return compareBases(file, kept) < 0;
      return file.kind === 'changes' && file.last <= kept.revision;
    };
    // Bases go first, each beginning with its last part. An interrupted removal then does not look like a loss.
    const rank = (file: ArchiveFile): number => (file.kind === 'base' ? -file.part : 0);
    return this.contents.files.filter(isExpired).sort((a, b) => rank(a) - rank(b));
  }
}

export function partsOf(base: Base): BaseFile[] {
  return Array.from({ length: base.parts }, (_, index) => ({ ...base, part: index + 1 }));
}

const compareBases = (a: Base, b: Base): number => a.history - b.history || a.revision - b.revision || a.time - b.time;

/** Complete or not, oldest first, each with the parts that exist. */
function basesIn(files: readonly ArchiveFile[]): { base: Base; found: Set<number> }[] {
  const bases = new Map<string, { base: Base; found: Set<number> }>();
  for (const file of files) {
    if (file.kind !== 'base') continue;
    const { part, ...base } = file;
    const name = nameOf({ ...base, part: 1 });
    bases.set(name, { base, found: (bases.get(name)?.found ?? new Set<number>()).add(part) });
  }
  return [...bases.values()].sort((a, b) => compareBases(a.base, b.base));
}

function rangesOf(bases: readonly Base[], changes: readonly ChangesFile[]): RestorableRange[] {
  const ranges: RestorableRange[] = [];
  let next = 0;
  for (const { history, revision, time } of bases) {
    const last = ranges.at(-1);
    const open = last?.history === history && revision <= last.to.revision ? ranges.pop() : undefined;
    let to = latest(open?.to ?? { revision, time }, { revision, time });
    for (let file = changes[next]; file !== undefined; file = changes[++next]) {
      if (file.history > history || (file.history === history && file.first > to.revision + 1)) break;
      if (file.history === history) to = latest(to, { revision: file.last, time: file.lastTime });
    }
    ranges.push({ history, from: open?.from ?? { revision, time }, to });
  }
  return ranges;
}

function latest(a: Point, b: Point): Point {
  return { revision: Math.max(a.revision, b.revision), time: Math.max(a.time, b.time) };
}

/** An idle cluster makes no revisions. The range still reaches to the last time at which the archiver checked. */
function extended(range: RestorableRange, ends: readonly HistoryEnd[]): RestorableRange {
  const reached = ends.filter(({ history, revision }) => history === range.history && revision <= range.to.revision);
  return { ...range, to: reached.reduce(latest, range.to) };
}

function newestOf(files: readonly ArchiveFile[], ends: readonly HistoryEnd[]): HistoryEnd | undefined {
  let newest: HistoryEnd | undefined;
  const consider = (history: number, point: Point): void => {
    if (newest !== undefined && history < newest.history) return;
    newest = { history, ...latest(newest?.history === history ? newest : point, point) };
  };
  for (const end of ends) consider(end.history, end);
  for (const file of files) {
    if (file.kind === 'changes') consider(file.history, { revision: file.last, time: file.lastTime });
    else if (file.kind === 'base' && file.part === file.parts) consider(file.history, file);
  }
  return newest;
}
