/**
 * Finds out what each caller may read. Only the upstream knows users, roles and tokens, and a replica may not be
 * allowed to see them. So it sends a request with the caller's token, for keys at a revision far in the future:
 *
 *     range /app/x at 2^53    permission denied          the caller may not read it
 *                             that is a future revision  the caller may, and nothing was read to find out
 *
 * One question for each key would be too many. So the replica also asks for the ranges around the key (all keys, /,
 * /app/) and keeps the widest one that is permitted. An answer counts for FRESH_MS and is then renewed. While the
 * upstream cannot be asked, it counts for RELIED_MS.
 */

import { type Clock, ERRORS, type ErrorCode, type KeyRange, prefixEnd, type Timer } from '../../base/index.ts';
import { CallError, type CallMetadata } from '../../wire/index.ts';
import { EVERYTHING, encodeRangeRequest } from '../upstream/messages.ts';
import { endOf, type Known, nameOf, WatchedRanges } from './watched-ranges.ts';

/** How long a permission may be used after it was revoked. */
export const FRESH_MS = 5000;
/** The same while the upstream cannot be asked. */
export const RELIED_MS = 30_000;

/** How many callers are remembered. Beyond that, the one that has not asked for the longest time is forgotten. */
export const CALLERS_MAX = 10_000;
/** A caller moves to the end at most this often. Deleting and adding one key again and again is slow in a large Map. */
const MOVE_MS = 1000;
/** How many answers are remembered for one caller. */
const RANGES_MAX = 1000;
/** How many of a key's parts, up to a '/', are asked about. */
const PARTS_MAX = 6;

/** Rejections that concern the caller. Any other error may pass. */
const REJECTIONS: readonly ErrorCode[] = ['permissionDenied', 'userEmpty', 'invalidAuthToken', 'oldAuthRevision'];

export interface UpstreamPermissionsOptions {
  readonly clock: Clock;
  /** Asks the upstream for a range with a caller's token. Rejects with a CallError. */
  readonly ask: (question: Uint8Array, metadata: CallMetadata) => Promise<unknown>;
  /** Whether auth was on when the upstream was asked last; undefined if it never was. */
  readonly wasOn: boolean | undefined;
  /** Called when it is first known whether auth is on, and when that changes. Resolves when it is saved. */
  readonly turned: (isOn: boolean) => Promise<void>;
}

/** The permissions of one caller, who is known by a token. */
export class CallerPermissions {
  readonly metadata: CallMetadata;
  /** When it was last moved to the end of the callers. */
  movedMs = 0;
  readonly #rights: UpstreamPermissions;
  /** A cache: any answer may leave it. */
  #known: Known[] = [];
  #watched: WatchedRanges | undefined;
  readonly #asking = new Map<string, Promise<void>>();
  /** Functions that end the caller's watch streams. They are called when a permission is lost. */
  readonly #streams = new Set<() => void>();

  constructor(rights: UpstreamPermissions, metadata: CallMetadata) {
    this.#rights = rights;
    this.metadata = metadata;
  }

  /**
   * Finds out what rejection() needs; returns undefined if that is known. Rejects with a CallError if it cannot be
   * asked.
   */
  learn(range: KeyRange): Promise<void> | undefined {
    // A rejection is not kept: the caller may have been given the permission just now.
    const known = this.#find(range, FRESH_MS);
    if (known !== undefined && known.rejection === undefined) return undefined;
    const name = nameOf(range);
    let asking = this.#asking.get(name);
    if (asking === undefined) {
      asking = this.#learn(range).finally(() => this.#asking.delete(name));
      this.#asking.set(name, asking);
    }
    return asking;
  }

  /** The reason why the caller may not read the range; undefined if it is permitted. */
  rejection(range: KeyRange): ErrorCode | undefined {
    const known = this.#find(range, RELIED_MS);
    return known === undefined ? 'permissionDenied' : known.rejection;
  }

  /** The same for a new watcher. Its permission is renewed until the caller's last stream ends. */
  rejectionOfWatch(range: KeyRange): ErrorCode | undefined {
    const known = this.#find(range, RELIED_MS);
    if (known === undefined) return 'permissionDenied';
    if (known.rejection !== undefined || !this.isHeld) return known.rejection;
    return (this.#watched ??= new WatchedRanges()).add(known) ? undefined : 'tooManyRequests';
  }

  /** Calls `end` when the caller loses a permission. Returns a function that undoes this. */
  hold(end: () => void): () => void {
    this.#streams.add(end);
    return () => {
      this.#streams.delete(end);
      if (!this.isHeld) this.#watched = undefined;
    };
  }

  get isHeld(): boolean {
    return this.#streams.size > 0;
  }

  /**
   * Asks again for all watched ranges. If one is gone, or cannot be confirmed for too long, the caller's streams end.
   * Clients then open them anew.
   */
  async renew(): Promise<void> {
    const watched = this.#watched;
    if (watched === undefined) return;
    const answers = await watched.renew((range, before) => this.#rights.answer(range, this.metadata, before));
    this.#known = this.#known.map((known) => {
      const renewed = watched.get(known.range);
      return renewed !== undefined && renewed.asOf > known.asOf ? renewed : known;
    });
    const oldest = this.#rights.now - RELIED_MS;
    if (answers.every(({ rejection, asOf }) => rejection === undefined && asOf > oldest)) return;
    this.#known = [];
    this.#watched = undefined;
    for (const end of this.#streams) end();
  }

  #find(range: KeyRange, ageMax: number): Known | undefined {
    const oldest = this.#rights.now - ageMax;
    return this.#known.find(
      (known) =>
        known.asOf > oldest && (known.rejection === undefined ? holds(known.range, range) : isSame(known.range, range)),
    );
  }

  async #learn(range: KeyRange): Promise<void> {
    const before = this.#find(range, RELIED_MS);
    const answers = await Promise.all(around(range).map((one) => this.#rights.answer(one, this.metadata, before)));
    // The widest range comes first, the requested range last.
    const answer = answers.find(({ rejection }) => rejection === undefined) ?? answers.at(-1);
    if (answer === undefined) return;
    const others = this.#known.filter((known) => !replaces(answer, known));
    this.#known = [answer, ...others.slice(0, RANGES_MAX - 1)];
  }
}

