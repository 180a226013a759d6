/**
 * Opens a member's data directory and brings the member up to its last state:
 *
 *     log      read: its owner, the hard state, the entries
 *     store    opened: its applied index; its index is loaded, or built from the records
 *     raft     starts with the log; entries that the store lacks are applied once a leader has committed one of its own
 *     ready    when this member has caught up with that leader
 *
 * The store may be behind the log, because a crash took its last batches. It is never ahead of the log, and never
 * behind the log's beginning.
 */

import type { Prng } from '../base/index.ts';
import { raftId } from '../codec/index.ts';
import { type ClusterMember, CONFIGURATION_STATE, type Membership } from '../machine/index.ts';
import type { PeerTransport } from '../peer/index.ts';
import { LIMITS_DEFAULT, Raft, type Stored } from '../raft/index.ts';
import { BackendCorruptError, BackendFailedError, type DataDirectory, type Wal } from '../storage/index.ts';
import { WatchableStore } from '../watch/index.ts';
import type { AppliedState } from './apply/applied-state.ts';
import { SavedIndex } from './apply/saved-index.ts';
import type { LogOwner } from './log/log.ts';
import { RaftLog } from './log/raft-log.ts';
import { newestConfiguration, storedLog } from './log/stored-log.ts';
import { StoreComparison } from './maintenance/store-comparison.ts';
import { Exclusions, MemberRemovedError } from './membership/exclusion.ts';
import { forceNewCluster } from './membership/force-new-cluster.ts';
import { MemberReports } from './membership/member-reports.ts';
import { handlePeerRequest, type PeerEndpoint, type PeerHandlers, peerEndpoint } from './membership/peer-endpoint.ts';
import { Node, type StopOptions } from './node.ts';
import type { NodeParts } from './node-parts.ts';
import type { StoredPart } from './quota/disk-space.ts';
import { handleRejoin } from './repair/rejoin-service.ts';
import { startRepairs } from './repair/repairs.ts';

/** One member's connection to the others. */
export interface PeerNetwork {
  readonly transport: PeerTransport;
  close(): Promise<void>;
}

/** Receives problems of the disks. */
export interface DiskFailure {
  /** The store cannot be written, until the next start. */
  storeFailed(error: Error): void;
  /** The disk of the log or of the store is full, or has free space again. */
  spaceChanged(of: StoredPart, isShort: boolean): void;
}

/** The parts of a node that boot() makes. */
type MadeParts = 'directory' | 'state' | 'watchable' | 'transport' | 'exclusions' | 'savedIndex' | 'log';

/** The ids in `identity` are for a first start. A member with a log takes its ids from there. */
export interface BootOptions extends Omit<NodeParts, MadeParts> {
  /** Opens the log and the store, which report to `listener`. */
  readonly open: (listener: DiskFailure) => Promise<DataDirectory>;
  /** The first members of a new cluster, the same on each of them. Empty if this member joins a running cluster. */
  readonly firstMembers: readonly ClusterMember[];
  readonly network: (end: PeerEndpoint) => Promise<PeerNetwork>;
  readonly catchUpEntries: number;
  readonly catchUpBytesMax?: number;
  /** Shortens the wait for the first election (--initial-election-tick-advance). */
  readonly fastForward: boolean;
  /** Removes the lost other members and continues alone (--force-new-cluster). */
  readonly forceNewCluster?: boolean;
  readonly prng: Prng;
}

/** A running member. */
export interface BootedNode {
  readonly node: Node;
  readonly wal: Wal;
  readonly reports: MemberReports;
  /**
   * Resolves when the member has caught up with a leader, and the cluster has its name. Stays pending while there is no
   * leader.
   */
  readonly ready: Promise<void>;
  /** Ends everything in flight, then closes the log and the store. */
  stop(how?: StopOptions): Promise<void>;
}

/** Proposals and reads wait for a leader this much shorter than for a response, so they fail with a definite error. */
const LEADERLESS_SPARE_MS = 1000;

