/**
 * The connections to one endpoint. A server limits the calls on a connection (SETTINGS_MAX_CONCURRENT_STREAMS, often
 * 100), and a replica forwards a keepalive stream for each of its clients. So it opens more connections when needed:
 *
 *     main: 99 of 100 streams | extra: 99 | extra: being checked ... calls wait for it
 *
 * An extra connection closes itself when it has had no call for a while.
 */

import { type Clock, Status, type Timer } from '../../base/index.ts';
import type { EncodedMessage } from '../../codec/index.ts';
import type { Balancer } from '../../failover/index.ts';
import { pause } from '../../scheduler/index.ts';
import { type CallListener, type CallMetadata, REFUSED_STREAM } from '../../wire/index.ts';
import type { UpstreamChannel } from './channel.ts';
import type { ConnectionCall, UpstreamConnection } from './connection.ts';

/** With the usual limit of 100, that is about 100,000 streams. */
const CHANNELS_MAX = 1024;
/** How long a call waits for a free stream. */
const QUEUE_MS_MAX = 3000;
/** The pause before waiting calls try again, if no connection could be added. */
const RETRY_MS = 250;

export class ChannelPool implements UpstreamConnection {
  readonly main: UpstreamChannel;
  readonly #balancer: Balancer<UpstreamChannel>;
  readonly #clock: Clock;
  #channels: UpstreamChannel[];
  readonly #queue = new Set<QueuedCall>();
  #isGrowing = false;

  constructor(main: UpstreamChannel, balancer: Balancer<UpstreamChannel>, clock: Clock) {
    this.main = main;
    this.#channels = [main];
    this.#balancer = balancer;
    this.#clock = clock;
  }

  get isOpen(): boolean {
    return this.main.isOpen;
  }

  call(path: string, listener: CallListener, metadata?: CallMetadata): ConnectionCall {
    const free = this.#free();
    if (free !== undefined) return free.call(path, listener, metadata);
    const queued = new QueuedCall(this.#queue, this.#clock, listener, (channel) =>
      channel.call(path, listener, metadata),
    );
    if (!this.#isGrowing) void this.#grow();
    return queued;
  }

  #free(): UpstreamChannel | undefined {
    return this.#channels.find((channel) => channel.isOpen && channel.hasCapacity);
  }

  /** Adds connections, one at a time, until no call waits. */
  async #grow(): Promise<void> {
    this.#isGrowing = true;
    while (this.#queue.size > 0 && this.isOpen) {
      if (!(await this.#addChannel())) await pause(this.#clock, RETRY_MS);
      for (const queued of this.#queue) {
        const free = this.#free();
        if (free === undefined) break;
        queued.start(free);
      }
    }
    for (const queued of this.#queue) queued.reject('the connection is gone');
    this.#isGrowing = false;
  }

  async #addChannel(): Promise<boolean> {
    this.#channels = this.#channels.filter(({ isOpen }) => isOpen);
    if (this.#channels.length >= CHANNELS_MAX) return false;
    // Behind a load balancer it may reach another member or cluster, so it is checked as the main one was.
    const channel = this.#balancer.addRoute(this.main.route).connection;
    const problem = await channel.admit();
    if (problem === undefined) this.#channels.push(channel);
    else for (const queued of this.#queue) queued.problem = problem.reason;
    return problem === undefined;
  }
}

/** A call that waits for a free stream. It keeps what its caller does meanwhile, and applies backpressure. */
class QueuedCall implements ConnectionCall {
  /** Why it has not started. */
  problem = 'all connections are at their limit of streams';
  readonly #queue: Set<QueuedCall>;
  readonly #listener: CallListener;
  readonly #open: (channel: UpstreamChannel) => ConnectionCall;
  readonly #timer: Timer;
  readonly #messages: EncodedMessage[] = [];
  #isEnded = false;
  #isPaused = false;
  #call: ConnectionCall | undefined;

  constructor(
    queue: Set<QueuedCall>,
    clock: Clock,
    listener: CallListener,
    open: (channel: UpstreamChannel) => ConnectionCall,
  ) {
    this.#queue = queue.add(this);
    this.#listener = listener;
    this.#open = open;
    this.#timer = clock.after(QUEUE_MS_MAX, () => this.reject(this.problem));
  }

  start(channel: UpstreamChannel): void {
    this.#dequeue();
    const call = this.#open(channel);
    this.#call = call;
    if (this.#isPaused) call.pause();
    const written = this.#messages.splice(0).map((message) => call.write(message));
    if (this.#isEnded) call.end();
    else if (written.at(-1) === true) this.#listener.writable?.();
  }

  reject(problem: string): void {
    this.#dequeue();
    this.#listener.ended({ code: Status.unavailable, message: `${REFUSED_STREAM}: ${problem}` });
  }

  write(message: EncodedMessage): boolean {
    if (this.#call !== undefined) return this.#call.write(message);
    if (this.#queue.has(this)) this.#messages.push(message);
    return false;
  }

  end(): void {
    this.#isEnded = true;
    this.#call?.end();
  }

  cancel(): void {
    this.#dequeue();
    this.#call?.cancel();
  }

  pause(): void {
    this.#isPaused = true;
    this.#call?.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#call?.resume();
  }

  #dequeue(): void {
    this.#queue.delete(this);
    this.#timer.cancel();
  }
}
