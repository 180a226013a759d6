/**
 * Checks the first messages of each stream from another member, and ends the stream if its sender does not belong here.
 */

import { type Logger, Status } from '../base/index.ts';
import { type PeerHello, ProtocolError, raftId } from '../codec/index.ts';
import type { PeerObserver } from '../ops/index.ts';
import type { MemberId, Message } from '../raft/index.ts';
import type { CallContext, DuplexStream } from '../wire/index.ts';
import { envelopeProblem, exclusionEnd, helloProblem, type MemberIdentity } from './hello.ts';
import type { LogThrottle } from './log-throttle.ts';
import type { PeerAddress, PeerReceiver } from './transport.ts';

export interface StreamGuardOptions {
  readonly identity: MemberIdentity;
  readonly stream: DuplexStream;
  readonly call: CallContext;
  readonly logger: Logger;
  readonly logThrottle: LogThrottle;
  readonly observer: PeerObserver;
  readonly receiver: Pick<PeerReceiver, 'excludes'>;
  readonly met: (peer: PeerAddress) => void;
}

export class StreamGuard {
  readonly #options: StreamGuardOptions;
  #from: MemberId | undefined;

  constructor(options: StreamGuardOptions) {
    this.#options = options;
  }

  /** The peer, once its hello was accepted. */
  get from(): MemberId | undefined {
    return this.#from;
  }

  /** Checks the hello. Returns false if it has ended the stream. */
  greet(hello: PeerHello | undefined): boolean {
    if (hello === undefined) {
      this.#reject('the stream does not begin with a hello', undefined);
      return false;
    }
    const from = raftId(hello.from);
    const { identity } = this.#options;
    // Checked first. An excluded member may also address a member that was replaced, and must get the real reason.
    if (hello.clusterId === identity.clusterId && !this.#isAdmitted(from, hello.emptyLog === true)) return false;
    const problem = helloProblem(hello, identity);
    if (problem !== undefined) {
      this.#reject(problem, from);
      return false;
    }
    this.#from = from;
    this.#options.met({ id: from, urls: hello.urls ?? [] });
    return true;
  }

  /**
   * Checks that the peer was not removed from the cluster. Returns false if it has notified the peer and ended the
   * stream.
   */
  isMember(): boolean {
    return this.#from === undefined || this.#isAdmitted(this.#from, false);
  }

  /** Checks that the message is between the two members of this stream. Returns false if it has ended the stream. */
  admits(message: Message): boolean {
    const problem = envelopeProblem(message, this.#from ?? '', this.#options.identity.memberId);
    if (problem === undefined) return true;
    this.fail(problem);
    return false;
  }

  /** Decodes `bytes`. Returns undefined if it has ended the stream because they were malformed. */
  read<T>(decode: (bytes: Uint8Array) => T, bytes: Uint8Array): T | undefined {
    try {
      return decode(bytes);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.fail(error.message);
      return undefined;
    }
  }

  /** Ends the stream: the peer has broken the protocol. */
  fail(problem: string): void {
    const { observer } = this.#options;
    if (this.#from !== undefined) observer.receiveFailed(this.#from);
    this.#reject(problem, this.#from);
  }

  #isAdmitted(from: MemberId, emptyLog: boolean): boolean {
    const why = this.#options.receiver.excludes?.(from, emptyLog);
    if (why === undefined) return true;
    const { code, message } = exclusionEnd(why, from);
    this.#reject(message, from, code);
    return false;
  }

  #reject(problem: string, peer: MemberId | undefined, code: Status = Status.failedPrecondition): void {
    const { stream, call, logger, logThrottle } = this.#options;
    // Without the port, which changes with each connection.
    const address = call.peer.slice(0, call.peer.lastIndexOf(':'));
    logThrottle.make(`${peer ?? address}: ${problem}`, () =>
      logger.warn('refused the stream of a peer', { peer, address, error: problem }),
    );
    stream.end({ code, message: problem });
  }
}