/** Rejects with an error that says what is wrong, where, and what to do. Leaves nothing open then. */
export async function boot(options: BootOptions): Promise<BootedNode> {
  const { clock, logger } = options;
  let node: Node | undefined;
  const diskFailures = new BufferedDiskFailure();
  const directory = await options.open(diskFailures);
  const { backend, wal, metadata, cut } = directory;
  if (cut !== undefined) {
    logger.warn('cut a torn write off the end of the write-ahead log; it had never been acknowledged', { ...cut });
  }
  const savedIndex = new SavedIndex({ directory, clock, logger });
  let network: PeerNetwork | undefined;
  let handlers: PeerHandlers | undefined;
  try {
    const { state, found } = await restored(directory, savedIndex, options);
    const exclusions = new Exclusions(
      () => state.machine.membership,
      (id) => node?.log.acknowledgedBy(raftId(id)) ?? 0,
    );
    // Before any peer can connect.
    exclusions.logged(found.entries);
    const end = { ...options, metadata, wal, state, exclusions, node: () => node, handlers: () => handlers };
    network = await options.network(peerEndpoint({ ...end, transport: () => network?.transport }));
    const { transport } = network;
    const running = new Node({
      ...options,
      identity: { ...options.identity, clusterId: metadata.clusterId, memberId: metadata.nodeId },
      directory,
      state,
      watchable: new WatchableStore(state, clock, { failpoints: options.failpoints }),
      transport,
      exclusions,
      savedIndex,
      log: (owner) =>
        startLog(owner, metadata.nodeId, found, { ...options, wal, transport, applied: backend.applied.index }),
    });
    running.logged(found.entries);
    running.start();
    node = running;
    diskFailures.attach(node);
    savedIndex.check((error) => running.storeFailed(error));
    const { reports, ...tasks } = startTasks(
      { node, state, transport, exclusions, isFromSnapshot: directory.isFromSnapshot },
      options,
    );
    handlers = tasks.handlers;
    const stop = (how: StopOptions = {}): Promise<void> => {
      tasks.stop();
      return stopAll({ node: running, network, state, savedIndex, wal }, how);
    };
    return { node, wal, reports, ready: running.publish(), stop };
  } catch (error) {
    await network?.close();
    // The first error says more than one from closing.
    await Promise.allSettled([wal.close(), directory.indexFile.close()]);
    await backend.close();
    throw error;
  }
}

interface Running {
  readonly node: Node;
  readonly state: AppliedState;
  readonly transport: PeerTransport;
  readonly exclusions: Exclusions;
  readonly isFromSnapshot: boolean;
}

/** Starts what a running member does with the others besides Raft: reports, comparisons of stores, and repairs. */
function startTasks(
  running: Running,
  { clock, electionTicks, logger, settings, tickMs }: BootOptions,
): { readonly reports: MemberReports; readonly handlers: PeerHandlers; stop(): void } {
  const parts = { ...running, clock, logger, electionMs: electionTicks * tickMs };
  const reports = new MemberReports(parts);
  const comparison = new StoreComparison({ ...parts, everyMs: settings.corruptCheckMs });
  comparison.start();
  const stopRepairs = startRepairs({ ...parts, reports, settings: settings.repair, quotaBytes: settings.quotaBytes });
  return {
    reports,
    handlers: {
      respond: (request) => handlePeerRequest({ ...parts, comparison }, request),
      rejoin: (request) => handleRejoin(request, { ...parts, isEnabled: settings.repair.rejoin }),
    },
    stop: () => {
      comparison.stop();
      stopRepairs();
    },
  };
}

interface Stopped {
  readonly node: Node;
  readonly network: PeerNetwork | undefined;
  readonly state: AppliedState;
  readonly savedIndex: SavedIndex;
  readonly wal: Wal;
}

/** The store is closed also if the log's disk fails. Otherwise this process could not open it again. */
async function stopAll({ node, network, state, savedIndex, wal }: Stopped, how: StopOptions): Promise<void> {
  try {
    await node.stop(how);
    await network?.close();
    await forgetLog(state, wal);
    await node.log.close();
  } finally {
    await savedIndex.stop(state);
    // The state may have got another backend since the start, by a snapshot.
    await state.backend.close();
  }
}

/** Resets the log of a single member: no peer needs it, and the next start need not replay what the store has. */
async function forgetLog({ backend, machine }: AppliedState, wal: Wal): Promise<void> {
  if (machine.membership.list().length > 1) return;
  try {
    const { index, term } = await backend.checkpoint();
    const confState = backend.getState(CONFIGURATION_STATE);
    if (confState !== undefined) wal.dropAtClose({ index, term, confState });
  } catch (error) {
    // The store has failed, and has reported that. The next start needs the log.
    if (!(error instanceof BackendFailedError || error instanceof BackendCorruptError)) throw error;
  }
}

