/** The parts of a node, and its callbacks. */

import type { Clock, Failpoints, Logger } from '../base/index.ts';
import type { MachineRequest } from '../machine/index.ts';
import type { PeerAddress, PeerTransport } from '../peer/index.ts';
import type { DataDirectory } from '../storage/index.ts';
import type { WatchableStore } from '../watch/index.ts';
import type { AppliedState } from './apply/applied-state.ts';
import type { SavedIndex } from './apply/saved-index.ts';
import type { LogOwner } from './log/log.ts';
import type { RaftLog } from './log/raft-log.ts';
import type { AutoCompactionMode } from './maintenance/auto-compaction.ts';
import type { NodeMemoryLimits } from './quota/memory-quota.ts';
import type { MinHistory } from './repair/space-planner.ts';

/** A member's ids, name and addresses. */
export interface NodeIdentity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly name: string;
  /** None if the member has data and is where the cluster knows it. */
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

/** The --auto-… flags (repair/repairs.ts). */
export interface RepairSettings {
  readonly rejoin: boolean;
  readonly promoteLearners: boolean;
  readonly recoverSpace: boolean;
  readonly minHistory: MinHistory;
}

export interface NodeSettings {
  /** 0: no limit. */
  readonly quotaBytes: number;
  readonly memory: NodeMemoryLimits;
  readonly proposalTimeoutMs: number;
  readonly checkpointEntries: number;
  readonly compactionBatchKeysMax: number;
  readonly compactionPauseMs: number;
  readonly applyWarningMs: number;
  readonly autoCompaction: AutoCompactionMode | undefined;
  /** How often the stores of all members are compared. 0: never. */
  readonly corruptCheckMs: number;
  readonly learnersMax: number;
  readonly repair: RepairSettings;
  readonly strictReconfigCheck: boolean;
  /** How long handing over leadership may take. */
  readonly transferMs: number;
  /** How long an unused simple token is valid. */
  readonly authTokenTtlMs: number;
}

/** Called for the metrics as the node works. */
export interface NodeObserver {
  applied(request: MachineRequest, seconds: number, ok: boolean): void;
  slowApply(): void;
  compactionStepped(milliseconds: number): void;
  compacted(revision: number, milliseconds: number): void;
  ranged(seconds: number, ok: boolean): void;
  hashed(seconds: number): void;
  snapshotSaved(seconds: number): void;
  /** The store was synced, so that the log may drop entries. */
  checkpointed(seconds: number): void;
  defragmented(seconds: number): void;
}

export interface NodeParts {
  readonly identity: NodeIdentity;
  readonly settings: NodeSettings;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly observer: NodeObserver;
  readonly directory: Pick<DataDirectory, 'paths' | 'stage' | 'removeReplaced'>;
  readonly state: AppliedState;
  readonly watchable: WatchableStore;
  readonly transport: PeerTransport;
  readonly exclusions: Pick<LogOwner, 'logged'>;
  readonly savedIndex: SavedIndex;
  /** Creates the log, which calls `owner` in later event-loop iterations only. */
  readonly log: (owner: LogOwner) => RaftLog;
  /** Peers that were configured, until the log names the members. */
  readonly peers: readonly PeerAddress[];
  readonly firstProposalId: number;
  readonly electionTicks: number;
  readonly tickMs: number;
  /** Called when the member cannot continue and the process must end. */
  readonly fatal: (error: Error) => void;
  readonly failpoints?: Failpoints | undefined;
}
