/** Members that talk to each other in a test: over the network, or through the one in memory. */

import type { Socket } from 'node:net';
import { type Bytes, type Clock, type Logger, SeededPrng, SILENT_LOGGER } from '../../src/base/index.ts';
import { RealClock } from '../../src/clock/index.ts';
import type { PeerObserver } from '../../src/ops/metrics/peer-metrics.ts';
import {
  channelOpener,
  type Exclusion,
  GrpcPeers,
  type OpenChannel,
  type OutgoingSnapshot,
  PEER_REQUEST_BYTES_MAX,
  type PeerAddress,
  type PeerReceiver,
  type PeerTransport,
  peerMethods,
} from '../../src/peer/index.ts';
import type { MemberId, Message, MessageBody, MessageOf } from '../../src/raft/index.ts';
import type { OnRejected, TlsPolicy } from '../../src/tls/index.ts';
import { GrpcJsServer } from '../../src/wire/grpc-js/server.ts';
import { type GrpcServer, type Methods, NativeServer, PortMux, type WireKind } from '../../src/wire/index.ts';
import { GRPC_OPTIONS } from './grpc-options.ts';
import { MemoryNetwork } from './memory-network.ts';
import { SimulatedClock } from './simulated-clock.ts';

export const CLUSTER_ID = 0xc1n;

const UNOBSERVED: PeerObserver = {
  known() {},
  forgotten() {},
  active() {},
  disconnected() {},
  roundTrip() {},
  sent() {},
  received() {},
  sendFailed() {},
  receiveFailed() {},
  snapshotSendStarted() {},
  snapshotSendEnded() {},
  snapshotReceiveStarted() {},
  snapshotReceiveEnded() {},
};

export type TakeSnapshot = PeerReceiver['receiveSnapshot'];

/** Records what comes in. */
export class Inbox implements PeerReceiver {
  readonly messages: Message[] = [];
  onMessage: (message: Message) => void = () => {};
  /** Handles a received snapshot. */
  takeSnapshot: TakeSnapshot = async (_message, chunks) => {
    for await (const chunk of chunks) void chunk;
  };

  /** The members that it knows to be removed. */
  readonly gone = new Set<MemberId>();
  /** The members that it knows to have had a log. */
  readonly begun = new Set<MemberId>();
  emptyLog = false;
  /** Filled each time that it is notified of its own exclusion. */
  readonly exclusions: Exclusion[] = [];

  /** Each report on a peer: '2 down', '2 up'. */
  readonly reports: string[] = [];

  reportDown(peer: MemberId, isDown: boolean): void {
    this.reports.push(`${peer} ${isDown ? 'down' : 'up'}`);
  }

  hasEmptyLog(): boolean {
    return this.emptyLog;
  }

  excludes(peer: MemberId, emptyLog: boolean): Exclusion | undefined {
    if (this.gone.has(peer)) return 'removed';
    return emptyLog && this.begun.has(peer) ? 'dataLost' : undefined;
  }

  excluded(why: Exclusion): void {
    this.exclusions.push(why);
  }

  receive(message: Message): void {
    this.messages.push(message);
    this.onMessage(message);
  }

  receiveSnapshot(message: MessageOf<'installSnapshot'>, chunks: AsyncIterable<Bytes>): Promise<void> {
    return this.takeSnapshot(message, chunks);
  }

  /** Responds to a request. */
  respondTo: (body: Bytes) => Promise<Bytes> = async (body) => body;

  respond(body: Bytes): Promise<Bytes> {
    return this.respondTo(body);
  }
}

export interface TestMember {
  readonly id: MemberId;
  readonly inbox: Inbox;
  readonly transport: PeerTransport;
  readonly address: PeerAddress;
}

export interface PeerWorld {
  /** Starts members that know each other. */
  start(...ids: MemberId[]): Promise<TestMember[]>;
  /** Lets time pass until the condition holds. */
  until(condition: () => boolean): Promise<void>;
  end(): Promise<void>;
}