/** Loads the store and the log, and checks that they are this member's. */
async function restored(
  directory: DataDirectory,
  savedIndex: SavedIndex,
  options: BootOptions,
): Promise<{ readonly state: AppliedState; readonly found: Stored }> {
  const { backend, wal, metadata } = directory;
  const { logger } = options;
  const state = await savedIndex.load();
  logger.info('restored the store', {
    'current-revision': state.currentRevision,
    'applied-index': backend.applied.index,
    'log-ends-at': wal.lastIndex,
    'with-saved-index': savedIndex.isTaken,
  });
  const { membership } = state.machine;
  let found = await storedLog(directory, options);
  const { voters, learners } = newestConfiguration(found);
  // An entry that is not applied yet may take the removal back (force-new-cluster.ts).
  const isMember = [...voters, ...learners].includes(raftId(metadata.nodeId));
  if (!isMember && membership.wasRemoved(metadata.nodeId)) throw new MemberRemovedError(metadata.nodeId);
  checkIdentity(membership, metadata.nodeId, options.identity.name);
  if (options.forceNewCluster === true) {
    found = await forceNewCluster(found, { id: metadata.nodeId, membership, applied: backend.applied.index }, wal);
    logger.warn('going on alone: all others are removed from the cluster', { 'member-id': metadata.nodeId });
  }
  return { state, found };
}

/** Keeps the reports of the disks until there is a node to receive them. */
class BufferedDiskFailure implements DiskFailure {
  #listener: DiskFailure | undefined;
  readonly #buffered: ((listener: DiskFailure) => void)[] = [];

  storeFailed(error: Error): void {
    this.#deliver((listener) => listener.storeFailed(error));
  }

  spaceChanged(of: StoredPart, isShort: boolean): void {
    this.#deliver((listener) => listener.spaceChanged(of, isShort));
  }

  /** Passes on what was kept, and later reports at once. */
  attach(listener: DiskFailure): void {
    this.#listener = listener;
    for (const deliver of this.#buffered.splice(0)) deliver(listener);
  }

  #deliver(deliver: (listener: DiskFailure) => void): void {
    if (this.#listener === undefined) this.#buffered.push(deliver);
    else deliver(this.#listener);
  }
}

/** Throws if the data belongs to another member. */
function checkIdentity(membership: Membership, id: bigint, name: string): void {
  const own = membership.get(id)?.name ?? '';
  const other = membership.list().find((member) => member.name === name && member.id !== id);
  // A member may be renamed, but not to another member's name.
  if (own === '' || own === name || other === undefined) return;
  throw new Error(
    `the data directory is that of member ${own} (${raftId(id)}), but --name=${name} is member ${raftId(other.id)}: ` +
      'start each member with its own data directory',
  );
}

interface LogParts extends BootOptions {
  readonly wal: Wal;
  readonly transport: PeerTransport;
  /** The last entry that the store has. */
  readonly applied: number;
}

function startLog(owner: LogOwner, id: bigint, found: Stored, parts: LogParts): RaftLog {
  const { clock, electionTicks, tickMs } = parts;
  const raft = new Raft({
    id: raftId(id),
    limits: { ...LIMITS_DEFAULT, electionTicks },
    prng: parts.prng,
    stored: found,
    applied: parts.applied,
    keepsMajority: parts.settings.strictReconfigCheck,
  });
  // One tick is left, in which an existing leader can be heard.
  if (parts.fastForward) raft.fastForward(electionTicks - 1);
  const log = new RaftLog({
    clock,
    raft,
    wal: parts.wal,
    transport: parts.transport,
    owner,
    tickMs,
    catchUpEntries: parts.catchUpEntries,
    catchUpBytesMax: parts.catchUpBytesMax,
    leaderlessMs: parts.settings.proposalTimeoutMs - LEADERLESS_SPARE_MS,
    failpoints: parts.failpoints,
  });
  // A single voter need not wait for others.
  const { voters } = raft.status().configuration;
  if (voters.length === 1 && voters[0] === raft.id) log.campaign();
  return log;
}
