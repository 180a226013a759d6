/**
 * The transport over the network. Each peer has a long-lived stream of frames (PeerLink), a stream for each snapshot
 * (SnapshotUpload), and a connection for requests (RequestChannel). Messages from peers arrive at the server of the
 * peer port (peer-service.ts).
 *
 *     send(messages) -> one frame to each peer, written to its socket before send returns
 */

import { assert, type Bytes, type Clock, type Logger, type Prng } from '../base/index.ts';
import { encodeAddressedRequest, encodeRaftMessage } from '../codec/index.ts';
import type { PeerObserver } from '../ops/index.ts';
import type { MemberId, Message, MessageOf } from '../raft/index.ts';
import type { ClientConnection } from '../wire/index.ts';
import type { OpenChannel } from './channel.ts';
import { helloTo, type MemberIdentity, REQUEST_METHOD } from './hello.ts';
import {
  PEER_MESSAGE_BYTES_MAX,
  REQUESTS_IN_FLIGHT_MAX,
  RESPONSE_MS_MAX,
  SNAPSHOTS_SENT_AT_ONCE_MAX,
} from './limits.ts';
import { PeerLink } from './peer-link.ts';
import { SnapshotUpload } from './snapshot-upload.ts';
import type { Exclusion, OutgoingSnapshot, PeerAddress, PeerTransport } from './transport.ts';

export interface GrpcPeersOptions {
  readonly clusterId: bigint;
  /** This member. */
  readonly memberId: MemberId;
  /** This member's peer URLs. They are sent in each hello. */
  readonly urls?: readonly string[];
  readonly clock: Clock;
  readonly prng: Prng;
  readonly logger: Logger;
  readonly observer: PeerObserver;
  readonly openChannel: OpenChannel;
  /** Whether this member's log is empty at the moment. */
  readonly hasEmptyLog?: () => boolean;
  readonly excluded?: (why: Exclusion) => void;
  /** See PeerReceiver. */
  readonly reportDown: (peer: MemberId, isDown: boolean) => void;
}

/**
 * Large messages, which Raft repeats if they are lost, and proposals, whose member gives them up. All others are
 * urgent.
 */
const BULK: ReadonlySet<Message['kind']> = new Set(['appendEntries', 'propose']);

export class GrpcPeers implements PeerTransport {
  readonly #options: GrpcPeersOptions;
  readonly #identity: MemberIdentity;
  readonly #logger: Logger;
  readonly #links = new Map<MemberId, PeerLink>();
  readonly #requestChannels = new Map<MemberId, RequestChannel>();
  readonly #uploads = new Set<SnapshotUpload>();
  /** Links that are being closed. */
  readonly #leaving = new Set<Promise<void>>();
  #closed = false;

