/**
 * /health, /livez and /readyz: what orchestrators probe before they send clients here, or kill this process.
 *
 *     /health   {"health":"true","reason":""}, or 503 {"health":"false","reason":"ALARM NOSPACE"}
 *               ?serializable=true checks this member alone
 *               ?exclude=NOSPACE ignores that alarm, and a full disk
 *     /livez    is the process alive?                ok, or 503 and what failed
 *     /readyz   may clients be sent here?            /readyz/linearizable_read runs one check alone
 *               ?verbose lists the passing checks too, ?exclude=non_learner leaves one out
 *
 * A full disk does not concern /livez: the member still serves reads, and a restart frees no space.
 */

import { type Clock, messageOf } from '../../base/index.ts';
import type { DiskStatus, StoreReader } from '../../node/index.ts';
import { withTimeout } from '../../scheduler/index.ts';
import { getOnly, type HttpHandler, type HttpRequest, type HttpResponse, plainError } from '../../wire/index.ts';
import { firstKeyOf } from './first-key.ts';

/** Receives the result of each probe, for the metrics. */
export interface ProbeObserver {
  health(isHealthy: boolean): void;
  check(type: 'livez' | 'readyz', name: string, isHealthy: boolean): void;
}

export interface ProbeOptions {
  readonly member: StoreReader;
  readonly clock: Clock;
  readonly observer: ProbeObserver;
  /** Further checks of /readyz. */
  readonly readiness?: Checks | undefined;
}

/**
 * A read that takes longer has failed: orchestrators wait a few seconds for a response, and would not receive the
 * reason after that.
 */
const READ_WITHIN_MS = 2000;
/** The same where a disk is known to be the cause: a log that waits for space keeps reads waiting as long. */
const READ_WITHOUT_DISK_WITHIN_MS = 100;

/** Rejects with the reason if the check fails. */
type Check = (parts: Pick<ProbeOptions, 'member' | 'clock'>) => Promise<void>;

/** By name. */
export type Checks = ReadonlyMap<string, Check>;

/** Any read would do. */
const PROBE = firstKeyOf({ key: 'health', end: undefined });

const serializableRead: Check = async ({ member }) => void (await member.range(PROBE));

const linearizableRead: Check = async ({ member, clock }) => {
  const limitMs = brokenDisk(member) === undefined ? READ_WITHIN_MS : READ_WITHOUT_DISK_WITHIN_MS;
  await withTimeout(clock, limitMs, member.readIndex(), () => new Error(`no answer within ${limitMs} ms`));
  await member.range(PROBE);
};

const dataCorruption: Check = async ({ member }) => {
  if (member.status().alarms.some(({ type }) => type === 'corrupt')) throw new Error('alarm activated: CORRUPT');
};

const nonLearner: Check = async ({ member }) => {
  if (member.status().isLearner) throw new Error('the member is a learner');
};

const diskWritable: Check = async ({ member }) => {
  const disk = brokenDisk(member);
  if (disk !== undefined) throw new Error(`the disk of the ${disk.part} ${PROBLEMS[disk.state]}: ${disk.path}`);
};

const PROBLEMS: Readonly<Record<DiskStatus['state'], string>> = {
  writable: 'is well',
  full: 'is full',
  failed: 'has failed',
};

function brokenDisk(member: StoreReader): DiskStatus | undefined {
  return member.status().disks.find(({ state }) => state !== 'writable');
}

const LIVEZ: Checks = new Map([['serializable_read', serializableRead]]);

const READYZ: Checks = new Map([
  ['data_corruption', dataCorruption],
  ['serializable_read', serializableRead],
  ['linearizable_read', linearizableRead],
  ['non_learner', nonLearner],
  ['disk_writable', diskWritable],
]);

export function probeRoutes(options: ProbeOptions): readonly (readonly [string, HttpHandler])[] {
  return [
    ['/health', getOnly((request) => health(options, request))],
    ...checkRoutes(options, 'livez', LIVEZ),
    ...checkRoutes(options, 'readyz', new Map([...READYZ, ...(options.readiness ?? [])])),
  ];
}

async function health(options: ProbeOptions, { query }: HttpRequest): Promise<HttpResponse> {
  const reason = await unhealthyReason(options, new Set(query.getAll('exclude')), query.get('serializable') === 'true');
  options.observer.health(reason === undefined);
  if (reason !== undefined) return plainError(503, JSON.stringify({ health: 'false', reason }));
  return {
    status: 200,
    headers: { 'Content-Type': 'text/plain; charset=utf-8' },
    body: JSON.stringify({ health: 'true', reason: '' }),
  };
}

async function unhealthyReason(
  options: ProbeOptions,
  excluded: ReadonlySet<string>,
  serializable: boolean,
): Promise<string | undefined> {
  const { alarms, disks, leader } = options.member.status();
  const alarm = alarms.map(({ type }) => type.toUpperCase()).find((name) => !excluded.has(name));
  if (alarm !== undefined) return `ALARM ${alarm}`;
  const isOfInterest = ({ state }: DiskStatus): boolean => state === 'failed' || !excluded.has('NOSPACE');
  const disk = disks.find((one) => one.state !== 'writable' && isOfInterest(one));
  if (disk !== undefined) return `DISK ${disk.state.toUpperCase()}: ${disk.path} (${disk.part})`;
  if (!serializable && leader === 0n) return 'RAFT NO LEADER';
  try {
    await (serializable ? serializableRead(options) : linearizableRead(options));
  } catch (error) {
    return `RANGE ERROR:${messageOf(error)}`;
  }
  return undefined;
}

function checkRoutes(options: ProbeOptions, type: 'livez' | 'readyz', checks: Checks): [string, HttpHandler][] {
  const all: HttpHandler = (request) => {
    const excluded = new Set(request.query.getAll('exclude'));
    const chosen = new Map([...checks].filter(([name]) => !excluded.has(name)));
    return runChecks(options, type, chosen, request);
  };
  const single = [...checks].map(([name, check]): [string, HttpHandler] => [
    `/${type}/${name}`,
    getOnly((request) => runChecks(options, type, new Map([[name, check]]), request)),
  ]);
  return [[`/${type}`, getOnly(all)], ...single];
}

async function runChecks(
  options: ProbeOptions,
  type: 'livez' | 'readyz',
  checks: Checks,
  { query }: HttpRequest,
): Promise<HttpResponse> {
  const results = await Promise.all(
    [...checks].map(async ([name, check]) => {
      const failure = await check(options).then(() => undefined, messageOf);
      options.observer.check(type, name, failure === undefined);
      return { failure, line: failure === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n` };
    }),
  );
  const details = results.map(({ line }) => line).join('');
  if (results.some(({ failure }) => failure !== undefined)) return plainError(503, details);
  return {
    status: 200,
    headers: { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' },
    body: query.has('verbose') ? `${details}ok\n` : 'ok\n',
  };
}
