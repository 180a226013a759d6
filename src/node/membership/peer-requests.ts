/** Answers the questions of other members. */

import type { Bytes, Clock } from '../../base/index.ts';
import { decodePeerQuestion, encodePeerAnswer } from '../../codec/index.ts';
import type { StoreComparison } from '../maintenance/store-comparison.ts';
import type { Node } from '../node.ts';
import { reportOf } from './member-reports.ts';

export interface PeerAnswersOptions {
  readonly node: Node;
  readonly clock: Clock;
  readonly comparison: Pick<StoreComparison, 'answer'>;
}

export async function answerPeer({ node, clock, comparison }: PeerAnswersOptions, question: Bytes): Promise<Bytes> {
  const asked = decodePeerQuestion(question);
  if (asked === undefined) return encodePeerAnswer({ kind: 'refused' });
  if (asked.kind === 'report') return encodePeerAnswer({ kind: 'report', report: reportOf(node, clock) });
  if (asked.kind === 'hash') return comparison.answer(asked.revision);
  return encodePeerAnswer(await node.leaseKeeper.answer(asked));
}
