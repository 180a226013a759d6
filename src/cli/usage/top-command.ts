/** `watchraft top`: shows the clients of a server and its most expensive requests. */

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf, prefixEnd } from '../../base/index.ts';
import { type Client, ClientError, connect } from '../../client/index.ts';
import { TOP_USAGE, topConfig } from '../../config/index.ts';
import type { ClientReport, ClientsReport, ExpensiveRequest } from '../../rpc/index.ts';
import { type ProgramIo, runCommand, type Screen } from '../command.ts';
import { sizeText } from '../text.ts';
import {
  countText,
  fetchReport,
  jsonLine,
  keyField,
  keyText,
  nameText,
  type TextColumn,
  tableLines,
} from './report.ts';

const REFRESH_MS = 1000;
const DEADLINE_MS = 5000;
const AGENT_LENGTH_MAX = 24;
const METHODS_SHOWN = 2;
/** A narrower terminal gets no AGENT column, so that the figures and the keys fit. */
const AGENT_COLUMNS_MIN = 120;
/** Headings and blank lines, and the line of the cursor. */
const FRAME_ROWS = 8;
const CLIENT_ROWS_MIN = 3;

const CURSOR_HOME = '\u001b[H';
const CLEAR_LINE_END = '\u001b[K';
const CLEAR_BELOW = '\u001b[J';

/** `argv` begins after the word `top`. Resolves to the exit code; in a terminal it runs until a signal ends it. */
export function topCommand(argv: readonly string[], io: ProgramIo): Promise<number> {
  return runCommand({ name: 'top', usage: TOP_USAGE, argv, io }, async () => {
    const { connection, format, isOnce } = topConfig(argv, io);
    const client = connect(connection);
    try {
      const report = await clientsOf(client);
      if (format === 'json') io.out(asJson(report));
      else if (isOnce || io.screen === undefined) io.out(`${linesOf(report).join('\n')}\n`);
      else await refresh(client, report, io, io.screen);
      return 0;
    } finally {
      client.close();
    }
  });
}

const clientsOf = (client: Client): Promise<ClientsReport> => fetchReport(client, 'clients', {}, DEADLINE_MS);

async function refresh(client: Client, first: ClientsReport, io: ProgramIo, screen: () => Screen): Promise<never> {
  let report = first;
  let problem: string[] = [];
  for (;;) {
    const lines = screenLines(report, screen(), problem);
    io.out(`${CURSOR_HOME}${lines.map((line) => `${line}${CLEAR_LINE_END}\n`).join('')}${CLEAR_BELOW}`);
    await sleep(REFRESH_MS);
    try {
      report = await clientsOf(client);
      problem = [];
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      problem = [`These figures are old: ${nameText(messageOf(error))}`];
    }
  }
}

/** The lines that fit on the screen. A line that is cut ends with '…', because a cut key would look like its prefix. */
export function screenLines(report: ClientsReport, { columns, rows }: Screen, problem: readonly string[]): string[] {
  const clients = report.clients.slice(0, Math.max(CLIENT_ROWS_MIN, rows - FRAME_ROWS - report.expensive.length));
  return [...problem, ...linesOf({ ...report, clients }, columns >= AGENT_COLUMNS_MIN)]
    .slice(0, rows - 1)
    .map((line) => (line.length < columns ? line : `${line.slice(0, columns - 2)}…`));
}

function asJson({ total, clients, expensive }: ClientsReport): string {
  return jsonLine({
    total,
    clients: clients.map(({ prefix, ...rest }) => ({ ...rest, ...keyField('prefix', prefix) })),
    expensive: expensive.map(({ key, rangeEnd, time, ...rest }) => ({
      ...rest,
      ...keyField('key', key),
      ...keyField('rangeEnd', rangeEnd),
      time: new Date(time).toISOString(),
    })),
  });
}

const millisecondsText = (ms: number): string => `${ms.toFixed(ms < 100 ? 1 : 0)} ms`;

const WHO: readonly TextColumn<ClientReport | ExpensiveRequest>[] = [
  { title: 'USER', isText: true, cell: ({ user }) => nameText(user) },
  { title: 'ADDRESS', isText: true, cell: ({ address }) => nameText(address) },
  { title: 'AGENT', isText: true, cell: ({ agent }) => nameText(agent.slice(0, AGENT_LENGTH_MAX)) },
];

const CLIENTS: readonly TextColumn<ClientReport>[] = [
  ...WHO,
  { title: 'REQ/S', cell: ({ requestsPerSecond }) => countText(requestsPerSecond) },
  { title: 'PREFIX', isText: true, cell: ({ prefix }) => (prefix === '' ? '-' : keyText(prefix)) },
  { title: 'IN', cell: ({ bytesIn }) => sizeText(bytesIn) },
  { title: 'OUT', cell: ({ bytesOut }) => sizeText(bytesOut) },
  { title: 'ERRORS', cell: ({ errors }) => countText(errors) },
  { title: 'MEAN', cell: ({ latencyMeanMs }) => millisecondsText(latencyMeanMs) },
  { title: 'MAX', cell: ({ latencyMaxMs }) => millisecondsText(latencyMaxMs) },
  { title: 'WATCHES', cell: ({ watches }) => countText(watches) },
  { title: 'LEASES', cell: ({ leases }) => countText(leases) },
  {
    title: 'REQUESTS',
    isText: true,
    cell: ({ requestsByMethod }) =>
      Object.entries(requestsByMethod)
        .slice(0, METHODS_SHOWN)
        .map(([method, count]) => `${nameText(method)} ${countText(count)}`)
        .join(', '),
  },
];

const EXPENSIVE: readonly TextColumn<ExpensiveRequest>[] = [
  ...WHO,
  { title: 'LATENCY', cell: ({ latencyMs }) => millisecondsText(latencyMs) },
  { title: 'IN', cell: ({ bytesIn }) => sizeText(bytesIn) },
  { title: 'OUT', cell: ({ bytesOut }) => sizeText(bytesOut) },
  { title: 'METHOD', isText: true, cell: ({ method }) => nameText(method) },
  { title: 'KEYS', isText: true, cell: rangeText },
];

function rangeText({ key, rangeEnd }: ExpensiveRequest): string {
  if (rangeEnd === '') return key === '' ? '-' : keyText(key);
  if (rangeEnd === '\0') return key <= '\0' ? 'all keys' : `${keyText(key)} and after`;
  return rangeEnd === prefixEnd(key) ? `${keyText(key)} (prefix)` : `${keyText(key)} to ${keyText(rangeEnd)}`;
}

function linesOf({ total, clients, expensive }: ClientsReport, showsAgent = true): string[] {
  const isShown = ({ title }: { readonly title: string }): boolean => showsAgent || title !== 'AGENT';
  return [
    `Clients in the last 5 minutes: ${countText(total)}`,
    '',
    ...tableLines(CLIENTS.filter(isShown), clients),
    '',
    'Most expensive requests:',
    '',
    ...tableLines(EXPENSIVE.filter(isShown), expensive),
  ];
}