const tick = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

async function publishAttributes(members: readonly TestMember[]): Promise<void> {
  for (const { transport } of members) transport.setPeers(members.map(({ address }) => address));
  await tick();
}

export class MemoryWorld implements PeerWorld {
  readonly clock: SimulatedClock = new SimulatedClock();
  readonly network: MemoryNetwork;
  #members: TestMember[] = [];
  #ended = false;

  constructor(seed = 1) {
    this.network = new MemoryNetwork(this.clock, new SeededPrng(seed));
  }

  async start(...ids: MemberId[]): Promise<TestMember[]> {
    const members = ids.map((id) => {
      const inbox = new Inbox();
      return { id, inbox, transport: this.network.join(id, inbox), address: { id, urls: [] } };
    });
    this.#members.push(...members);
    await publishAttributes(this.#members);
    return members;
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      // A test that has failed must not continue for ever.
      if (this.#ended) throw new Error('it has not come to this');
      await tick();
      this.clock.advance(1);
    }
  }

  async end(): Promise<void> {
    this.#ended = true;
    for (const { transport } of this.#members) await transport.close();
    this.#members = [];
  }
}

export interface GrpcMemberOptions {
  /** The state for a member that has lost its own. */
  readonly state?: OutgoingSnapshot;
  readonly clusterId?: bigint;
  readonly clock?: Clock;
  readonly logger?: Logger;
  readonly observer?: Partial<PeerObserver>;
  readonly openChannel?: OpenChannel;
  readonly hasEmptyLog?: () => boolean;
  readonly excluded?: (why: Exclusion) => void;
  readonly reportDown?: (peer: MemberId, isDown: boolean) => void;
  /** The server's TLS. */
  readonly tls?: TlsPolicy;
  readonly onRejected?: OnRejected;
  /** Hears who speaks to the server. */
  readonly peerConnected?: (peer: PeerAddress) => void;
  /** The server's implementation. */
  readonly wire?: WireKind;
}

/** The server of a peer port, which can be partitioned. */
export class PeerServer {
  readonly #server: GrpcServer;
  readonly #mux: PortMux;
  readonly #sockets = new Set<Socket>();

  constructor(
    methods: Methods,
    { tls, onRejected, wire }: Pick<GrpcMemberOptions, 'tls' | 'onRejected' | 'wire'> = {},
  ) {
    const Server = wire === 'grpc-js' ? GrpcJsServer : NativeServer;
    this.#server = new Server({
      methods,
      ...GRPC_OPTIONS,
      requestBytesMax: PEER_REQUEST_BYTES_MAX,
    });
    this.#mux = new PortMux({
      grpc: (socket) => {
        this.#sockets.add(socket);
        this.#server.accept(socket);
      },
      http: (socket) => socket.destroy(),
      tls,
      onRejected,
    });
  }

  listen(port: number): Promise<{ readonly port: number }> {
    return this.#mux.listenAt({ host: '127.0.0.1', port });
  }

  /** Breaks every connection. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async close(): Promise<void> {
    await this.#mux.close();
    this.cut();
    await this.#server.close(0);
  }
}

export class GrpcWorld implements PeerWorld {
  readonly clock: Clock = new RealClock();
  readonly #wire: WireKind;
  readonly #closes: (() => Promise<void>)[] = [];
  #seed = 1;
  #ended = false;

  constructor(wire: WireKind = 'native') {
    this.#wire = wire;
  }

  atEnd(close: () => Promise<void>): void {
    this.#closes.push(close);
  }

  /** The port of a member with this id, which must be unique to the world. */
  async serve(id: MemberId, inbox: Inbox, options: GrpcMemberOptions = {}, port = 0): Promise<[PeerServer, number]> {
    const server = new PeerServer(
      peerMethods({
        clusterId: options.clusterId ?? CLUSTER_ID,
        memberId: id,
        receiver: inbox,
        peerConnected: options.peerConnected,
        members: () => [],
        rejoin: () => Promise.resolve({ kind: 'notLeader' }),
        state: () => Promise.resolve(options.state ?? new TestSnapshot(0)),
        clock: options.clock ?? this.clock,
        logger: options.logger ?? SILENT_LOGGER,
        observer: { ...UNOBSERVED, ...options.observer },
      }),
      options,
    );
    const address = await server.listen(port);
    this.atEnd(() => server.close());
    return [server, address.port];
  }

  transport(id: MemberId, options: GrpcMemberOptions = {}): GrpcPeers {
    const transport = new GrpcPeers({
      clusterId: options.clusterId ?? CLUSTER_ID,
      memberId: id,
      clock: options.clock ?? this.clock,
      prng: new SeededPrng(this.#seed++),
      logger: options.logger ?? SILENT_LOGGER,
      observer: { ...UNOBSERVED, ...options.observer },
      openChannel: options.openChannel ?? channelOpener(this.clock),
      hasEmptyLog: options.hasEmptyLog ?? (() => false),
      excluded: options.excluded ?? (() => undefined),
      reportDown: options.reportDown ?? (() => undefined),
    });
    this.atEnd(() => transport.close());
    return transport;
  }

  async start(...ids: MemberId[]): Promise<TestMember[]> {
    const members: TestMember[] = [];
    for (const id of ids) {
      const inbox = new Inbox();
      const [, port] = await this.serve(id, inbox, { wire: this.#wire });
      const address = { id, urls: [`http://127.0.0.1:${port}`] };
      const transport = this.transport(id, {
        hasEmptyLog: () => inbox.hasEmptyLog(),
        excluded: (why) => inbox.excluded(why),
      });
      members.push({ id, inbox, transport, address });
    }
    await publishAttributes(members);
    return members;
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      if (this.#ended) throw new Error('it has not come to this');
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
  }

  async end(): Promise<void> {
    this.#ended = true;
    await Promise.all(this.#closes.splice(0).map((close) => close()));
  }
}

type Ends = Pick<Message, 'from' | 'to' | 'term'>;

/** A message from one to another. */
export function message<Body extends MessageBody>(from: MemberId, to: MemberId, body: Body): Ends & Body {
  return { from, to, term: 3, ...body };
}

export const heartbeat = (from: MemberId, to: MemberId, round: number): Message =>
  message(from, to, { kind: 'heartbeat', commit: 0, round });

/** An append of one entry of so many bytes, known by its index. */
export function append(from: MemberId, to: MemberId, index: number, bytes = 10): Message {
  const entries = [{ kind: 'normal' as const, index: index + 1, term: 3, data: new Uint8Array(bytes) }];
  return message(from, to, { kind: 'appendEntries', prevIndex: index, prevTerm: 3, entries, commit: 0, quiet: false });
}

export function installSnapshot(from: MemberId, to: MemberId): MessageOf<'installSnapshot'> {
  const configuration = { voters: ['1', '2'], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  return message(from, to, { kind: 'installSnapshot', snapshot: { index: 9, term: 2, configuration } });
}

/** A snapshot of so many chunks, chunk i full of i. Counts what is done with it. */
export class TestSnapshot implements OutgoingSnapshot {
  readonly chunks: AsyncIterable<Bytes>;
  readonly chunkBytes: number;
  produced = 0;
  closed = 0;
  /** Throw here to break the source. */
  onChunk: (number: number) => void = () => {};

  constructor(count: number, chunkBytes = 1000) {
    this.chunkBytes = chunkBytes;
    this.chunks = this.#produce(count);
  }

  close(): void {
    this.closed += 1;
  }

  async *#produce(count: number): AsyncGenerator<Bytes> {
    for (let i = 0; i < count; i++) {
      this.onChunk(i);
      this.produced += 1;
      yield new Uint8Array(this.chunkBytes).fill(i);
      await tick();
    }
  }
}
