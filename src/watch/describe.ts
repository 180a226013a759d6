/** Describes single watchers: which are behind, since when, by how much, and whose they are. */

import { inRange, type Key, type KeyRange } from '../base/index.ts';
import type { Watcher, WatcherState, WatcherStream } from './watcher.ts';
import type { WatcherStates } from './watcher-states.ts';

export interface WatcherDescription {
  readonly watchId: number;
  readonly range: KeyRange;
  readonly state: WatcherState;
  readonly peer: string;
  readonly user: string;
  /** Revisions that it has not received, whether or not they match its range. */
  readonly revisionsBehind: number;
  /** Bytes of its events that wait in the channel or in the batch that it keeps. */
  readonly bytesQueued: number;
  /** How long it has been behind; 0 if it is not. */
  readonly behindMs: number;
}

/** A replica that copies the history of this member by a watch. */
export interface ReplicaDescription {
  /** What the replica reports about itself. */
  readonly description: string;
  readonly peer: string;
  /** It was sent everything up to here. */
  readonly revision: number;
}

/**
 * The slowest watchers are searched for among this many, so that the search is short however many there are.
 */
const SEARCHED_MAX = 5000;

/** Which watchers are wanted; all if nothing is given. */
export interface WantedWatchers {
  readonly streams?: Iterable<WatcherStream> | undefined;
  /** Those whose range contains this key. */
  readonly key?: Key | undefined;
}

/** Up to `limit` watchers, those first that have been behind for the longest. */
export function describeSlowest(
  states: WatcherStates,
  now: number,
  limit: number,
  { key, streams }: WantedWatchers = {},
): WatcherDescription[] {
  const found: Watcher[] = [];
  for (const watcher of wanted(states, key, streams)) {
    const isLast = streams === undefined && watcher.state === 'synced' && found.length >= limit;
    if (isLast || found.length === SEARCHED_MAX) break;
    found.push(watcher);
  }
  const behindMs = ({ behindSince }: Watcher): number => (behindSince === 0 ? 0 : now - behindSince);
  found.sort((a, b) => behindMs(b) - behindMs(a));
  return found.slice(0, limit).map((watcher) => describeWatcher(states, watcher, now));
}

function wanted(states: WatcherStates, key?: Key, streams?: Iterable<WatcherStream>): Iterable<Watcher> {
  if (streams !== undefined) return watchersOf(streams, key);
  return key === undefined ? slowestFirst(states) : watchersOfKey(states, key);
}

function* watchersOf(streams: Iterable<WatcherStream>, key?: Key): Generator<Watcher> {
  for (const stream of streams) {
    for (const watcher of stream.watchers()) if (key === undefined || inRange(watcher, key)) yield watcher;
  }
}

/** Groups are searched by key. Victims are in none, so the first of them are checked one by one. */
function* watchersOfKey(states: WatcherStates, key: Key): Generator<Watcher> {
  let searched = 0;
  for (const { victims } of states.victimStreams) {
    for (const victim of victims) {
      if (searched++ === SEARCHED_MAX) break;
      if (inRange(victim, key)) yield victim;
    }
  }
  const outdated = states.outdated.map(({ group }) => group);
  for (const group of [...states.reading, states.unsynced, ...outdated, states.synced]) {
    for (const bucket of group.bucketsOf(key)) yield* bucket;
  }
}

/** Up to `limit` watchers: victims first, then unsynced ones, then synced ones. */
export function describeWatchers(states: WatcherStates, now: number, limit: number): WatcherDescription[] {
  const descriptions: WatcherDescription[] = [];
  for (const watcher of slowestFirst(states)) {
    if (descriptions.length >= limit) break;
    descriptions.push(describeWatcher(states, watcher, now));
  }
  return descriptions;
}

/** Describes up to `limit` replicas. A replica counts from its first watcher on. */
export function describeReplicas(
  states: WatcherStates,
  streams: Iterable<WatcherStream>,
  limit: number,
): ReplicaDescription[] {
  const found: ReplicaDescription[] = [];
  for (const stream of streams) {
    if (found.length === limit) break;
    const [watcher] = stream.watchers();
    const { peer, replica: description = '' } = stream.reader;
    if (watcher === undefined) continue;
    const { revisionsBehind } = describeWatcher(states, watcher, 0);
    found.push({ description, peer, revision: states.rev - revisionsBehind });
  }
  return found;
}

function* slowestFirst(states: WatcherStates): Generator<Watcher> {
  for (const stream of states.victimStreams) yield* stream.victims;
  for (const group of states.reading) yield* group;
  yield* states.unsynced;
  for (const { group } of states.outdated) yield* group;
  yield* states.synced;
}

function describeWatcher(states: WatcherStates, watcher: Watcher, now: number): WatcherDescription {
  const { id, key, end, state, stream, behindSince } = watcher;
  const behind = state === 'unsynced' || state === 'victim';
  const bytesQueued = stream.queuedBytesOf(watcher) + (watcher.unsent?.sizeBytes(watcher.prevKv) ?? 0);
  // The batch that a victim keeps was not delivered, although the cursor is after it.
  const cursor = watcher.unsent?.firstRevision ?? watcher.minRev;
  return {
    watchId: id,
    range: { key, end },
    state,
    peer: stream.reader.peer,
    user: stream.reader.user,
    revisionsBehind: behind ? Math.max(0, states.rev + 1 - cursor) : 0,
    bytesQueued,
    behindMs: behind ? Math.max(0, now - behindSince) : 0,
  };
}

/** Open watch streams by who reads them: replicas, and authenticated users. */
export class StreamsByReader {
  readonly #replicas = new Set<WatcherStream>();
  readonly #byUser = new Map<string, Set<WatcherStream>>();

  add(stream: WatcherStream): void {
    const { replica, user } = stream.reader;
    if (replica !== undefined) this.#replicas.add(stream);
    if (user === '') return;
    const own = this.#byUser.get(user) ?? new Set();
    this.#byUser.set(user, own.add(stream));
  }

  delete(stream: WatcherStream): void {
    const { user } = stream.reader;
    this.#replicas.delete(stream);
    const own = this.#byUser.get(user);
    own?.delete(stream);
    if (own?.size === 0) this.#byUser.delete(user);
  }

  get replicas(): Iterable<WatcherStream> {
    return this.#replicas;
  }

  ofUser(user: string): Iterable<WatcherStream> {
    return this.#byUser.get(user) ?? [];
  }
}
