/** Why a proposal was rejected. Every rejection is definite: the proposal is in no log and never will be. */
export const REJECTIONS = [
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

export type Rejection = (typeof REJECTIONS)[number];
