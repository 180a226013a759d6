/**
 * A member's own figures, which it sends to the others: MemberReport of proto/peer.proto. Counts begin at its start.
 */

import type { Bytes } from '../base/index.ts';
import { ProtoReader } from './proto-reader.ts';
import type { ProtoWriter } from './proto-writer.ts';

export interface MemberReport {
  readonly version: string;
  /** The member's monotonic clock. A rate is a difference of counts divided by a difference of this. */
  readonly atMs: number;
  readonly revision: number;
  readonly appliedIndex: number;
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  /** 0 for none. */
  readonly quotaBytes: number;
  readonly keys: number;
  readonly puts: number;
  readonly deletes: number;
  readonly ranges: number;
  /** Events sent to watchers. */
  readonly events: number;
  readonly watchers: number;
  readonly slowWatchers: number;
  /**
   * Watch responses by the time from apply to socket (WATCH_LATENCY_BOUNDS_MS). The last number counts those beyond all
   * bounds.
   */
  readonly delays: readonly number[];
  readonly replicas: readonly ReplicaReport[];
}

/** A replica that follows the member. */
export interface ReplicaReport {
  /** In its own words. */
  readonly introduction: string;
  /** It has been told of everything up to here. */
  readonly revision: number;
}

/** Field numbers of the plain numbers. */
const NUMBERS = [
  [2, 'atMs'],
  [3, 'revision'],
  [4, 'appliedIndex'],
  [5, 'sizeBytes'],
  [6, 'sizeInUseBytes'],
  [7, 'quotaBytes'],
  [8, 'keys'],
  [9, 'puts'],
  [10, 'deletes'],
  [11, 'ranges'],
  [12, 'events'],
  [13, 'watchers'],
  [14, 'slowWatchers'],
] as const satisfies readonly (readonly [number, keyof MemberReport])[];

const DELAYS = 15;
const REPLICAS = 16;

type Numbers = Record<(typeof NUMBERS)[number][1], number>;

export function writeMemberReport(writer: ProtoWriter, report: MemberReport): void {
  for (const { introduction, revision } of report.replicas.toReversed()) {
    const end = writer.length;
    writer.numberField(2, revision);
    writer.bytesField(1, Buffer.from(introduction, 'utf8'));
    writer.messageField(REPLICAS, end);
  }
  // The count plus one, because a zero would be left out.
  for (const count of report.delays.toReversed()) writer.numberField(DELAYS, count + 1);
  for (const [field, name] of NUMBERS.toReversed()) writer.numberField(field, report[name]);
  writer.bytesField(1, Buffer.from(report.version, 'utf8'));
}

/** Throws ProtocolError. */
export function readMemberReport(bytes: Bytes): MemberReport {
  const numbers = Object.fromEntries(NUMBERS.map(([, name]) => [name, 0])) as Numbers;
  const delays: number[] = [];
  const replicas: ReplicaReport[] = [];
  let version = '';
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    const known = NUMBERS.find(([field]) => field === reader.field);
    if (known !== undefined) numbers[known[1]] = reader.number();
    else if (reader.field === 1) version = reader.text();
    else if (reader.field === DELAYS) delays.push(reader.number() - 1);
    else if (reader.field === REPLICAS) replicas.push(readReplicaReport(reader.bytes()));
    else reader.skip();
  }
  return { version, ...numbers, delays, replicas };
}

function readReplicaReport(bytes: Bytes): ReplicaReport {
  let introduction = '';
  let revision = 0;
  const reader = new ProtoReader(bytes);
  while (reader.next()) {
    if (reader.field === 1) introduction = reader.text();
    else if (reader.field === 2) revision = reader.number();
    else reader.skip();
  }
  return { introduction, revision };
}
