/**
 * A replica's connection to a member, without a network. Calls go to the member's services, and the link delays each
 * message. While the link is cut, messages wait. If that lasts too long, the connection is lost.
 *
 *     replica   write ----- carried ----> onMessage   member
 *               message <-- carried ------ write      at most MESSAGES_MAX in flight, as a window allows
 */

import { assert, type Bytes, below, type Prng, Status } from '../../src/base/index.ts';
import { collected, type EncodedMessage, isStreamed, joined } from '../../src/codec/index.ts';
import type { ConnectionCall, WireConnection } from '../../src/replica/upstream/connection.ts';
import type {
  CallContext,
  CallListener,
  CallMetadata,
  CallStatus,
  DuplexStream,
  Methods,
} from '../../src/wire/index.ts';
import type { SimulatedClock } from '../support/simulated-clock.ts';
import type { ProcessClock } from './clock.ts';

/** How many messages from the member may be unread. */
const MESSAGES_MAX = 8;
/** After this time without traffic a connection is lost. */
const SILENCE_MS_MAX = 3000;
const GONE: CallStatus = { code: Status.unavailable, message: 'the connection is gone' };

/** The link between a replica and a member. It outlives connections. */
export class UpstreamLink {
  readonly #world: SimulatedClock;
  readonly #prng: Prng;
  readonly #delayMsMax: number;
  #isCut = false;
  #held: (() => void)[] = [];
  /** When the last message arrives in each direction. Later ones must not overtake it. */
  readonly #lastAt = new Map<ProcessClock, number>();

  constructor(world: SimulatedClock, prng: Prng, delayMsMax: number) {
    this.#world = world;
    this.#prng = prng;
    this.#delayMsMax = delayMsMax;
  }

  get isCut(): boolean {
    return this.#isCut;
  }

