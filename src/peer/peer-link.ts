/**
 * The link to one peer: its queues, its stream, and the next attempt when the stream breaks.
 *
 *     resting --(backoff)--> opening --first ack--> open
 *        ^                      |                     |
 *        `----- rejected, unreachable, silent, broken -'
 *
 * The first frame is the hello. Nothing else is sent until it is acknowledged. When a stream ends, the waiting messages
 * are dropped with it. So nothing is sent twice (a `propose` must not be), and nothing is older than one attempt.
 */

import { type Bytes, type Clock, fraction, type Logger, type Prng, type Timer } from '../base/index.ts';
import { encodePeerFrame } from '../codec/index.ts';
import type { PeerObserver } from '../ops/index.ts';
import type { MemberId } from '../raft/index.ts';
import type { OpenChannel } from './channel.ts';
import { helloTo, type MemberIdentity } from './hello.ts';
import { Lane, type Load, NO_LOAD } from './lane.ts';
import {
  BULK_QUEUE_BYTES_MAX,
  BULK_UNACKED_BYTES_MAX,
  CHECK_MS,
  CLOSE_MS_MAX,
  FRAME_BYTES_MAX,
  PROBE_MS,
  RECONNECT_MS_MAX,
  RECONNECT_MS_MIN,
  SILENCE_MS_MAX,
  URGENT_QUEUE_BYTES_MAX,
  URGENT_UNACKED_BYTES_MAX,
} from './limits.ts';
import { LogThrottle } from './log-throttle.ts';
import { MessageStream, type StreamProblem } from './message-stream.ts';
import type { Exclusion } from './transport.ts';
import { UnackedFrames } from './unacked-frames.ts';

export interface PeerLinkOptions {
  readonly identity: MemberIdentity;
  readonly peer: MemberId;
  readonly urls: readonly string[];
  readonly openChannel: OpenChannel;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly logger: Logger;
  readonly observer: PeerObserver;
  readonly excluded: (why: Exclusion) => void;
  /** Called at each change. */
  readonly reportDown: (isDown: boolean) => void;
}

const NO_COST = { urgent: 0, bulk: 0 };

