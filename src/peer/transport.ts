/**
 * How members communicate. grpc-transport.ts implements it for the network; tests have one that simulates a network.
 *
 * Messages may be lost, delayed and reordered, as Raft expects. A `propose` message must not arrive twice.
 */

import type { Bytes } from '../base/index.ts';
import type { MemberId, Message, MessageOf } from '../raft/index.ts';

export interface PeerAddress {
  readonly id: MemberId;
  /** The peer's URLs, tried in turn. */
  readonly urls: readonly string[];
}

/** The state that is sent with an installSnapshot message. */
export interface OutgoingSnapshot {
  /** In order, each at most SNAPSHOT_CHUNK_BYTES_MAX. Can be read once. */
  readonly chunks: AsyncIterable<Bytes>;
  /** Frees the state. The transport calls it once, however the sending ends. */
  close(): void;
}

export const SNAPSHOT_CHUNK_BYTES_MAX: number = 256 * 1024;

export interface PeerTransport {
  /** Sets the other members. Those that are missing are sent nothing more. */
  setPeers(peers: readonly PeerAddress[]): void;
  /**
   * Sends messages, except installSnapshot (sendSnapshot). Never waits: messages that do not fit a peer's queue are
   * dropped, bulk before heartbeats and votes.
   */
  send(messages: readonly Message[]): void;
  /** Whether this member is connected to that one, as far as it knows. */
  isConnected(peer: MemberId): boolean;
  /**
   * Sends a snapshot beside the stream of messages. Resolves when the peer has received and handled all of it. Rejects
   * with an Error if it has not, or if that is unknown.
   */
  sendSnapshot(message: MessageOf<'installSnapshot'>, snapshot: OutgoingSnapshot): Promise<void>;
  /**
   * Sends a small request to a peer. Rejects with an Error if there is no response within RESPONSE_MS_MAX; the peer may
   * have received the request. Does not wait behind messages.
   */
  request(to: MemberId, body: Bytes): Promise<Bytes>;
  /** Sends what it can in a moment, cancels snapshots, and closes. Nothing is sent afterwards. */
  close(): Promise<void>;
}

/**
 * Why a member may not take part in the cluster under its id: it was removed, or its data is lost, so that it does not
 * know what it has voted for and acknowledged.
 */
export type Exclusion = 'removed' | 'dataLost';

/** Receives what other members send. */
export interface PeerReceiver {
  /** Must not throw. */
  receive(message: Message): void;
  /** A member of this cluster has connected, and states its peer URLs. Must not throw. */
  met?(peer: PeerAddress): void;
  /**
   * The connection to a peer was closed or rejected, as when its process has ended. A peer that is only silent is not
   * down. Called with false when it is connected again, or no peer any more. Must not throw.
   */
  reportDown?(peer: MemberId, isDown: boolean): void;
  /** Whether this member's log is empty. It is sent in each hello. Must not throw. */
  hasEmptyLog?(): boolean;
  /**
   * Why that peer is excluded; undefined if it is not. The peer is notified. `emptyLog`: the peer's log is empty. Must
   * not throw.
   */
  excludes?(peer: MemberId, emptyLog: boolean): Exclusion | undefined;
  /** A peer says that this member is excluded. Called at each attempt to reach it. Must not throw. */
  excluded?(why: Exclusion): void;
  /**
   * Takes a snapshot's chunks, at its own pace. The loop over them throws if they are incomplete or corrupt; only after
   * its normal end does the message count. The receiver hands the message to Raft. Rejects to reject the snapshot, and
   * the sender gets the error's text. Several may arrive at once (SNAPSHOTS_RECEIVED_AT_ONCE_MAX): from the leader, and
   * from a deposed one that does not know it yet.
   */
  receiveSnapshot(message: MessageOf<'installSnapshot'>, chunks: AsyncIterable<Bytes>): Promise<void>;
  /** Handles a peer's request. Rejects if it cannot, and the peer is notified. */
  respond(body: Bytes): Promise<Bytes>;
}