export class UpstreamPermissions {
  readonly #options: UpstreamPermissionsOptions;
  /** All callers by token, sorted by their last request to within MOVE_MS. */
  readonly #callers = new Map<string, CallerPermissions>();
  readonly #nobody: CallMetadata;
  /** Whether auth is on at the upstream; undefined until it is known. */
  #isOn: boolean | undefined;
  #timer: Timer | undefined;
  #isStopped = false;
  #onTurnedOn: () => void = () => undefined;

  /** `nobody` is the metadata that is sent for callers without a token. */
  constructor(options: UpstreamPermissionsOptions, nobody: CallMetadata) {
    this.#options = options;
    this.#nobody = nobody;
    this.#isOn = options.wasOn;
  }

  /** Whether auth is on, so that permissions count. */
  get isOn(): boolean {
    return this.#isOn !== false;
  }

  get now(): number {
    return this.#options.clock.now();
  }

  /** Resolves when auth is turned on upstream. Clients must then connect again. Only one caller waits at a time. */
  untilTurnedOn(): Promise<void> {
    return new Promise((resolve) => {
      this.#onTurnedOn = resolve;
    });
  }

  /** Returns the caller with this token; '' stands for callers without one. */
  caller(token: string, metadata: CallMetadata): CallerPermissions {
    const known = this.#callers.get(token);
    const { now } = this;
    if (known !== undefined && now - known.movedMs < MOVE_MS) return known;
    const caller = known ?? new CallerPermissions(this, token === '' ? this.#nobody : metadata);
    if (known === undefined && this.#callers.size >= CALLERS_MAX) this.#forgetOne();
    caller.movedMs = now;
    this.#callers.delete(token);
    this.#callers.set(token, caller);
    return caller;
  }

  /** Begins to check regularly whether auth is on. Resolves after the first attempt. */
  async start(): Promise<void> {
    await this.#look();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /**
   * Resolves to the upstream's answer for a range. If the upstream cannot be asked, that is `before`. Without `before`
   * it rejects with a CallError.
   */
  async answer(range: KeyRange, metadata: CallMetadata, before?: Known): Promise<Known> {
    const asOf = this.now;
    try {
      const question = { range, revision: Number.MAX_SAFE_INTEGER, limit: 1, countOnly: true, serializable: true };
      await this.#options.ask(encodeRangeRequest(question), metadata);
      return { range, rejection: undefined, asOf };
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      if (error.message === ERRORS.futureRevision.text) return { range, rejection: undefined, asOf };
      const rejection = REJECTIONS.find((code) => ERRORS[code].text === error.message);
      if (rejection !== undefined) return { range, rejection, asOf };
      if (before !== undefined) return before;
      throw error;
    }
  }

  async #look(): Promise<void> {
    try {
      const { rejection } = await this.answer(EVERYTHING, this.#nobody);
      await this.#set(rejection !== undefined);
    } catch {
      // The last known state stays. A lost connection is logged elsewhere.
    }
    if (this.isOn) {
      const held = [...this.#callers.values()].filter(({ isHeld }) => isHeld);
      await Promise.all(held.map((caller) => caller.renew().catch(() => undefined)));
    }
    if (!this.#isStopped) this.#timer = this.#options.clock.after(FRESH_MS, () => void this.#look());
  }

  async #set(isOn: boolean): Promise<void> {
    if (isOn === this.#isOn) return;
    const wasOff = this.#isOn === false;
    this.#isOn = isOn;
    if (wasOff) this.#onTurnedOn();
    await this.#options.turned(isOn);
  }

  #forgetOne(): void {
    for (const [token, caller] of this.#callers) {
      if (caller.isHeld) continue;
      this.#callers.delete(token);
      return;
    }
  }
}

/** A permission replaces the answers within it. A rejection says nothing of those, but ends permissions around it. */
function replaces(answer: Known, known: Known): boolean {
  if (answer.rejection === undefined) return holds(answer.range, known.range);
  return known.rejection === undefined ? holds(known.range, answer.range) : isSame(known.range, answer.range);
}

/** Returns the ranges to ask about: all keys, each prefix of the key that ends with '/', and the range itself. */
function around(range: KeyRange): KeyRange[] {
  const wider = [EVERYTHING];
  let at = range.key.indexOf('/');
  for (let parts = 0; at >= 0 && parts < PARTS_MAX; parts++) {
    const prefix = range.key.slice(0, at + 1);
    wider.push({ key: prefix, end: prefixEnd(prefix) });
    at = range.key.indexOf('/', at + 1);
  }
  return [...wider.filter((one) => holds(one, range) && !isSame(one, range)), range];
}

const holds = (outer: KeyRange, inner: KeyRange): boolean => outer.key <= inner.key && endOf(outer) >= endOf(inner);

const isSame = (a: KeyRange, b: KeyRange): boolean => a.key === b.key && a.end === b.end;
