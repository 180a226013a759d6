/** A server as the simulated clients use it: a member or a replica. */

import type { Member } from '../../src/node/index.ts';
import type { WatchableStore } from '../../src/watch/index.ts';

/** Serves reads and watches. */
export interface Reader extends Pick<Member, 'memberId' | 'isLearner' | 'readIndex' | 'range'> {
  readonly watchable: WatchableStore;
}

/** One run of a process. */
export interface ProcessLife {
  readonly member: { readonly name: string };
  readonly node: Reader | undefined;
  readonly isOver: boolean;
  readonly isStopping: boolean;
}

export interface Server {
  readonly name: string;
  readonly life: ProcessLife | undefined;
  /** Undefined while it serves no clients. */
  readonly serving: Reader | undefined;
}
