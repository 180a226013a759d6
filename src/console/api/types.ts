/**
 * The member's responses: those to the console's own calls, and those of etcd's JSON API that the page uses. 64-bit
 * numbers are texts there.
 */

import type { Key } from '../text/bytes.ts';

export interface RepairEvent {
  readonly atMs: number;
  readonly what: string;
  readonly reason: string;
}

export interface Report {
  /** The version of etcd's API. */
  readonly version: string;
  /** The version of watchraft. This and the repairs are empty or missing for releases before 0.3.0. */
  readonly release?: string;
  readonly repairs?: readonly RepairEvent[];
  readonly blockedRepairs?: readonly { readonly reason: string }[];
  readonly atMs: number;
  readonly revision: number;
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  readonly quotaBytes: number;
  readonly keys: number;
  readonly puts: number;
  readonly deletes: number;
  readonly ranges: number;
  readonly events: number;
  readonly watchers: number;
  readonly slowWatchers: number;
  readonly delays: readonly number[];
}

/** A voter, a learner or a replica. */
export interface Member {
  readonly id: string;
  readonly name: string;
  readonly role: 'leader' | 'follower' | 'learner' | 'replica';
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly alarms: readonly ('nospace' | 'corrupt')[];
  /** 'unknown' for members of etcd, as a replica sees them. */
  readonly isReachable: boolean | 'unknown';
  /**
   * Missing for one that cannot be reached, for one of an older version, and for a replica that another server shows.
   */
  readonly report?: Report;
  /** Given for a replica of a replica. */
  readonly follows?: Pick<Report, 'version' | 'release' | 'revision'>;
}

export interface Cluster {
  readonly clusterId: string;
  /** Id of the member that responds. */
  readonly servedBy: string;
  /** '' while there is none. */
  readonly leader: string;
  readonly term: number;
  readonly revision: number;
  readonly isReadOnly: boolean;
  readonly hasAuth: boolean;
  readonly user: string;
  readonly delayBoundsMs: readonly number[];
  readonly members: readonly Member[];
}

export interface Watcher {
  readonly watchId: number;
  readonly range: { readonly key: Key; readonly end?: Key };
  readonly state: 'synced' | 'unsynced' | 'victim' | 'compacted' | 'gone';
  readonly peer: string;
  readonly user: string;
  readonly revisionsBehind: number;
  readonly bytesQueued: number;
  readonly behindMs: number;
}

export interface Watchers {
  /** Whether those of other users are among them. */
  readonly seesAll: boolean;
  readonly total: number;
  readonly slow: number;
  readonly watchers: readonly Watcher[];
}

export interface Folder {
  readonly folder: Key;
}

export interface Leaf {
  readonly key: Key;
  readonly modRevision: number;
  readonly version: number;
}

export interface Children {
  readonly children: readonly (Folder | Leaf)[];
  readonly next: Key;
}

/** mvccpb.KeyVersion as JSON: bytes in base64. Zeros and empty fields are left out. */
export interface JsonKeyValue {
  readonly key: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision?: string;
  readonly version?: string;
  readonly lease?: string;
}

export interface ResponseHeader {
  readonly revision?: string;
}

export interface Lease {
  /** Decimal. */
  readonly id: string;
  /** Seconds. Missing while there is no leader. */
  readonly ttl?: number;
  readonly grantedTtl?: number;
  /** Some of them, as far as the visitor may read them. */
  readonly keys: readonly Key[];
  readonly keyCount: number;
}

export interface LeaseListing {
  readonly total: number;
  readonly leases: readonly Lease[];
}
