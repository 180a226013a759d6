/**
 * What one large response holds: its share of the budget, and the revisions that it reads. It releases them when it is
 * closed, when its call is cancelled, and when its client stops reading.
 */

import { type Clock, RequestError, Status, type Timer } from '../../base/index.ts';
import type { ResponseBudget } from '../../node/index.ts';
import { type CallContext, CallError } from '../../wire/index.ts';

/**
 * A client that reads nothing for this long loses its response. The shorter limit applies while others wait for memory.
 */
const STALL_MS_CONTENDED = 10_000;
const STALL_MS_MAX = 60_000;

export class Reservation {
  readonly #budget: ResponseBudget;
  readonly #clock: Clock;
  #bytes = 0;
  #onClose: (() => void)[] = [];
  /** Why it was closed. */
  #error: Error | undefined;
  #stallTimer: Timer | undefined;
  #progressAt = 0;

  constructor(budget: ResponseBudget, clock: Clock, call: CallContext) {
    this.#budget = budget;
    this.#clock = clock;
    call.onCancelled(() => this.close());
  }

  get bytes(): number {
    return this.#bytes;
  }

  onClose(release: () => void): void {
    if (this.#error === undefined) this.#onClose.push(release);
    else release();
  }

  /** Throws if it is closed: what it held may be gone. */
  check(): void {
    if (this.#error !== undefined) throw this.#error;
  }

  /** Holds at least so many bytes, if that takes no wait. */
  tryGrowTo(bytes: number): boolean {
    if (bytes <= this.#bytes) return true;
    if (!this.#budget.tryReserve(bytes - this.#bytes)) return false;
    this.#bytes = bytes;
    return true;
  }

  shrinkTo(bytes: number): void {
    const freed = this.#bytes - Math.max(0, bytes);
    if (freed <= 0) return;
    this.#bytes -= freed;
    this.#budget.release(freed);
  }

  /** Gives up what it holds, and waits for so many bytes. Rejects if it is closed, or after `timeoutMs`. */
  async waitFor(bytes: number, timeoutMs?: number): Promise<void> {
    this.check();
    this.shrinkTo(0);
    const timer = timeoutMs === undefined ? undefined : this.#clock.after(timeoutMs, () => this.#timedOut());
    await new Promise<void>((resolve) => {
      this.onClose(resolve);
      this.onClose(
        this.#budget.reserve(bytes, () => {
          this.#bytes = bytes;
          resolve();
        }),
      );
    });
    timer?.cancel();
    this.check();
  }

  /** The response is being sent, and has just advanced. From the first call on, a stall closes the reservation. */
  progressed(): void {
    this.#progressAt = this.#clock.now();
    if (this.#error === undefined) this.#stallTimer ??= this.#clock.after(STALL_MS_CONTENDED, () => this.#checkStall());
  }

  /** Further calls do nothing. */
  close(error: Error = CLOSED): void {
    if (this.#error !== undefined) return;
    this.#error = error;
    this.#stallTimer?.cancel();
    for (const release of this.#onClose.splice(0)) release();
    this.shrinkTo(0);
  }

  #checkStall(): void {
    const stalledMs = this.#clock.now() - this.#progressAt;
    if (stalledMs < (this.#bytes > 0 && this.#budget.waiting > 0 ? STALL_MS_CONTENDED : STALL_MS_MAX)) {
      this.#stallTimer = this.#clock.after(STALL_MS_CONTENDED, () => this.#checkStall());
      return;
    }
    this.#budget.rejections.stalled++;
    this.close(
      new CallError({ code: Status.resourceExhausted, message: 'etcdserver: the client does not read its response' }),
    );
  }

  #timedOut(): void {
    this.#budget.rejections.timedOut++;
    this.close(new RequestError('tooManyRequests'));
  }
}

/** Only a cancelled call uses a reservation that was closed without a reason, so no client sees this. */
const CLOSED = new CallError({ code: Status.canceled, message: 'context canceled' });
