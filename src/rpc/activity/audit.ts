/** The audit log: decides which calls get a line, and writes it when their outcome is known. */

import {
  type Bytes,
  type Clock,
  EMPTY_BYTES,
  Fifo,
  type Key,
  type KeyRange,
  prefixEnd,
  RangeSet,
  Recent,
  rangeOf,
  Status,
} from '../../base/index.ts';
import { decodeWatchRequest, type EncodedMessage, ProtocolError, uint64Of } from '../../codec/index.ts';
import { etcdserverpb as pb } from '../../gen/etcd.js';
import type { EndedLease } from '../../node/index.ts';
import type { LineBuffer } from '../../ops/index.ts';
import { type Call, type CallContext, type CallStatus, OK } from '../../wire/index.ts';
import type { JsonHandler } from '../http/console/json-call.ts';
import { encodeCaller, encodeLine, encodeTime, isDenial } from './audit-line.ts';
import { decoded, numberField, revisionOf } from './peek.ts';
import { mayChange, type Subject, shortNameOf, subjectReader } from './subject.ts';
import { type MethodTap, type StreamTap, statusOfError } from './tap.ts';

export interface AuditOptions {
  readonly clock: Clock;
  /** Adds the line that `encode` writes. Must not block or throw. */
  readonly write: (encode: (buffer: LineBuffer) => void) => void;
  /** The user or certificate name of a call; '' if it has none, or none that is known yet. */
  readonly userOf: (call: CallContext) => string;
  /** --audit-log-reads */
  readonly includesReads: boolean;
  /** --audit-log-exclude-prefixes */
  readonly excludedPrefixes: readonly Key[];
  /** --max-txn-ops */
  readonly txnOpsMax: number;
}

/** Field numbers of TxnResponse and WatchResponse. */
const SUCCEEDED = 2;
const CREATED = 3;

/** Connections whose fields are kept encoded. */
const CALLERS_MAX = 4096;
const CALLERS_BYTES_MAX = 1024 * 1024;

interface EncodedCaller {
  readonly user: string;
  readonly agent: string;
  readonly bytes: Bytes;
}

export class Audit {
  readonly #options: AuditOptions;
  readonly #excluded: RangeSet | undefined;
  readonly #callers = new Recent<string, EncodedCaller>(CALLERS_MAX, CALLERS_BYTES_MAX);
  #timeMs = Number.NaN;
  #time = EMPTY_BYTES;

  constructor(options: AuditOptions) {
    this.#options = options;
    const ranges = options.excludedPrefixes.map((key) => ({ key, end: prefixEnd(key) }));
    this.#excluded = ranges.length === 0 ? undefined : new RangeSet(ranges);
  }

  readonly tap = (method: string): MethodTap<string> => {
    const { includesReads, txnOpsMax, userOf } = this.#options;
    const name = shortNameOf(method);
    const subjectOf = subjectReader(name, txnOpsMax);
    const mayBeWanted = includesReads || mayChange(name);
    // The user is looked up at both ends: a call may end its own token, and a JWT is verified on the way.
    const begin = ({ context }: Call): string => userOf(context);
    const finished = (
      { context, request }: Call,
      user: string,
      status: CallStatus,
      response?: EncodedMessage,
    ): void => {
      if (!mayBeWanted && !isDenial(status)) return;
      const revision = response === undefined ? 0 : revisionOf(response);
      const succeeded = name === 'Txn' && response && revision > 0 ? numberField(response, SUCCEEDED) === 1 : undefined;
      const subject = withAssignedId(name, subjectOf(request ?? EMPTY_BYTES, succeeded), response);
      this.#record(context, user, name, subject, status, revision);
    };
    const tapStream = (call: Call): StreamTap => {
      const user = begin(call);
      const ended = (status: CallStatus): void => finished(call, user, status);
      if (name !== 'Watch') return { received: ignore, sent: ignore, ended };
      return watchTap(ended, (range, status, revision) => {
        this.#record(call.context, user, name, { isChange: false, keys: [{ op: 'watch', range }] }, status, revision);
      });
    };
    return { begin, finished, tapStream };
  };