  constructor(options: GrpcPeersOptions) {
    this.#options = options;
    this.#identity = {
      clusterId: options.clusterId,
      memberId: options.memberId,
      urls: options.urls ?? [],
      hasEmptyLog: options.hasEmptyLog,
    };
    this.#logger = options.logger.named('peer');
  }

  setPeers(peers: readonly PeerAddress[]): void {
    if (this.#closed) return;
    const staying = new Map(peers.filter(({ id }) => id !== this.#identity.memberId).map((peer) => [peer.id, peer]));
    for (const [id, link] of this.#links) if (!staying.has(id)) this.#remove(id, link);
    for (const { id, urls } of staying.values()) {
      const link = this.#links.get(id);
      if (link === undefined) this.#links.set(id, this.#link(id, urls));
      else link.setUrls(urls);
    }
  }

  send(messages: readonly Message[]): void {
    if (this.#closed) return;
    for (const message of messages) this.#push(message);
    // At once: the caller has already batched what came in during the event-loop iteration, and continues with work of
    // its own.
    for (const link of this.#links.values()) link.flush();
  }

  /** The peer has connected to this member, so it is up: connects to it without waiting. */
  peerConnected({ id }: PeerAddress): void {
    this.#links.get(id)?.reconnectNow();
  }

  isConnected(peer: MemberId): boolean {
    return this.#links.get(peer)?.isOpen ?? false;
  }

  async sendSnapshot(message: MessageOf<'installSnapshot'>, snapshot: OutgoingSnapshot): Promise<void> {
    try {
      await this.#upload(message, snapshot);
    } finally {
      snapshot.close();
    }
  }

  async request(to: MemberId, body: Bytes): Promise<Bytes> {
    const url = this.#links.get(to)?.url;
    if (this.#closed || url === undefined) throw new Error(`no peer ${to} to ask`);
    let channel = this.#requestChannels.get(to);
    if (channel === undefined) this.#requestChannels.set(to, (channel = new RequestChannel(this.#options.openChannel)));
    return await channel.request(url, encodeAddressedRequest({ hello: helloTo(to, this.#identity), body }));
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const upload of this.#uploads) upload.cut('the member is stopping');
    for (const [id, link] of this.#links) this.#remove(id, link);
    await Promise.all(this.#leaving);
  }

  // ---- Private ----

  #link(peer: MemberId, urls: readonly string[]): PeerLink {
    const { clock, prng, observer, openChannel, excluded, reportDown } = this.#options;
    return new PeerLink({
      identity: this.#identity,
      peer,
      urls,
      openChannel,
      clock,
      prng,
      observer,
      logger: this.#logger,
      excluded: (why) => excluded?.(why),
      reportDown: (isDown) => reportDown(peer, isDown),
    });
  }

  #remove(id: MemberId, link: PeerLink): void {
    this.#links.delete(id);
    this.#requestChannels.get(id)?.close();
    this.#requestChannels.delete(id);
    const left = link.close().finally(() => this.#leaving.delete(left));
    this.#leaving.add(left);
  }

  #push(message: Message): void {
    assert(message.kind !== 'installSnapshot', 'a snapshot travels with its state, by sendSnapshot');
    const link = this.#links.get(message.to);
    if (link === undefined) return;
    const bytes = encodeRaftMessage(message);
    if (bytes.length <= PEER_MESSAGE_BYTES_MAX) {
      link.push(bytes, !BULK.has(message.kind));
      return;
    }
    this.#options.observer.sendFailed(message.to, 1);
    const { kind, to } = message;
    this.#logger.error('a message is too large to be sent', { kind, peer: to, bytes: bytes.length });
  }

  async #upload(message: MessageOf<'installSnapshot'>, { chunks }: OutgoingSnapshot): Promise<void> {
    const { clock, observer, openChannel } = this.#options;
    const { to } = message;
    const url = this.#links.get(to)?.url;
    if (url === undefined) throw new Error(`no peer ${to} to send a snapshot to`);
    if (this.#uploads.size >= SNAPSHOTS_SENT_AT_ONCE_MAX) throw new Error('too many snapshots are being sent');
    const sent = (bytes: number): void => observer.sent(to, bytes);
    const hello = helloTo(to, this.#identity);
    const upload = new SnapshotUpload({ url, openChannel, hello, message, clock, logger: this.#logger, sent });
    this.#uploads.add(upload);
    const startedAt = clock.now();
    let ok = false;
    observer.snapshotSendStarted(to);
    try {
      await upload.run(chunks);
      ok = true;
    } finally {
      this.#uploads.delete(upload);
      observer.snapshotSendEnded(to, ok, (clock.now() - startedAt) / 1000);
    }
  }
}

/**
 * Requests to one peer, on a connection of their own. They are small and a caller waits for each response, so they must
 * not wait behind other data. After a failure the next request opens a new connection.
 */
export class RequestChannel {
  readonly #openChannel: OpenChannel;
  #url: string | undefined;
  #channel: ClientConnection | undefined;
  #open = 0;

  constructor(openChannel: OpenChannel) {
    this.#openChannel = openChannel;
  }

  /** Rejects with an Error if there is no response, or if the URL is invalid. */
  async request(url: string, body: Bytes): Promise<Bytes> {
    if (this.#open >= REQUESTS_IN_FLIGHT_MAX) throw new Error('too many questions are open');
    if (url !== this.#url || this.#channel?.isOpen === false) this.close();
    this.#url = url;
    const channel = (this.#channel ??= this.#openChannel(url));
    this.#open++;
    try {
      return await channel.unary(REQUEST_METHOD, body, RESPONSE_MS_MAX);
    } catch (error) {
      if (channel === this.#channel) this.close();
      throw error;
    } finally {
      this.#open--;
    }
  }

  /** Takes no more requests. Pending ones may still get a response. */
  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }
}
