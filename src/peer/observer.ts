/** Events of the traffic between members, for the metrics (etcd_network_*). Implementations must be quick. */

import type { MemberId } from '../raft/index.ts';

export interface PeerObserver {
  /** A peer was added or removed. */
  known(peer: MemberId): void;
  forgotten(peer: MemberId): void;
  /** The stream to the peer is open, and the peer has responded. */
  active(peer: MemberId): void;
  /** An open stream has broken. */
  disconnected(peer: MemberId): void;
  /** From sending a frame to its acknowledgement. */
  roundTrip(to: MemberId, seconds: number): void;
  sent(to: MemberId, bytes: number): void;
  received(from: MemberId, bytes: number): void;
  /** Messages were dropped. */
  sendFailed(to: MemberId, messages: number): void;
  /** A stream from the peer was ended because of an invalid message. */
  receiveFailed(from: MemberId): void;
  snapshotSendStarted(to: MemberId): void;
  /** Called once for each snapshot that was started. */
  snapshotSendEnded(to: MemberId, ok: boolean, seconds: number): void;
  snapshotReceiveStarted(from: MemberId): void;
  /** Called once for each snapshot that was started. */
  snapshotReceiveEnded(from: MemberId, ok: boolean, seconds: number): void;
}