  /** The console's own calls, which are all reads. */
  consoleCalls(handlers: ReadonlyMap<string, JsonHandler>): ReadonlyMap<string, JsonHandler> {
    const audited =
      (name: string, handler: JsonHandler): JsonHandler =>
      async (fields, call) => {
        const { prefix } = fields;
        const range = typeof prefix === 'string' ? { key: prefix, end: prefixEnd(prefix) } : undefined;
        const subject: Subject = { isChange: false, keys: range === undefined ? [] : [{ op: 'get', range }] };
        try {
          const response = await handler(fields, call);
          this.#record(call, '', `Console/${name}`, subject, OK, 0);
          return response;
        } catch (error) {
          this.#record(call, '', `Console/${name}`, subject, statusOfError(error), 0);
          throw error;
        }
      };
    return new Map(Array.from(handlers, ([name, handler]) => [name, audited(name, handler)]));
  }

  /** Records the keys that went with a lease. No request names them. */
  leaseEnded({ id, hasExpired, revision, deleted, firstKeys }: EndedLease): void {
    if (deleted === 0 && !hasExpired) return;
    const subject: Subject = {
      isChange: true,
      keys: firstKeys.map((key) => ({ op: 'delete', range: { key, end: undefined } })),
      details: { lease: BigInt.asUintN(64, id).toString(16), deleted },
    };
    if (deleted === firstKeys.length && this.#isExcluded(subject)) return;
    this.#write(encodeCaller('', '', ''), hasExpired ? 'LeaseExpired' : 'LeaseRevoked', subject, OK, revision);
  }

  #record(call: CallContext, user: string, name: string, subject: Subject, status: CallStatus, revision: number): void {
    const { includesReads, userOf } = this.#options;
    const isWanted = (subject.isChange || includesReads) && !this.#isExcluded(subject);
    if (isWanted || isDenial(status))
      this.#write(this.#callerOf(call, user || userOf(call)), name, subject, status, revision);
  }

  #isExcluded({ keys }: Subject): boolean {
    const excluded = this.#excluded;
    return excluded !== undefined && keys.length > 0 && keys.every(({ range }) => excluded.contains(range));
  }

  #callerOf({ metadata, peer }: CallContext, user: string): Bytes {
    const agent = metadata.get('user-agent') ?? '';
    const known = this.#callers.get(peer);
    if (known?.user === user && known.agent === agent) return known.bytes;
    const bytes = encodeCaller(user, peer, agent);
    this.#callers.set(peer, { user, agent, bytes }, bytes.length + user.length + agent.length);
    return bytes;
  }

  #write(caller: Bytes, method: string, subject: Subject, status: CallStatus, revision: number): void {
    const { clock, write } = this.#options;
    const now = clock.wall();
    if (now !== this.#timeMs) {
      this.#timeMs = now;
      this.#time = encodeTime(now);
    }
    write((buffer) => encodeLine(buffer, { time: this.#time, caller, method, subject, status, revision }));
  }
}

const ignore = (): void => undefined;

/** The server chooses the id of a new lease or member, so it is in the response. */
function withAssignedId(name: string, subject: Subject, response: EncodedMessage | undefined): Subject {
  if (response === undefined || (name !== 'LeaseGrant' && name !== 'MemberAdd')) return subject;
  const assigned =
    name === 'LeaseGrant'
      ? { lease: uint64Of(decoded(pb.LeaseGrantResponse, response)?.ID).toString(16) }
      : { member: uint64Of(decoded(pb.MemberAddResponse, response)?.member?.ID).toString(16) };
  return { ...subject, details: { ...subject.details, ...assigned } };
}

/** Pairs each request to create a watcher with its response. They come in the same order. */
function watchTap(
  ended: StreamTap['ended'],
  created: (range: KeyRange, status: CallStatus, revision: number) => void,
): StreamTap {
  const pending = new Fifo<KeyRange>();
  return {
    ended,
    received: (message) => {
      try {
        const request = decodeWatchRequest(message);
        if (request.kind === 'create') pending.push(rangeOf(request.key, request.rangeEnd));
      } catch (error) {
        // The service ends the stream with the same error.
        if (!(error instanceof ProtocolError)) throw error;
      }
    },
    sent: (message) => {
      const range = numberField(message, CREATED) === 1 ? pending.shift() : undefined;
      if (range === undefined) return;
      const { canceled, cancel_reason: reason = '' } = decoded(pb.WatchResponse, message) ?? {};
      created(range, canceled ? { code: Status.invalidArgument, message: reason } : OK, revisionOf(message));
    },
  };
}
