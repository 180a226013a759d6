/**
 * The names of an archive's files. A name states all that is needed to choose files, so one listing describes the
 * archive. docs/archive-format.md is the specification.
 *
 *     archive.json
 *     archiver.json
 *     000001/history.json
 *     000001/base/0000000000000041-20261226T093000.120Z-1of3
 *     000001/changes/0000000000000042-0000000000000057-20261226T093001.007Z-20261226T093003.950Z
 */

export const MANIFEST_NAME = 'archive.json';
export const HEARTBEAT_NAME = 'archiver.json';

/** A revision, and the time at which the archiver saw it, in milliseconds since 1970. */
export interface Point {
  readonly revision: number;
  readonly time: number;
}

/** A part of a base snapshot. Parts are numbered from 1. */
export interface BaseFile extends Point {
  readonly kind: 'base';
  readonly history: number;
  readonly part: number;
  readonly parts: number;
}

/** Every revision from `first` to `last`. */
export interface ChangesFile {
  readonly kind: 'changes';
  readonly history: number;
  readonly first: number;
  readonly last: number;
  readonly firstTime: number;
  readonly lastTime: number;
}

/** Records why a history began. */
export interface HistoryFile {
  readonly kind: 'history';
  readonly history: number;
}

export type DataFile = BaseFile | ChangesFile;
export type ArchiveFile = DataFile | HistoryFile;

const revisionText = (revision: number): string => String(revision).padStart(16, '0');
const timeText = (time: number): string => new Date(time).toISOString().replace(/[-:]/g, '');
const timeOf = (text = ''): number => Date.parse(text.replace(/^(.{4})(..)(.{5})(..)/, '$1-$2-$3:$4:'));

export function nameOf(file: ArchiveFile): string {
  const folder = String(file.history).padStart(6, '0');
  if (file.kind === 'history') return `${folder}/history.json`;
  if (file.kind === 'base') {
    return `${folder}/base/${revisionText(file.revision)}-${timeText(file.time)}-${file.part}of${file.parts}`;
  }
  const { first, last, firstTime, lastTime } = file;
  return `${folder}/changes/${revisionText(first)}-${revisionText(last)}-${timeText(firstTime)}-${timeText(lastTime)}`;
}

const TIME = String.raw`(\d{8}T\d{6}\.\d{3}Z)`;
const HISTORY = /^(\d{6,})\/history\.json$/;
const BASE = new RegExp(String.raw`^(\d{6,})/base/(\d{16})-${TIME}-([1-9]\d{0,6})of([1-9]\d{0,6})$`);
const CHANGES = new RegExp(String.raw`^(\d{6,})/changes/(\d{16})-(\d{16})-${TIME}-${TIME}$`);

/** The inverse of nameOf. Undefined for any other name. */
export function parseName(name: string): ArchiveFile | undefined {
  const changes = CHANGES.exec(name);
  if (changes !== null) {
    const [history, first, last] = [Number(changes[1]), Number(changes[2]), Number(changes[3])];
    const [firstTime, lastTime] = [timeOf(changes[4]), timeOf(changes[5])];
    const isValid = first <= last && firstTime <= lastTime;
    return isValid ? { kind: 'changes', history, first, last, firstTime, lastTime } : undefined;
  }
  const base = BASE.exec(name);
  if (base !== null) {
    const [history, revision, time] = [Number(base[1]), Number(base[2]), timeOf(base[3])];
    const [part, parts] = [Number(base[4]), Number(base[5])];
    return part <= parts && !Number.isNaN(time) ? { kind: 'base', history, revision, time, part, parts } : undefined;
  }
  const history = HISTORY.exec(name);
  return history === null ? undefined : { kind: 'history', history: Number(history[1]) };
}
