/** Chooses the point that a user asks for and the files that restore it, or names the nearest points that exist. */

import { present } from '../../base/index.ts';
import type { Base, Catalog, RestorableRange } from '../catalog.ts';
import { ArchiveFileError } from '../format/envelope.ts';
import { type ChangesFile, nameOf, type Point } from '../format/file-name.ts';
import { formatTime } from '../time.ts';
import { type Archive, readChanges } from './archive.ts';

export type Wanted =
  | { readonly kind: 'newest' }
  | { readonly kind: 'time'; readonly time: number }
  /** A cluster that was restored may use a revision twice. `history` says which one is meant. */
  | { readonly kind: 'revision'; readonly revision: number; readonly history?: number | undefined };

export interface Plan extends Point {
  readonly history: number;
  readonly base: Base;
  /** The files that have the revisions after the base up to the point, in order. */
  readonly changes: readonly ChangesFile[];
}

/**
 * Calls `use` with the plan for a point. If a file turns out to be missing or corrupt and other files can restore the
 * same point, calls `warn` and then `use` again. Otherwise rejects with a message that names the nearest points.
 */
export async function withPoint<T>(
  archive: Archive,
  wanted: Wanted,
  warn: (message: string) => void,
  use: (plan: Plan) => Promise<T>,
): Promise<T> {
  let { catalog } = archive;
  const problems = catalog.missingParts().map((file) => `${nameOf(file)} is missing`);
  for (;;) {
    const range = rangeWith(catalog, wanted);
    if (range === undefined) throw new Error([...problems, notRestorable(catalog, wanted)].join('. '));
    for (const problem of problems.splice(0)) warn(`${problem}; other files restore this point`);
    try {
      return await use(await planIn({ ...archive, catalog }, range, wanted));
    } catch (error) {
      if (!(error instanceof ArchiveFileError)) throw error;
      problems.push(error.message);
      catalog = catalog.without(error.file);
    }
  }
}

export const describePoint = ({ revision, time }: Point): string => `revision ${revision} (${formatTime(time)})`;

/** Negative if the range ends before the wanted point, positive if it begins after it, 0 if it has it. */
function position({ history, from, to }: RestorableRange, wanted: Wanted, { newest }: Catalog): number {
  if (wanted.kind === 'newest') return history === newest?.history && to.revision === newest.revision ? 0 : -1;
  if (wanted.kind === 'time') return to.time < wanted.time ? -1 : Number(from.time > wanted.time);
  if (wanted.history !== undefined && wanted.history !== history) return history - wanted.history;
  return to.revision < wanted.revision ? -1 : Number(from.revision > wanted.revision);
}

function rangeWith(catalog: Catalog, wanted: Wanted): RestorableRange | undefined {
  const ranges = catalog.ranges.filter((range) => position(range, wanted, catalog) === 0);
  if (wanted.kind !== 'revision' || ranges.length < 2) return ranges.at(-1);
  const choices = ranges.map(
    ({ history, from, to }) => `--history ${history} (${formatTime(from.time)} to ${formatTime(to.time)})`,
  );
  throw new Error(`the archive has revision ${wanted.revision} more than once. Add ${choices.join(' or ')}`);
}

function notRestorable(catalog: Catalog, wanted: Wanted): string {
  const before = catalog.ranges.findLast((range) => position(range, wanted, catalog) < 0);
  const after = catalog.ranges.find((range) => position(range, wanted, catalog) > 0);
  const nearest = [before?.to, after?.from].filter((point) => point !== undefined).map(describePoint);
  if (nearest.length === 0) return 'the archive has no complete base snapshot, so nothing can be restored';
  const subject =
    wanted.kind === 'revision'
      ? `revision ${wanted.revision}`
      : wanted.kind === 'time'
        ? formatTime(wanted.time)
        : `the newest point, revision ${catalog.newest?.revision},`;
  const where =
    before === undefined
      ? 'before the oldest point'
      : after === undefined
        ? 'after the last restorable point'
        : 'in a gap';
  return `${subject} cannot be restored: it is ${where}. Nearest that can be restored: ${nearest.join(' and ')}`;
}

async function planIn(archive: Archive, { history, from, to }: RestorableRange, wanted: Wanted): Promise<Plan> {
  const maxRevision = wanted.kind === 'revision' ? wanted.revision : to.revision;
  const maxTime = wanted.kind === 'time' ? wanted.time : Infinity;
  const isReached = ({ revision, time }: Point): boolean => revision <= maxRevision && time <= maxTime;
  const base = present(
    archive.catalog.bases.findLast((one) => one.history === history && one.revision >= from.revision && isReached(one)),
    'a range begins with a base',
  );
  const changes: ChangesFile[] = [];
  let point: Point = base;
  for (const file of archive.catalog.changes) {
    if (file.history !== history || file.last <= point.revision) continue;
    if (point.revision === maxRevision || !isReached({ revision: file.first, time: file.firstTime })) break;
    const before = point.revision;
    const last = { revision: file.last, time: file.lastTime };
    if (isReached(last)) point = last;
    else for (const one of await readChanges(archive, file)) if (one.revision > before && isReached(one)) point = one;
    if (point.revision > before) changes.push(file);
    if (point.revision < file.last) break;
  }
  return { history, revision: point.revision, time: point.time, base, changes };
}
