/**
 * Finds out whether a member still works. One that hangs keeps its connections open and sends nothing, but so does a
 * healthy one that is slow or idle. So after a silence it gets a health check, which a member handles on its own:
 *
 *     put ---- 2 s without a message: health check ---- any response: the put keeps waiting
 *                                                  ---- "no leader": the member is partitioned
 *                                                  ---- 2 s without a message: the member hangs
 */

import type { Clock, Timer } from '../base/index.ts';
import { type Failure, isUnusable } from './failure.ts';

export type FailoverClock = Pick<Clock, 'now' | 'after'>;

/** Receives the result of a health check: undefined if it succeeded. */
export type ProbeDone = (failure: Failure | undefined) => void;

export interface HealthProbeOptions {
  readonly clock: FailoverClock;
  /** Sends a health check that requires a leader. Returns a function that cancels it. */
  readonly send: (done: ProbeDone) => () => void;
  /** The time for a response while nothing has been received yet. It includes connecting. */
  readonly firstTimeoutMs: number;
  readonly onUnusable: (reason: string) => void;
  readonly onHang: (reason: string) => void;
}

export const HEALTH_METHOD = '/grpc.health.v1.Health/Check';
export const SILENCE_MS = 2000;
export const PROBE_TIMEOUT_MS = 2000;
/** A timer that fires this late shows that this process was paused itself. The response may be waiting. */
const PAUSED_MS = 500;

export class HealthProbe {
  readonly #options: HealthProbeOptions;
  #receivedAt = Number.NEGATIVE_INFINITY;
  #isMonitoring = false;
  #silenceTimer: Timer | undefined;
  /** The health check in flight. */
  #check: Timer | undefined;

  constructor(options: HealthProbeOptions) {
    this.#options = options;
  }

  /** Whether the member has ever sent a message. */
  get hasReceived(): boolean {
    return this.#receivedAt !== Number.NEGATIVE_INFINITY;
  }

  /** Call this for each message from the member. */
  received(): void {
    this.#receivedAt = this.#options.clock.now();
  }

  /** While this is on, each silence leads to a health check. */
  monitor(isOn: boolean): void {
    this.#isMonitoring = isOn;
    if (isOn) return this.#awaitSilence();
    this.#silenceTimer?.cancel();
    this.#silenceTimer = undefined;
    return undefined;
  }

  /** Sends a health check now, unless one is in flight. */
  check(): void {
    if (this.#check !== undefined) return;
    const { clock, send, firstTimeoutMs, onUnusable, onHang } = this.#options;
    const sentAt = clock.now();
    const timeoutMs = this.hasReceived ? PROBE_TIMEOUT_MS : firstTimeoutMs;
    let cancelCall: (() => void) | undefined;
    const timer = clock.after(timeoutMs, () => {
      this.#endCheck();
      const wasPaused = clock.now() > sentAt + timeoutMs + PAUSED_MS;
      // On a slow link the response may wait behind other messages.
      if (!wasPaused && this.#receivedAt < sentAt) onHang(`it has not responded to a health check in ${timeoutMs} ms`);
    });
    const check: Timer = {
      cancel: () => {
        timer.cancel();
        cancelCall?.();
      },
    };
    this.#check = check;
    cancelCall = send((failure) => {
      if (this.#check !== check) return;
      cancelCall = undefined;
      this.#endCheck();
      if (failure !== undefined && isUnusable(failure)) onUnusable(failure.message);
    });
  }

  close(): void {
    this.monitor(false);
    this.#endCheck();
  }

  #endCheck(): void {
    const check = this.#check;
    this.#check = undefined;
    check?.cancel();
    this.#awaitSilence();
  }

  #awaitSilence(): void {
    if (!this.#isMonitoring || this.#check !== undefined) return;
    const { clock } = this.#options;
    this.#silenceTimer ??= clock.after(SILENCE_MS, () => {
      this.#silenceTimer = undefined;
      if (clock.now() - this.#receivedAt < SILENCE_MS) this.#awaitSilence();
      else this.check();
    });
  }
}
