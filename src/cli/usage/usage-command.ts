/** `watchraft usage`: prints what fills the store of a server or a snapshot. */

import { finish, type Key } from '../../base/index.ts';
import { connect, type TransportOptions } from '../../client/index.ts';
import { USAGE_COMMAND_USAGE, usageConfig } from '../../config/index.ts';
import {
  type Backend,
  type LeaseBook,
  Store,
  type Usage,
  type UsageQuery,
  type UsageReport,
} from '../../mvcc/index.ts';
import { EtcdImport, fromPeerSnapshot, withSnapshotFile } from '../../snapshot/index.ts';
import type { RecordSink } from '../../storage/index.ts';
import { type ProgramIo, runCommand } from '../command.ts';
import { replicaCopy } from '../snapshot/replica-copy.ts';
import { sizeText } from '../text.ts';
import { countText, fetchReport, jsonLine, keyField, keyText, type TextColumn, tableLines } from './report.ts';

const DEADLINE_MS = 120_000;

/** A replica names the prefixes that it copies, if the query goes beyond them. */
type ReportWithCopied = UsageReport & { readonly copied?: readonly Key[] };

/** `argv` begins after the word `usage`. Resolves to the exit code. */
export function usageCommand(argv: readonly string[], io: ProgramIo): Promise<number> {
  return runCommand({ name: 'usage', usage: USAGE_COMMAND_USAGE, argv, io }, async () => {
    const { source, query, format } = usageConfig(argv, io);
    const report = await (typeof source === 'string' ? ofSnapshot(source, query) : ofServer(source, query));
    if (report.copied !== undefined) {
      const copied = report.copied.map(keyText).join(', ') || 'none';
      io.err(`Warning: this replica counts only the prefixes that it copies: ${copied}\n`);
    }
    io.out(format === 'json' ? asJson(report) : asTables(report));
    return 0;
  });
}

async function ofServer(connection: TransportOptions, query: UsageQuery): Promise<ReportWithCopied> {
  const client = connect(connection);
  try {
    return await fetchReport(client, 'usage', query, DEADLINE_MS);
  } finally {
    client.close();
  }
}

const ignore = (): undefined => undefined;
const NO_RECORDS: Backend = { getRecord: ignore, putRecord: ignore, deleteRecord: ignore, putStoreMark: ignore };
const ANY_LEASE: LeaseBook = { exists: () => true, attach: ignore, detach: ignore };

/** Builds the index of the snapshot's records, as a start does, and keeps nothing else. */
function ofSnapshot(path: string, query: UsageQuery): Promise<ReportWithCopied> {
  return withSnapshotFile(path, replicaCopy, async (file) => {
    // etcd's own database has no hash.
    if (file.hasHash) await file.checkHash();
    const store = new Store(NO_RECORDS, ANY_LEASE, { isSparse: true });
    const sink: RecordSink = {
      record: (...record) => store.restore(...record),
      putState: ignore,
      putItem: ignore,
      deleteItem: ignore,
      drain: () => Promise.resolve(),
    };
    const filling =
      file.format === 'etcd' ? new EtcdImport(file.database()).writeTo(sink) : fromPeerSnapshot(file.chunks())(sink);
    store.restoreDone((await filling).mark);
    return finish(store.usageSteps(query));
  });
}

function asJson({ revision, total, prefixCount, prefixes, largestKeys, mostChangedKeys }: ReportWithCopied): string {
  const entry =
    (field: string) =>
    ({ name, keys, liveBytes, revisions, historyBytes }: Usage): object => ({
      ...keyField(field, name),
      keys,
      liveBytes,
      revisions,
      historyBytes,
    });
  return jsonLine({
    revision,
    total: entry('prefix')(total),
    prefixCount,
    prefixes: prefixes.map(entry('prefix')),
    largestKeys: largestKeys.map(entry('key')),
    mostChangedKeys: mostChangedKeys.map(entry('key')),
  });
}

const SIZES: readonly TextColumn<Usage>[] = [
  { title: 'TOTAL', cell: ({ liveBytes, historyBytes }) => sizeText(liveBytes + historyBytes) },
  { title: 'LIVE', cell: ({ liveBytes }) => sizeText(liveBytes) },
  { title: 'HISTORY', cell: ({ historyBytes }) => sizeText(historyBytes) },
  { title: 'REVISIONS', cell: ({ revisions }) => countText(revisions) },
];

function asTables({ revision, total, prefixCount, prefixes, largestKeys, mostChangedKeys }: ReportWithCopied): string {
  const prefixColumns: TextColumn<Usage>[] = [
    ...SIZES,
    { title: 'KEYS', cell: ({ keys }) => countText(keys) },
    { title: 'PREFIX', isText: true, cell: ({ name }) => (name === '' ? '(all keys)' : keyText(name)) },
  ];
  const keyTable = (title: string, keys: readonly Usage[]): string[] => {
    const cell = (usage: Usage): string => `${keyText(usage.name)}${usage.keys === 0 ? ' (deleted)' : ''}`;
    return keys.length === 0 ? [] : ['', ...tableLines([...SIZES, { title, isText: true, cell }], keys)];
  };
  const more = prefixCount - prefixes.length;
  return [
    `At revision ${revision}:`,
    '',
    ...tableLines(prefixColumns, [total, ...prefixes]),
    ...(more > 0 ? [`Smaller prefixes that are not listed: ${countText(more)}`] : []),
    ...keyTable('LARGEST KEYS', largestKeys),
    ...keyTable('MOST CHANGED KEYS', mostChangedKeys),
    '',
  ].join('\n');
}
