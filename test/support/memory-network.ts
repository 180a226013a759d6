/**
 * The twin of the transport: a network in memory, on a clock and a prng of the caller's, that does to messages what
 * networks do.
 *
 *     const network = new MemoryNetwork(clock, prng);
 *     const one = network.join('1', receiverOfOne);       a member starts
 *     network.setLink('1', '2', { delayMsMax: 30, lossRate: 0.1, reorders: true });
 *     network.setLink('2', '1', { isCut: true });         '1' is heard by '2', and hears nothing
 *     await one.close();                                  it is gone, and the others notice; it may join again
 *     network.unplug('1');                                before close: its machine is gone, so nobody notices
 *
 * Messages are handed over as they are, not encoded: nobody may change them.
 */

import { assert, type Bytes, below, type Clock, fraction, type Prng } from '../../src/base/index.ts';
import { PROBE_MS, RESPONSE_MS_MAX, SNAPSHOTS_SENT_AT_ONCE_MAX } from '../../src/peer/limits.ts';
import type { OutgoingSnapshot, PeerAddress, PeerReceiver, PeerTransport } from '../../src/peer/transport.ts';
import type { MemberId, Message, MessageOf } from '../../src/raft/index.ts';
import { MemorySnapshot } from './memory-snapshot.ts';

/** The disturbances on the way from one member to another. */
export interface LinkState {
  /** Each message takes a whole number of milliseconds between these. */
  readonly delayMsMin: number;
  readonly delayMsMax: number;
  /** From 0 to 1. */
  readonly lossRate: number;
  /** From 0 to 1. A `propose` is never duplicated, as the port promises. */
  readonly duplicateRate: number;
  /** A message may overtake another one. */
  readonly reorders: boolean;
  /** Nothing arrives, not even what is on the way. Snapshots in flight break, whichever direction is cut. */
  readonly isCut: boolean;
}

const UNDISTURBED: LinkState = {
  delayMsMin: 0,
  delayMsMax: 0,
  lossRate: 0,
  duplicateRate: 0,
  reorders: false,
  isCut: false,
};

interface Link {
  state: LinkState;
  /** When the latest message arrives, so that none overtakes it. */
  lastArrivalAt: number;
}

export class MemoryNetwork {
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #members = new Map<MemberId, MemoryPeers>();
  readonly #links = new Map<string, Link>();
  readonly #snapshots = new Set<MemorySnapshot>();
  /** From whom messages have come to whom, since both have started. */
  readonly #connections = new Set<string>();

  constructor(clock: Clock, prng: Prng) {
    this.#clock = clock;
    this.#prng = prng;
  }

