/**
 * Who the members are (thesis chapter 4).
 *
 * Between two sets of voters there is a joint configuration, in which every decision needs a majority of both (4.3):
 *
 *     log      ... [voters 1 2 3]      ... [voters 3 4 5, outgoing 1 2 3]   ... [voters 3 4 5]
 *     decided by    majority of 1 2 3       majorities of 3 4 5 and 1 2 3        majority of 3 4 5
 */

/**
 * Identifies a member: its 64-bit id as lower-case hexadecimal digits, as etcd prints it ('8e9e05c52164694d'). Raft
 * never calculates with ids. A JS number cannot hold one, and a bigint is slow to hash and to compare. A short string
 * is a good map key, sorts, and is readable in a trace.
 */
export type MemberId = string;

/** All lists sorted, so that equal configurations are equal entry by entry. */
export interface Configuration {
  readonly voters: readonly MemberId[];
  /** The voters before, while the change is in progress; empty otherwise. */
  readonly votersOutgoing: readonly MemberId[];
  /** Members that receive the log and have no vote (4.2.1). */
  readonly learners: readonly MemberId[];
  /** Voters of the outgoing set that will be learners once it is gone. */
  readonly learnersNext: readonly MemberId[];
  /** Whether the leader leaves the joint configuration by itself as soon as it is committed. */
  readonly autoLeave: boolean;
}

export const EMPTY_CONFIGURATION: Configuration = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

/** The configuration of these voters and learners, with no change in progress. */
export function configurationOf(voters: readonly MemberId[], learners: readonly MemberId[] = []): Configuration {
  return { ...EMPTY_CONFIGURATION, voters: [...voters].sort(), learners: [...learners].sort() };
}

export function isJoint(configuration: Configuration): boolean {
  return configuration.votersOutgoing.length > 0;
}

/** Whether both have the same members in the same roles. */
export function isSame(one: Configuration, other: Configuration): boolean {
  const lists = ['voters', 'votersOutgoing', 'learners', 'learnersNext'] as const;
  return lists.every((list) => one[list].join() === other[list].join());
}

/** Whether `id` has a vote now, in either set. */
export function isVoter(configuration: Configuration, id: MemberId): boolean {
  return configuration.voters.includes(id) || configuration.votersOutgoing.includes(id);
}

/** Everyone the log goes to, sorted, each once. */
export function membersOf(configuration: Configuration): MemberId[] {
  const { voters, votersOutgoing, learners, learnersNext } = configuration;
  return [...new Set([...voters, ...votersOutgoing, ...learners, ...learnersNext])].sort();
}
