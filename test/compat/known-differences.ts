/**
 * Every case in which watchraft may respond otherwise than etcd. docs/compatibility.md lists those of the newest etcd
 * for users.
 *
 * The references are Debian's etcd 3.4 and etcd 3.7 (vitest.config.ts). Some differences
 * are those of old versions only.
 *
 * - FORGIVEN: a method whose response, or a field of it, is not compared.
 * - DIFFERENCES: a step of a transcript names the difference. `expected` turns etcd's response into the right one.
 */

import { ERRORS, Status } from '../../src/base/index.ts';
import type { Method } from './exchange.ts';
import type { Decoded, DecodedValue, Outcome } from './session.ts';

export interface Forgiven {
  readonly method: Method;
  /** The field that is not compared. Absent: nothing of the outcome is. */
  readonly field?: string;
  readonly why: string;
  /** The versions 3.x of etcd that differ. */
  readonly ofMinor: (minor: number) => boolean;
  /** Whether the two outcomes are such a case. Absent: all are. */
  readonly when?: (reference: Outcome, other: Outcome) => boolean;
}

/** HashKV of etcd 3.5 and later: the value that the compaction at that revision had computed, until the next start. */
function isKeptHash(reference: Outcome, other: Outcome): boolean {
  if (!('response' in reference)) return false;
  const revision = reference.response['hash_revision'];
  if (revision === undefined) return true;
  if ('error' in other) return other.error.message === ERRORS.compacted.text;
  return 'response' in other && other.response['compact_revision'] === revision;
}

export const FORGIVEN: readonly Forgiven[] = [
  {
    method: 'HashKV',
    field: 'hash_revision',
    why: 'the field is newer than 3.4',
    ofMinor: (minor) => minor < 5,
  },
  {
    method: 'HashKV',
    why: 'for a compacted revision etcd returns a value that it forgets at its next start; watchraft computes the hash',
    ofMinor: (minor) => minor >= 5,
    when: isKeptHash,
  },
];

interface Difference {
  readonly why: string;
  /** Watchraft's response where etcd's is `reference`. */
  expected(reference: Outcome): Outcome;
  /** Returns the part of a response that is compared. Default: all of it. */
  comparable?(outcome: Outcome): Outcome;
}

const responses = (outcome: Outcome): readonly Decoded[] => ('responses' in outcome ? outcome.responses : []);

export type DifferenceName =
  | 'orderOfFaults'
  | 'timeLeft'
  | 'leaseOrder'
  | 'unknownSort'
  | 'hashAtCompaction'
  | 'catchUpSlices'
  | 'cancelUnknown'
  | 'negativeStart'
  | 'negativeId'
  | 'recipeStatus'
  | 'deadLease'
  | 'noPasswordUser';

/** The response to a watch that is rejected. */
const rejectedWatch = (reference: Outcome, reason: string): Outcome => ({
  responses: responses(reference).map(({ header = {} }) => ({
    header,
    watch_id: -1,
    created: true,
    canceled: true,
    cancel_reason: reason,
  })),
});

/** Errors that appear only when a transaction is applied. */
const FAULTS: ReadonlySet<string> = new Set(
  (['keyNotFound', 'leaseNotFound', 'compacted', 'futureRevision'] as const).map((code) => ERRORS[code].text),
);

const NO_SUCH_WATCH = 'mvcc: watcher does not exist';

/** Joins successive responses with events for the same watch, however they were divided. */
function joined(all: readonly Decoded[]): readonly Decoded[] {
  const rest: Decoded[] = [];
  for (const { fragment: _, ...response } of all) {
    const last = rest.at(-1);
    const { events } = response;
    if (Array.isArray(events) && Array.isArray(last?.['events']) && last['watch_id'] === response['watch_id']) {
      rest.splice(-1, 1, { ...last, events: [...last['events'], ...events] });
    } else rest.push(response);
  }
  return rest;
}