  /** A member starts. It must not be there already. */
  join(id: MemberId, receiver: PeerReceiver): PeerTransport {
    assert(!this.#members.has(id), `member ${id} is there already`);
    const member = new MemoryPeers(id, receiver, this, this.#clock);
    for (const other of this.#members.values()) other.setDown(id, false);
    this.#members.set(id, member);
    return member;
  }

  /** Takes a member off the network without closing its connections. */
  unplug(id: MemberId): void {
    this.#members.delete(id);
  }

  /** Changes the given fields of a link. */
  setLink(from: MemberId, to: MemberId, change: Partial<LinkState>): void {
    const link = this.#link(from, to);
    link.state = { ...link.state, ...change };
    if (link.state.isCut) this.#breakSnapshots((a, b) => (a === from && b === to) || (a === to && b === from));
  }

  /** Gives the links between `id` and `other` the state of those between `like` and `other`. */
  copyLinks(like: MemberId, id: MemberId, other: MemberId): void {
    this.setLink(id, other, this.#link(like, other).state);
    this.setLink(other, id, this.#link(other, like).state);
  }

  /** Calls `arrive` when a message on this link would arrive, whether or not its ends have joined. */
  deliver(from: MemberId, to: MemberId, arrive: () => void): void {
    const link = this.#link(from, to);
    if (link.state.isCut || this.#happens(link.state.lossRate)) return;
    this.#clock.after(this.#delayMs(link.state), () => {
      if (!link.state.isCut) arrive();
    });
  }

  /** For MemoryPeers. */
  leave(id: MemberId): void {
    if (this.#members.delete(id)) {
      const notice = (other: MemoryPeers): void => other.setDown(id, !this.#members.has(id));
      for (const other of this.#members.keys()) this.#passLater(id, other, notice);
    }
    for (const connection of this.#connections)
      if (connection.split(' ').includes(id)) this.#connections.delete(connection);
    this.#breakSnapshots((from, to) => from === id || to === id);
  }

  /** For MemoryPeers. Over the network it takes both directions to keep a connection, and a peer that listens. */
  reaches(from: MemberId, to: MemberId): boolean {
    const target = this.#members.get(to);
    if (target === undefined || this.#link(from, to).state.isCut || this.#link(to, from).state.isCut) return false;
    return target.receiver.excludes?.(from, this.#hasEmptyLog(from)) === undefined;
  }

  /** For MemoryPeers. */
  carry(message: Message): void {
    const { state } = this.#link(message.from, message.to);
    if (state.isCut || this.#happens(state.lossRate)) return;
    const emptyLog = this.#hasEmptyLog(message.from);
    const receive = (target: MemoryPeers): void => {
      if (this.#isExcluded(message.from, emptyLog, target)) return;
      const { receiver } = target;
      const connection = `${message.from} ${message.to}`;
      if (!this.#connections.has(connection)) {
        this.#connections.add(connection);
        receiver.met?.({ id: message.from, urls: [] });
      }
      receiver.receive(message);
    };
    this.#arriveLater(message.from, message.to, receive);
    if (message.kind !== 'propose' && this.#happens(state.duplicateRate)) {
      this.#arriveLater(message.from, message.to, receive);
    }
  }

  /** For MemoryPeers. */
  async carrySnapshot(message: MessageOf<'installSnapshot'>, chunks: AsyncIterable<Bytes>): Promise<void> {
    const { from, to } = message;
    const target = this.#members.get(to);
    if (target === undefined || this.#link(from, to).state.isCut || this.#link(to, from).state.isCut) {
      throw new Error(`member ${to} cannot be reached`);
    }
    if ([...this.#snapshots].filter((snapshot) => snapshot.from === from).length >= SNAPSHOTS_SENT_AT_ONCE_MAX) {
      throw new Error('too many snapshots are being sent');
    }
    const snapshot = new MemorySnapshot(message, this.#clock, () => this.#delayMs(this.#link(from, to).state));
    this.#snapshots.add(snapshot);
    try {
      await snapshot.run(chunks, target.receiver);
    } finally {
      this.#snapshots.delete(snapshot);
    }
  }

  /** For MemoryPeers. Over the network each stream begins with it, also of those who have nothing to say. */
  greet(from: MemberId, to: MemberId): void {
    const emptyLog = this.#hasEmptyLog(from);
    this.#passLater(from, to, (target) => void this.#isExcluded(from, emptyLog, target));
  }

  /** For MemoryPeers. Request and response each go the way of a message. */
  carryRequest(from: MemberId, to: MemberId, body: Bytes): Promise<Bytes> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(RESPONSE_MS_MAX, () => reject(new Error(`no answer from member ${to}`)));
      const failed = (error: Error): void => {
        timer.cancel();
        reject(error);
      };
      const onResponse = (response: Bytes): void => {
        timer.cancel();
        resolve(response);
      };
      const response = ({ receiver }: MemoryPeers): void => {
        receiver.respond(body).then((bytes) => this.#passLater(to, from, () => onResponse(bytes)), failed);
      };
      this.#passLater(from, to, response);
    });
  }

  // ---- within ----

  #hasEmptyLog(id: MemberId): boolean {
    return this.#members.get(id)?.receiver.hasEmptyLog?.() === true;
  }

  /** Whether the target excludes the sender; then that is notified. */
  #isExcluded(from: MemberId, emptyLog: boolean, { id, receiver }: MemoryPeers): boolean {
    const why = receiver.excludes?.(from, emptyLog);
    if (why === undefined) return false;
    this.#passLater(id, from, (sender) => sender.receiver.excluded?.(why));
    return true;
  }

  /** A lost message is never passed on. */
  #passLater(from: MemberId, to: MemberId, pass: (target: MemoryPeers) => void): void {
    const { state } = this.#link(from, to);
    if (!state.isCut && !this.#happens(state.lossRate)) this.#arriveLater(from, to, pass);
  }

  #link(from: MemberId, to: MemberId): Link {
    const name = `${from} -> ${to}`;
    let link = this.#links.get(name);
    if (link === undefined) {
      link = { state: UNDISTURBED, lastArrivalAt: 0 };
      this.#links.set(name, link);
    }
    return link;
  }

  /** A member that has been started again meanwhile is another one: what was meant for the old one is lost. */
  #arriveLater(from: MemberId, to: MemberId, arrive: (target: MemoryPeers) => void): void {
    const link = this.#link(from, to);
    const target = this.#members.get(to);
    const now = this.#clock.now();
    const earliest = now + this.#delayMs(link.state);
    const arrivalAt = link.state.reorders ? earliest : Math.max(earliest, link.lastArrivalAt);
    link.lastArrivalAt = Math.max(arrivalAt, link.lastArrivalAt);
    this.#clock.after(arrivalAt - now, () => {
      if (target !== undefined && this.#members.get(to) === target && !link.state.isCut) arrive(target);
    });
  }

  #delayMs({ delayMsMin, delayMsMax }: LinkState): number {
    return delayMsMax > delayMsMin ? delayMsMin + below(this.#prng, delayMsMax - delayMsMin + 1) : delayMsMin;
  }

  /** Takes nothing from the prng where nothing is left to chance. */
  #happens(rate: number): boolean {
    return rate > 0 && fraction(this.#prng) < rate;
  }

  #breakSnapshots(which: (from: MemberId, to: MemberId) => boolean): void {
    for (const snapshot of this.#snapshots) if (which(snapshot.from, snapshot.to)) snapshot.break();
  }
}

/** The transport of one member. */
class MemoryPeers implements PeerTransport {
  readonly id: MemberId;
  readonly receiver: PeerReceiver;
  readonly #network: MemoryNetwork;
  readonly #clock: Clock;
  #peers: ReadonlySet<MemberId> = new Set();
  readonly #down = new Set<MemberId>();
  #closed = false;

  constructor(id: MemberId, receiver: PeerReceiver, network: MemoryNetwork, clock: Clock) {
    this.id = id;
    this.receiver = receiver;
    this.#network = network;
    this.#clock = clock;
    this.#greetLater();
  }

  setPeers(peers: readonly PeerAddress[]): void {
    this.#peers = new Set(peers.map(({ id }) => id).filter((id) => id !== this.id));
    for (const id of this.#down) if (!this.#peers.has(id)) this.setDown(id, false);
  }

  /** For MemoryNetwork. */
  setDown(peer: MemberId, isDown: boolean): void {
    if (isDown === this.#down.has(peer) || (isDown && !this.#peers.has(peer))) return;
    if (isDown) this.#down.add(peer);
    else this.#down.delete(peer);
    this.receiver.reportDown?.(peer, isDown);
  }

  send(messages: readonly Message[]): void {
    if (this.#closed) return;
    for (const message of messages) {
      assert(message.kind !== 'installSnapshot', 'a snapshot travels with its state, by sendSnapshot');
      if (this.#peers.has(message.to)) this.#network.carry(message);
    }
  }

  isConnected(peer: MemberId): boolean {
    return this.#peers.has(peer) && this.#network.reaches(this.id, peer);
  }

  async sendSnapshot(message: MessageOf<'installSnapshot'>, snapshot: OutgoingSnapshot): Promise<void> {
    try {
      if (this.#closed || !this.#peers.has(message.to)) throw new Error(`no peer ${message.to} to send a snapshot to`);
      await this.#network.carrySnapshot(message, snapshot.chunks);
    } finally {
      snapshot.close();
    }
  }

  async request(to: MemberId, body: Bytes): Promise<Bytes> {
    if (this.#closed || !this.#peers.has(to)) throw new Error(`no peer ${to} to call`);
    return await this.#network.carryRequest(this.id, to, body);
  }

  close(): Promise<void> {
    if (!this.#closed) {
      this.#closed = true;
      this.#network.leave(this.id);
    }
    return Promise.resolve();
  }

  #greetLater(): void {
    this.#clock.after(PROBE_MS, () => {
      if (this.#closed) return;
      for (const peer of this.#peers) this.#network.greet(this.id, peer);
      this.#greetLater();
    });
  }
}