  set isCut(isCut: boolean) {
    this.#isCut = isCut;
    if (!isCut) for (const carry of this.#held.splice(0)) carry();
  }

  /** Calls `deliver` after a random delay, in the process that owns the clock. */
  carry(to: ProcessClock, deliver: () => void): void {
    if (this.#isCut) {
      this.#held.push(() => this.carry(to, deliver));
      return;
    }
    const now = this.#world.now();
    const at = Math.max(this.#lastAt.get(to) ?? 0, now + below(this.#prng, this.#delayMsMax * 10 + 1) / 10);
    this.#lastAt.set(to, at);
    to.after(at - now, deliver);
  }
}

export interface MemoryConnectionOptions {
  readonly link: UpstreamLink;
  /** The clocks of the replica and of the member. */
  readonly here: ProcessClock;
  readonly there: ProcessClock;
  readonly methods: Methods;
  readonly statusOf: (error: unknown) => CallStatus;
  readonly onOpen: () => void;
  readonly onClosed: (problem: string) => void;
}

export class MemoryConnection implements WireConnection {
  readonly options: MemoryConnectionOptions;
  readonly calls = new Set<MemoryCall>();
  #isOpen = true;
  #isOver = false;

  constructor(options: MemoryConnectionOptions) {
    const { link, here, there, onOpen } = options;
    this.options = options;
    link.carry(there, () =>
      link.carry(here, () => {
        if (!this.#isOver) onOpen();
      }),
    );
    this.#listen();
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  call(path: string, listener: CallListener, metadata: CallMetadata = new Map()): ConnectionCall {
    if (!this.#isOpen) throw new Error(GONE.message);
    const call = new MemoryCall(this, path, listener, metadata);
    this.calls.add(call);
    return call;
  }

  close(): void {
    this.#isOpen = false;
    if (this.calls.size === 0) this.#end();
  }

  /** Ends the connection, because a process has ended or the link was cut for too long. */
  lose(): void {
    if (this.#isOver) return;
    this.#isOpen = false;
    for (const call of this.calls) call.lose();
    this.#end();
  }

  left(call: MemoryCall): void {
    this.calls.delete(call);
    if (!this.#isOpen && this.calls.size === 0) this.#end();
  }

  #end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.options.onClosed(GONE.message);
  }

  /** Checks regularly whether the link is cut. */
  #listen(): void {
    const { here, link } = this.options;
    let lastTraffic = here.now();
    const check = (): void => {
      if (this.#isOver) return;
      if (!link.isCut) lastTraffic = here.now();
      if (here.now() - lastTraffic >= SILENCE_MS_MAX) this.lose();
      else here.after(SILENCE_MS_MAX / 4, check);
    };
    check();
  }
}

/** Both ends of a call. */
class MemoryCall implements ConnectionCall {
  readonly #connection: MemoryConnection;
  readonly #listener: CallListener;
  readonly #served: ServedCall;
  #isOver = false;
  #isPaused = false;
  /** How many messages were read since the last report to the member. */
  #unreported = 0;

  constructor(connection: MemoryConnection, path: string, listener: CallListener, metadata: CallMetadata) {
    this.#connection = connection;
    this.#listener = listener;
    this.#served = new ServedCall(path, metadata, {
      message: (bytes) => this.#toReplica(() => this.#take(bytes)),
      ended: (status) => this.#toReplica(() => this.#over(status)),
    });
    this.#toMember(() => this.#served.begin(connection.options));
  }

  write(message: EncodedMessage): boolean {
    const bytes = copyOf(message);
    this.#toMember(() => this.#served.receive(bytes));
    return true;
  }

  end(): void {
    this.#toMember(() => this.#served.halfClose());
  }

  cancel(): void {
    if (this.#isOver) return;
    this.#leave();
    this.#toMember(() => this.#served.cancel());
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#report();
  }

  lose(): void {
    const { there } = this.#connection.options;
    there.after(0, () => this.#served.cancel());
    this.#over(GONE);
  }

  #take(bytes: Bytes): void {
    this.#unreported++;
    this.#listener.message(bytes);
    if (!this.#isPaused) this.#report();
  }

  #report(): void {
    const read = this.#unreported;
    this.#unreported = 0;
    if (read > 0) this.#toMember(() => this.#served.wasRead(read));
  }

  #over(status: CallStatus): void {
    if (this.#isOver) return;
    this.#leave();
    this.#listener.ended(status);
  }

  #leave(): void {
    this.#isOver = true;
    this.#connection.left(this);
  }

  #toMember(what: () => void): void {
    const { link, there } = this.#connection.options;
    link.carry(there, what);
  }

  #toReplica(what: () => void): void {
    const { link, here } = this.#connection.options;
    link.carry(here, () => {
      if (!this.#isOver) what();
    });
  }
}

/** The member's end. */
class ServedCall implements CallContext, DuplexStream {
  readonly method: string;
  readonly metadata: CallMetadata;
  readonly peer = 'replica';
  readonly commonName = undefined;
  cancelled = false;
  readonly #client: CallListener;
  readonly #onCancelled: (() => void)[] = [];
  #failed: (error: unknown) => void = () => undefined;
  #onEnded: () => void = () => undefined;
  #onMessage: (message: Bytes) => void = () => undefined;
  #onHalfClose: () => void = () => undefined;
  #onWritable: () => void = () => undefined;
  #isOver = false;
  #isPaused = false;
  /** Messages from the client that arrived while it was held back. */
  #waiting: (() => void)[] = [];
  #inFlight = 0;
  #isFull = false;
  /** True while the parts of a streamed message are produced. */
  #isCollecting = false;

  constructor(method: string, metadata: CallMetadata, client: CallListener) {
    this.method = method;
    this.metadata = metadata;
    this.#client = client;
  }

  begin({ methods, statusOf }: MemoryConnectionOptions): void {
    const method = methods.get(this.method);
    const failed = (error: unknown): void => this.end(statusOf(error));
    this.#failed = failed;
    if (method === undefined) this.end({ code: Status.unimplemented, message: this.method });
    else if (method.kind === 'duplex') this.#guard(() => method.handler(this, this), failed);
    else if (method.kind === 'unary') {
      this.#onMessage = (request) =>
        this.#guard(async () => {
          this.write(await collected(await method.handler(request, this)));
          this.end();
        }, failed);
    } else this.#onMessage = (request) => this.#guard(() => method.handler(request, this, this), failed);
  }

  // ---- from the client ----

  receive(message: Bytes): void {
    this.#inOrder(() => this.#onMessage(message));
  }

  halfClose(): void {
    this.#inOrder(() => this.#onHalfClose());
  }

  cancel(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.cancelled = true;
    for (const listener of this.#onCancelled) listener();
    this.#onEnded();
  }

  wasRead(messages: number): void {
    this.#inFlight -= messages;
    if (this.#isCollecting || !this.#isFull || this.#inFlight > MESSAGES_MAX / 2) return;
    this.#isFull = false;
    this.#onWritable();
  }

  // ---- for the handler ----

  write(message: EncodedMessage): boolean {
    if (this.#isOver) return false;
    assert(!this.#isCollecting, 'a write while a streamed message is being sent');
    if (isStreamed(message)) {
      this.#isCollecting = true;
      void this.#writeCollected(message);
      return false;
    }
    this.#inFlight++;
    this.#client.message(copyOf(message));
    this.#isFull = this.#inFlight >= MESSAGES_MAX;
    return !this.#isFull;
  }

  end(status: CallStatus = { code: Status.ok, message: '' }): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#client.ended(status);
    this.#onEnded();
  }

  fail(error: unknown): void {
    throw error;
  }

  onCancelled(listener: () => void): void {
    if (this.cancelled) queueMicrotask(listener);
    else this.#onCancelled.push(listener);
  }

  onEnded(listener: () => void): void {
    if (this.#isOver) queueMicrotask(listener);
    else this.#onEnded = listener;
  }

  onMessage(listener: (message: Bytes) => void): void {
    this.#onMessage = listener;
  }

  onHalfClose(listener: () => void): void {
    this.#onHalfClose = listener;
  }

  onWritable(listener: () => void): void {
    this.#onWritable = listener;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    while (!this.#isPaused) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      next();
    }
  }

  async #writeCollected(message: EncodedMessage): Promise<void> {
    let whole: EncodedMessage;
    try {
      whole = await collected(message);
    } catch (error) {
      this.#failed(error);
      return;
    }
    this.#isCollecting = false;
    if (this.write(whole)) this.#onWritable();
  }

  #inOrder(what: () => void): void {
    if (this.#isOver) return;
    if (this.#isPaused) this.#waiting.push(what);
    else what();
  }

  #guard(handle: () => unknown, failed: (error: unknown) => void): void {
    void (async () => handle())().catch(failed);
  }
}

/** Copies a message, because a received one shares no memory with the sent one. */
const copyOf = (message: EncodedMessage): Bytes => Buffer.from(joined(message));