export class PeerLink {
  readonly #options: PeerLinkOptions;
  readonly #logThrottle: LogThrottle;
  readonly #urgent = new Lane({
    queueBytesMax: URGENT_QUEUE_BYTES_MAX,
    unackedBytesMax: URGENT_UNACKED_BYTES_MAX,
  });
  readonly #bulk = new Lane({ queueBytesMax: BULK_QUEUE_BYTES_MAX, unackedBytesMax: BULK_UNACKED_BYTES_MAX });
  #urls: readonly string[];
  /** Attempts so far. They use the URLs in turn. */
  #attempts = 0;
  /** Consecutive streams that broke early. Each doubles the wait. */
  #failuresInARow = 0;
  #openedAt = 0;
  #stream: MessageStream | undefined;
  #isOpen = false;
  /** A connection was closed or rejected, and none has opened since. */
  #isDown = false;
  #frameNumber = 0;
  readonly #unacked = new UnackedFrames();
  #lastHeardAt = 0;
  #reconnect: Timer | undefined;
  #check: Timer | undefined;
  #closing: (() => void) | undefined;
  #closed = false;

  constructor(options: PeerLinkOptions) {
    this.#options = options;
    this.#logThrottle = new LogThrottle(options.clock);
    this.#urls = options.urls;
    options.observer.known(options.peer);
    this.#open();
    this.#checkLater();
  }

  /** The URL in use, or the next one to try. */
  get url(): string | undefined {
    return this.#stream?.url ?? this.#urls[this.#attempts % Math.max(1, this.#urls.length)];
  }

  /** Whether the peer has acknowledged the hello on the current stream. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Sets the URLs for the next attempt. An open stream stays. */
  setUrls(urls: readonly string[]): void {
    const changed = urls.length !== this.#urls.length || urls.some((url, i) => url !== this.#urls[i]);
    if (!changed) return;
    this.#urls = urls;
    this.#attempts = 0;
    this.reconnectNow();
  }

  /** If there is no stream, tries again at once. */
  reconnectNow(): void {
    if (this.#stream === undefined && !this.#closed) this.#openAfter(0);
  }

  /** Puts a message into its lane. The next flush sends it. */
  push(message: Bytes, isUrgent: boolean): void {
    const { observer, peer } = this.#options;
    if (this.#closed || this.#urls.length === 0 || !(isUrgent ? this.#urgent : this.#bulk).push(message)) {
      observer.sendFailed(peer, 1);
    }
  }

  /** Sends as much as the credit allows, urgent messages first. */
  flush(): void {
    while (this.#isOpen && this.#urgent.waitingBytes + this.#bulk.waitingBytes > 0) {
      const urgent = this.#urgent.take(FRAME_BYTES_MAX);
      const bulk = urgent.cost < FRAME_BYTES_MAX ? this.#bulk.take(FRAME_BYTES_MAX - urgent.cost) : NO_LOAD;
      if (urgent.cost + bulk.cost === 0) {
        // Messages wait for credit. Requests it, unless a frame has done so.
        if (this.#unacked.owedSince === undefined) this.#writeFrame(NO_LOAD, NO_LOAD);
        return;
      }
      this.#writeFrame(urgent, bulk);
    }
  }

  /** Sends what it can, waits a moment until it has arrived, and closes. */
  close(): Promise<void> {
    if (this.#closed) return Promise.resolve();
    this.flush();
    this.#closed = true;
    this.#reconnect?.cancel();
    this.#check?.cancel();
    const { clock, observer, peer } = this.#options;
    observer.forgotten(peer);
    this.#setDown(false);
    const stream = this.#stream;
    if (stream === undefined || !this.#isOpen) {
      stream?.cut();
      this.#drop();
      return Promise.resolve();
    }
    return new Promise((resolve) => {
      const timer = clock.after(CLOSE_MS_MAX, () => {
        stream.cut();
        this.#closing?.();
      });
      this.#closing = () => {
        timer.cancel();
        this.#drop();
        resolve();
      };
      stream.finish();
    });
  }

  // ---- Private ----

  #open(): void {
    const { identity, peer } = this.#options;
    const { url } = this;
    if (url === undefined) return;
    try {
      const stream: MessageStream = new MessageStream(url, this.#options.openChannel, {
        acknowledged: (number) => this.#acknowledged(number),
        ended: (problem) => this.#ended(problem),
      });
      this.#stream = stream;
      this.#lastHeardAt = this.#options.clock.now();
      this.#frameNumber += 1;
      this.#unacked.add(this.#frameNumber, NO_COST, this.#lastHeardAt);
      stream.write(encodePeerFrame({ hello: helloTo(peer, identity), number: this.#frameNumber, messages: [] }));
    } catch (error) {
      this.#ended({ text: String(error), rejected: false });
    }
  }

  #openAfter(delayMs: number): void {
    this.#reconnect?.cancel();
    this.#reconnect = this.#options.clock.after(delayMs, () => this.#open());
  }

  #writeFrame(urgent: Load, bulk: Load): void {
    this.#frameNumber += 1;
    const number = this.#frameNumber;
    const cost = { urgent: urgent.cost, bulk: bulk.cost };
    const quiet = !this.#unacked.add(number, cost, this.#options.clock.now());
    const frame = encodePeerFrame({ number, messages: [...urgent.messages, ...bulk.messages], quiet });
    this.#stream?.write(frame);
    this.#options.observer.sent(this.#options.peer, frame.length);
  }

  #acknowledged(number: number): void {
    const { clock, observer, peer } = this.#options;
    const now = clock.now();
    this.#lastHeardAt = now;
    const arrived = this.#unacked.acknowledged(number);
    if (arrived !== undefined) {
      this.#urgent.acknowledge(arrived.cost.urgent);
      this.#bulk.acknowledge(arrived.cost.bulk);
      observer.roundTrip(peer, (now - arrived.sentAt) / 1000);
    }
    if (!this.#isOpen) this.#opened();
    if (!this.#closed) this.flush();
  }

  #opened(): void {
    const { logger, observer, peer } = this.#options;
    this.#isOpen = true;
    this.#openedAt = this.#options.clock.now();
    observer.active(peer);
    logger.info('connected to a peer', { peer, url: this.url });
    this.#setDown(false);
  }

  #setDown(isDown: boolean): void {
    if (isDown === this.#isDown) return;
    this.#isDown = isDown;
    this.#options.reportDown(isDown);
  }

  #ended(problem: StreamProblem): void {
    const { url } = this;
    this.#stream = undefined;
    if (this.#closed) {
      this.#closing?.();
      return;
    }
    this.#logProblem(problem, url);
    if (problem.exclusion !== undefined) this.#options.excluded(problem.exclusion);
    if (this.#isOpen && this.#options.clock.now() - this.#openedAt >= RECONNECT_MS_MAX) this.#failuresInARow = 0;
    this.#isOpen = false;
    this.#drop();
    if (problem.isDown === true) this.#setDown(true);
    const delayMs = Math.min(RECONNECT_MS_MIN * 2 ** this.#failuresInARow, RECONNECT_MS_MAX);
    this.#failuresInARow = Math.min(this.#failuresInARow + 1, 30);
    this.#attempts += 1;
    this.#openAfter(delayMs * (0.5 + fraction(this.#options.prng) / 2));
  }

  #logProblem({ text, rejected }: StreamProblem, url: string | undefined): void {
    const { logger, observer, peer } = this.#options;
    const fields = { peer, url, error: text };
    if (this.#isOpen) {
      observer.disconnected(peer);
      logger.warn('lost the connection to a peer', fields);
    } else if (rejected) {
      this.#logThrottle.make(`rejected: ${text}`, () => logger.warn('a peer refuses to talk to this member', fields));
    } else {
      this.#logThrottle.make(`unreachable: ${text}`, () => logger.warn('a peer cannot be reached', fields));
    }
  }

  #drop(): void {
    const dropped = this.#urgent.clear() + this.#bulk.clear();
    this.#unacked.clear();
    if (dropped > 0) this.#options.observer.sendFailed(this.#options.peer, dropped);
  }

  #checkLater(): void {
    this.#check = this.#options.clock.after(CHECK_MS, () => {
      this.#checkLater();
      if (this.#stream === undefined) return;
      const now = this.#options.clock.now();
      const { owedSince, ackRequestedAt } = this.#unacked;
      if (owedSince !== undefined && now - Math.max(owedSince, this.#lastHeardAt) > SILENCE_MS_MAX) {
        this.#stream.cut();
        this.#ended({ text: `no answer for ${SILENCE_MS_MAX} ms`, rejected: false });
      } else if (this.#isOpen && now - ackRequestedAt >= PROBE_MS) {
        this.#writeFrame(NO_LOAD, NO_LOAD);
      }
    });
  }
}