const sorted = (all: readonly DecodedValue[]): readonly DecodedValue[] =>
  all
    .map((one) => JSON.stringify(one))
    .sort()
    .map((text) => JSON.parse(text) as DecodedValue);

export const DIFFERENCES: Readonly<Record<DifferenceName, Difference>> = {
  timeLeft: {
    why: 'a second may begin between the two requests, and etcd lists keys in the order of a hash map',
    expected: (reference) => reference,
    comparable: (outcome) => {
      if (!('response' in outcome)) return outcome;
      const { keys } = outcome.response;
      return { response: { ...outcome.response, TTL: 'some', ...(Array.isArray(keys) ? { keys: sorted(keys) } : {}) } };
    },
  },
  leaseOrder: {
    why: 'etcd lists leases by remaining time or in no order, watchraft in the order of their grants',
    expected: (reference) => reference,
    comparable: (outcome) =>
      'response' in outcome && Array.isArray(outcome.response['leases'])
        ? { response: { ...outcome.response, leases: sorted(outcome.response['leases']) } }
        : outcome,
  },
  unknownSort: {
    why: '3.4 ignores an unknown order, 3.5 rejects it',
    expected: () => ({ error: { code: Status.invalidArgument, message: 'etcdserver: invalid sort option' } }),
  },
  hashAtCompaction: {
    why: '3.4 rejects a hash at the compacted revision',
    expected: (reference) => reference,
    comparable: () => ({ done: true }),
  },
  catchUpSlices: {
    why: 'while a watch catches up, watchraft limits its responses in bytes and time, too, not only in revisions',
    expected: (reference) => reference,
    comparable: (outcome) => ({ ...outcome, responses: joined(responses(outcome)) }),
  },
  orderOfFaults: {
    why: '3.4 checks all puts of a transaction before its ranges, 3.6 checks the operations in order',
    expected: (reference) => reference,
    comparable: (outcome) =>
      'error' in outcome && FAULTS.has(outcome.error.message)
        ? { error: { ...outcome.error, code: 0, message: '' } }
        : outcome,
  },
  cancelUnknown: {
    why: 'etcd does not respond to the cancel of an unknown id, watchraft responds to every cancel',
    expected: (reference) => reference,
    comparable: (outcome) => ({
      responses: responses(outcome).filter((response) => response['cancel_reason'] !== NO_SUCH_WATCH),
    }),
  },
  negativeStart: {
    why: '3.4 creates the watch and never sends it anything, 3.5 rejects it',
    expected: (reference) => rejectedWatch(reference, 'etcdserver: mvcc: required revision has been compacted'),
  },
  noPasswordUser: {
    why: 'etcd says that the user has no password, watchraft responds as to a wrong password',
    expected: () => ({ error: { code: ERRORS.authFailed.status, message: ERRORS.authFailed.text } }),
  },
  negativeId: {
    why: 'etcd takes negative ids, although -1 stands for all watches of the stream; watchraft rejects them',
    expected: (reference) => rejectedWatch(reference, 'mvcc: watch ID must not be negative or beyond 2^53'),
  },
  recipeStatus: {
    why: 'when KV or Lease reject a part of a recipe, etcd returns Unknown, watchraft keeps the status',
    expected: (reference) => {
      const code = (message: string): Status =>
        Object.values(ERRORS).find(({ text }) => text === message)?.status ?? Status.unknown;
      if ('error' in reference) {
        const { message } = reference.error;
        return { error: { code: code(message), message } };
      }
      if (!('ended' in reference) || reference.ended === undefined) return reference;
      return { ...reference, ended: { ...reference.ended, code: code(reference.ended.message) } };
    },
  },
  deadLease: {
    why: '3.4 reports a lock as held although its lease has ended meanwhile, 3.5 reports an error',
    expected: () => ({
      responses: [],
      ended: { code: ERRORS.sessionExpired.status, message: ERRORS.sessionExpired.text },
    }),
  },
};
