/** Entries that this member has acknowledged are not in its log. */

export class EntriesLostError extends Error {
  override readonly name = 'EntriesLostError';

  /** `acknowledged`: the last entry that the leader knows to be on this member's disk. */
  constructor(acknowledged: number, lastIndex: number) {
    super(`entry ${acknowledged} was acknowledged, and the log ends with entry ${lastIndex}`);
  }
}
