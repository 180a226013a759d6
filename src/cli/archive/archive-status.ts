/** `watchraft archive status`: what an archive can restore, and what is wrong with it. */

import { type Archive, describePoint, formatTime, type Gap, nameOf, type Point, verify } from '../../archive/index.ts';
import { ConfigError, readCommandFlags } from '../../config/index.ts';
import { EXIT_ERROR, type ProgramIo } from '../command.ts';
import { counted, sizeText } from '../text.ts';
import { archiveAt, withProgress } from './open-archive.ts';

/** After this many intervals without a heartbeat, the archiver is reported as silent. */
const SILENT_INTERVALS = 5;

const GAP_REASONS: Readonly<Record<Gap['reason'], string>> = {
  compacted: 'the cluster compacted these revisions before they were archived',
  restored: 'the cluster was restored to another history',
  behind: 'the archiver was further behind than --max-catch-up',
  unreadable: "the archive's newest file was unreadable",
  missing: 'files are missing or corrupt',
};

/** Resolves to the exit code, which is 1 if nothing can be restored or if files are missing or corrupt. */
export async function archiveStatus(argv: readonly string[], io: ProgramIo): Promise<number> {
  const flags = readCommandFlags(argv, ['identity', 'write-out'], ['verify']);
  const [location, ...rest] = flags.positionals;
  if (location === undefined || rest.length > 0) throw new ConfigError('archive status requires exactly one argument');
  const format = flags.text('write-out') ?? 'simple';
  if (format !== 'simple' && format !== 'json') throw new ConfigError('-w takes simple or json');
  const listed = await archiveAt(location, flags.text('identity'), io);
  const verified = flags.isOn('verify') ? await withProgress(io, (progress) => verify(listed, progress)) : undefined;
  const status = {
    ...statusOf(verified?.archive ?? listed, Date.now()),
    verified: verified === undefined ? undefined : { files: verified.files, isDecoded: verified.isDecoded },
  };
  io.out(format === 'json' ? `${JSON.stringify(status, timesAsText)}\n` : textOf(status));
  const isWhole = status.problems.length === 0 && status.gaps.every(({ reason }) => reason !== 'missing');
  return isWhole && status.ranges.length > 0 ? 0 : EXIT_ERROR;
}

const timesAsText = (name: string, value: unknown): unknown => (name === 'time' ? formatTime(value as number) : value);

function statusOf({ target, manifest, heartbeat, catalog, bytes, problems }: Archive, now: number) {
  const newest = catalog.ranges.at(-1)?.to;
  const isSilent = heartbeat === undefined || now - heartbeat.time > SILENT_INTERVALS * heartbeat.intervalMs;
  const state = heartbeat?.stopped === true ? 'stopped' : isSilent ? 'silent' : 'running';
  return {
    location: target.location,
    ...manifest,
    archiver: heartbeat === undefined ? undefined : { state, host: heartbeat.host, time: heartbeat.time },
    lagSeconds: newest === undefined ? undefined : Math.max(0, now - newest.time) / 1000,
    bytes,
    bases: catalog.bases.length,
    changesFiles: catalog.changes.length,
    ranges: catalog.ranges,
    gaps: catalog.gaps(),
    problems: [
      ...problems.map(({ message }) => message),
      ...catalog.missingParts().map((file) => `${nameOf(file)} is missing`),
    ],
  };
}

type ArchiveStatus = ReturnType<typeof statusOf> & {
  readonly verified: { files: number; isDecoded: boolean } | undefined;
};

function textOf(status: ArchiveStatus): string {
  const { archiver, lagSeconds, ranges, gaps, verified } = status;
  const rows: (readonly [label: string, text: string])[] = [
    ['archive', `${status.location} (format ${status.format}, ${status.encrypted ? 'encrypted' : 'not encrypted'})`],
    ['cluster', status.clusterId],
    [
      'archiver',
      archiver === undefined
        ? 'unknown'
        : `${archiver.state}, last seen on ${archiver.host} at ${formatTime(archiver.time)}`,
    ],
    ['lag', lagSeconds === undefined ? 'unknown' : spanText(lagSeconds)],
    [
      'size',
      `${sizeText(status.bytes)}: ${counted(status.bases, 'base')}, ${counted(status.changesFiles, 'changes file')}`,
    ],
  ];
  const until = (point: Point | undefined): string => (point === undefined ? 'the end' : describePoint(point));
  for (const [index, { history, from, to }] of ranges.entries()) {
    rows.push(['restorable', `${describePoint(from)} to ${describePoint(to)}, history ${history}`]);
    const gap = gaps[index];
    if (gap !== undefined) rows.push(['gap', `until ${until(gap.before)}: ${GAP_REASONS[gap.reason]}`]);
  }
  if (ranges.length === 0) rows.push(['restorable', 'nothing: there is no complete base snapshot']);
  for (const problem of status.problems) rows.push(['problem', problem]);
  if (verified !== undefined) {
    const depth = verified.isDecoded ? '' : ', checksums only: give --identity to decrypt them, too';
    rows.push(['verified', `${counted(verified.files, 'file')}${depth}`]);
  }
  return rows.map(([label, text]) => `${label.padEnd(12)}${text}\n`).join('');
}

function spanText(seconds: number): string {
  if (seconds < 120) return `${seconds.toFixed(1)} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}
