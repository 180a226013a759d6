/**
 * The methods that a member serves on its peer port: messages, snapshots, requests, its state for a member that has
 * lost its own, and the list of members.
 */

import { type Bytes, type Clock, type Logger, RequestError, Status } from '../base/index.ts';
import {
  decodeAddressedRequest,
  decodeMembersRequest,
  decodePeerFrame,
  encodePeerAck,
  encodePeerMembers,
  type PeerMember,
  type PeerMembers,
  type RejoinRequest,
  type RejoinVerdict,
} from '../codec/index.ts';
import type { PeerObserver } from '../ops/index.ts';
import type { MemberId } from '../raft/index.ts';
import type { CallContext, DuplexStream, Method } from '../wire/index.ts';
import {
  helloProblem,
  MEMBERS_METHOD,
  MESSAGES_METHOD,
  type MemberIdentity,
  REQUEST_METHOD,
  SNAPSHOT_METHOD,
  STATE_METHOD,
} from './hello.ts';
import { IncomingSnapshot } from './incoming-snapshot.ts';
import { SNAPSHOTS_RECEIVED_AT_ONCE_MAX } from './limits.ts';
import { LogThrottle } from './log-throttle.ts';
import { sendState } from './state-transfer.ts';
import { StreamGuard } from './stream-guard.ts';
import type { OutgoingSnapshot, PeerAddress, PeerReceiver } from './transport.ts';

export interface PeerServiceOptions {
  readonly clusterId: bigint;
  /** This member. */
  readonly memberId: MemberId;
  readonly receiver: PeerReceiver;
  /** Called after each valid hello: a peer that can connect can be reached. */
  readonly peerConnected?: ((peer: PeerAddress) => void) | undefined;
  readonly members: () => readonly PeerMember[];
  /** Judges the request of a member without a log. */
  readonly rejoin: (request: RejoinRequest) => Promise<RejoinVerdict>;
  /** This member's whole state, for a member that has lost its own. */
  readonly state: () => Promise<OutgoingSnapshot>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly observer: PeerObserver;
}

/** The server must accept messages of PEER_REQUEST_BYTES_MAX. */
export function peerMethods(options: PeerServiceOptions): ReadonlyMap<string, Method> {
  const { clusterId, memberId, receiver, members, clock, observer } = options;
  const identity: MemberIdentity = { clusterId, memberId };
  const logger = options.logger.named('peer');
  const logThrottle = new LogThrottle(clock);
  const receiving = new Set<IncomingSnapshot>();
  const guard = (stream: DuplexStream, call: CallContext): StreamGuard =>
    new StreamGuard({
      identity,
      stream,
      call,
      logger,
      logThrottle,
      observer,
      receiver,
      met: (peer) => {
        receiver.met?.(peer);
        options.peerConnected?.(peer);
      },
    });

  const messages = (stream: DuplexStream, call: CallContext): void => {
    const incoming = new IncomingMessages(stream, guard(stream, call), receiver, observer);
    stream.onMessage((bytes) => incoming.frame(bytes));
    stream.onHalfClose(() => stream.end());
  };
  const snapshot = (stream: DuplexStream, call: CallContext): void => {
    const isFull = receiving.size >= SNAPSHOTS_RECEIVED_AT_ONCE_MAX;
    const ended = (): void => void receiving.delete(incoming);
    const incoming: IncomingSnapshot = new IncomingSnapshot({
      stream,
      guard: guard(stream, call),
      receiver,
      clock,
      observer,
      isFull,
      ended,
    });
    if (!isFull) receiving.add(incoming);
    stream.onMessage((bytes) => incoming.chunk(bytes));
    stream.onHalfClose(() => incoming.brokenOff());
    call.onCancelled(() => incoming.brokenOff());
  };
  const response = (request: Bytes): Promise<Bytes> => {
    const { hello, body } = decodeAddressedRequest(request);
    if (hello === undefined || helloProblem(hello, identity) !== undefined) throw new RequestError('clusterIdMismatch');
    return receiver.respond(body);
  };
  const list = async (bytes: Bytes): Promise<Bytes> => {
    const request = decodeMembersRequest(bytes);
    const verdict = request && (await options.rejoin(request));
    return encodePeerMembers({ clusterId, members: members(), verdict });
  };
  return new Map<string, Method>([
    [MESSAGES_METHOD, { kind: 'duplex', handler: messages }],
    [SNAPSHOT_METHOD, { kind: 'duplex', handler: snapshot }],
    [STATE_METHOD, { kind: 'serverStream', handler: (hello, stream, call) => sendState(options, hello, stream, call) }],
    [MEMBERS_METHOD, { kind: 'unary', handler: list }],
    [REQUEST_METHOD, { kind: 'unary', handler: response }],
  ]);
}

/** The methods of a member that has no log yet. It responds to rejoin requests; to all other callers it is down. */
export function candidateMethods(response: PeerMembers): ReadonlyMap<string, Method> {
  const list = (bytes: Bytes): Bytes => {
    if (decodeMembersRequest(bytes) === undefined) throw new RequestError('noLeader');
    return encodePeerMembers(response);
  };
  const unavailable = (stream: DuplexStream): void =>
    stream.end({ code: Status.unavailable, message: 'the member has no data and waits to join' });
  return new Map<string, Method>([
    [MEMBERS_METHOD, { kind: 'unary', handler: list }],
    [MESSAGES_METHOD, { kind: 'duplex', handler: unavailable }],
  ]);
}

/**
 * A stream of frames from another member: hello, then messages. A frame that requests an acknowledgement gets it when
 * its messages are handed over.
 */
class IncomingMessages {
  readonly #stream: DuplexStream;
  readonly #guard: StreamGuard;
  readonly #receiver: PeerReceiver;
  readonly #observer: PeerObserver;

  constructor(stream: DuplexStream, guard: StreamGuard, receiver: PeerReceiver, observer: PeerObserver) {
    this.#stream = stream;
    this.#guard = guard;
    this.#receiver = receiver;
    this.#observer = observer;
    // While the peer does not read its acknowledgements, nothing is read from it.
    stream.onWritable(() => stream.resume());
  }

  frame(bytes: Bytes): void {
    const frame = this.#guard.read(decodePeerFrame, bytes);
    if (frame === undefined) return;
    // The peer may have been removed since its hello.
    if (!(this.#guard.from === undefined ? this.#guard.greet(frame.hello) : this.#guard.isMember())) return;
    if (this.#guard.from !== undefined) this.#observer.received(this.#guard.from, bytes.length);
    for (const message of frame.messages) {
      if (!this.#guard.admits(message)) return;
      if (message.kind === 'installSnapshot') {
        this.#guard.fail('a snapshot without its state');
        return;
      }
      this.#receiver.receive(message);
    }
    if (!frame.quiet && !this.#stream.write(encodePeerAck(frame.number))) this.#stream.pause();
  }
}
