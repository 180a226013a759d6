/** A workload that the bench gives to one server, a round at a time, and what it may use for that. */

import type { BenchCluster } from './bench-cluster.ts';
import type { Measured } from './sample.ts';
import type { BenchServer, Side } from './server-process.ts';
import type { Pass } from './turns.ts';

export interface Work {
  /** For --only, which also takes the part before a hyphen for all works that share it. */
  readonly name: string;
  /** The heading of its rows. */
  readonly title: string;
  /** Fewer rounds than requested, where a round takes long. */
  readonly roundsMax?: number;
  /** For a work that is no race. */
  readonly onlySide?: Side;
  /** Servers and load share all cores. By default each server is pinned to one, and the load to the others. */
  readonly isUnpinned?: boolean;
  /**
   * One round on one side, which is the only one at work meanwhile. Throws if anything fails or a response is wrong.
   */
  run(stage: Stage): Promise<Measured[]>;
}

/** The server between etcd and its watchers: none, a replica, or etcd's own proxy. */
export type Front = 'none' | 'replica' | 'grpc-proxy';

/** The servers of a round. */
export interface Stage {
  readonly side: Side;
  /** Everything tiny: it is to be seen that it works, not how fast. */
  readonly isQuick: boolean;
  /** How many keys the start-up work loads. */
  readonly keys: number;
  /** Multiplies the number of objects in Kubernetes' load. */
  readonly scale: number;
  /** The length of the soak. */
  readonly minutes: number;
  /** Lets the other side do its next step. This side's servers keep running, so they must be idle. */
  readonly pass: Pass;
  /** Makes the file and gives its path; it is gone after the round. */
  file(name: string, bytes: Uint8Array): Promise<string>;
  /** Runs `use` with a server on an empty data directory; both are gone after it. */
  withServer<T>(use: (server: BenchServer) => Promise<T>, moreFlags?: readonly string[]): Promise<T>;
  /** The same with a server that has a second port, which speaks TLS. */
  withTlsServer<T>(use: (server: BenchServer, tlsPort: number) => Promise<T>): Promise<T>;
  /** The same with three members. */
  withCluster<T>(use: (cluster: BenchCluster) => Promise<T>): Promise<T>;
  /** The same with a learner that joins a cluster of one. It is ready when it has that member's revision. */
  withLearner<T>(of: BenchServer, use: (learner: BenchServer) => Promise<T>): Promise<T>;
  /** The same with an etcd, whichever side it is, and somebody in front of it. */
  withFront<T>(front: Front, use: (front: BenchServer, upstream: BenchServer) => Promise<T>): Promise<T>;
  /** The same on a data directory that stays for all rounds of this side. */
  withServerOn<T>(dataDirName: string, use: (server: BenchServer) => Promise<T>): Promise<T>;
}

/** The variants of a measurement that are run. A quick run takes only the first. */
export function variants<T>({ isQuick }: Stage, all: readonly T[]): readonly T[] {
  return isQuick ? all.slice(0, 1) : all;
}
