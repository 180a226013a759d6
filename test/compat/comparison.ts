/**
 * Runs a transcript on two sessions in step, and lists where they differ.
 *
 * A step that names a known difference must get the table's response from the reference's peer; by a second
 * reference (etcd against etcd, to see that the transcripts are stable) as by the first.
 */

import { isDeepStrictEqual } from 'node:util';
import { etcdMinor, hasEtcd } from '../support/servers.ts';
import type { Method, Step, Transcript } from './exchange.ts';
import { DIFFERENCES, FORGIVEN, type Forgiven } from './known-differences.ts';
import type { Outcome, Session } from './session.ts';

export interface Finding {
  readonly transcript: string;
  /** Counted from 0. */
  readonly step: number;
  readonly what: Step;
  readonly expected: Outcome;
  readonly actual: Outcome;
}

export interface Sides {
  readonly reference: Session;
  readonly other: Session;
  /** Whether the other side is a reference too, so that no difference is expected. */
  readonly same: boolean;
}

const MINOR = hasEtcd() ? etcdMinor() : 0;

/** Findings after which a transcript is given up: the two stores have gone different ways. */
const FINDINGS_MAX = 12;

export async function compare(transcript: Transcript, sides: Sides): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const [at, step] of transcript.steps.entries()) {
    const { finding, hopeless } = await compareStep(transcript.name, at, step, sides);
    if (finding !== undefined) findings.push(finding);
    if (hopeless || findings.length === FINDINGS_MAX) break;
  }
  return findings;
}

/** One step on both sides. Hopeless: one side waited in vain, so what follows would say nothing. */
export async function compareStep(
  transcript: string,
  at: number,
  step: Step,
  sides: Sides,
): Promise<{ finding: Finding | undefined; hopeless: boolean; reference: Outcome }> {
  const [reference, other] = await Promise.all([sides.reference.run(step), sides.other.run(step)]);
  const known = step.differs === undefined || sides.same ? undefined : DIFFERENCES[step.differs];
  const leftOut = step.kind === 'call' ? FORGIVEN.filter(applies(step.method, reference, other)) : [];
  const comparable = (outcome: Outcome): Outcome => without(leftOut, known?.comparable?.(outcome) ?? outcome);
  const expected = comparable(known?.expected(reference) ?? reference);
  const actual = comparable(other);
  const equal = isDeepStrictEqual(expected, actual);
  const hopeless = 'timedOut' in reference || 'timedOut' in other;
  return {
    finding: equal && !hopeless ? undefined : { transcript, step: at, what: step, expected, actual },
    hopeless,
    reference,
  };
}

/** The findings as a reader wants them. */
export function report(findings: readonly Finding[]): string {
  return findings
    .map(({ transcript, step, what, expected, actual }) =>
      [
        `${transcript}, step ${step}${what.note === undefined ? '' : ` (${what.note})`}: ${JSON.stringify(what)}`,
        `  expected ${JSON.stringify(expected)}`,
        `  actual   ${JSON.stringify(actual)}`,
      ].join('\n'),
    )
    .join('\n');
}

const applies =
  (called: Method, reference: Outcome, other: Outcome) =>
  ({ method, ofMinor, when }: Forgiven): boolean =>
    method === called && ofMinor(MINOR) && (when?.(reference, other) ?? true);

function without(all: readonly Forgiven[], outcome: Outcome): Outcome {
  if (all.some(({ field }) => field === undefined)) return { done: true };
  if (!('response' in outcome)) return outcome;
  const fields = new Set(all.map(({ field }) => field));
  return { response: Object.fromEntries(Object.entries(outcome.response).filter(([name]) => !fields.has(name))) };
}
