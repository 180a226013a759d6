/** Why a proposal was refused. Every refusal is definite: the proposal is in no log and never will be. */
export const REFUSALS = [
  'noLeader',
  'transferring',
  'tooManyUncommitted',
  'tooManyForwarded',
  'changePending',
  'outdated',
  'notJoint',
  'noVoters',
  'noChange',
  'learnerBehind',
  'invalidChange',
] as const;

export type Refusal = (typeof REFUSALS)[number];
