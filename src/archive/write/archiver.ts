/**
 * `watchraft archive`. Four loops run side by side:
 *
 *     follow       watch -> history writer -> target; starts a new history where the old one cannot be continued
 *     maintain     stores base snapshots, and removes what has expired
 *     probe        reads the cluster's revision, to measure the lag and to know that an idle archive is current
 *     heartbeat    locks out other archivers, and publishes how far the archive reaches
 *
 * Once it has started, no failure of the cluster or the target ends it: it retries, and its lag grows.
 */

import { once } from 'node:events';
import { type Bytes, type Clock, type Logger, Status } from '../../base/index.ts';
import { LogThrottle } from '../../peer/index.ts';
import { isStaleToken, type Upstream, type UpstreamConnection } from '../../replica/index.ts';
import { CallError } from '../../wire/index.ts';
import type { Catalog } from '../catalog.ts';
import { encodeDocument, type HistoryEnd, type HistoryStart } from '../format/documents.ts';
import type { Encrypt } from '../format/encryption.ts';
import { nameOf, type Point } from '../format/file-name.ts';
import { openArchive } from '../read/archive.ts';
import type { Target } from '../target/target.ts';
import { type BaseSnapshot, downloadBase } from './base-snapshot.ts';
import { type Break, follow, type Tip } from './follower.ts';
import { HistoryWriter } from './history-writer.ts';
import { LeaseTtls } from './lease-ttls.ts';
import { NotOwnerError, Ownership } from './ownership.ts';
import { prepareTarget, resumptionOf } from './start.ts';
import { abortable, Condition, sleep } from './waiting.ts';

const RECONNECT_MS = 250;
/** The pause after a failure doubles from the first value to the second. */
const TARGET_RETRY_MS = [100, 5000] as const;
const BASE_RETRY_MS = [1000, 300_000] as const;
const PROBE_MS_MAX = 1000;
/** Probes whose revision is not durable yet. Beyond this number, every second one is dropped. */
const PROBES_MAX = 1024;
const EXPIRY_MS = 3_600_000;
/** How many expired files are removed at a time. */
const REMOVALS_MAX = 16;
/** How long a clean shutdown may take to store what is queued. */
const SHUTDOWN_MS_MAX = 10_000;

export interface ArchiverSettings {
  /** How long a change may wait before its file is written; also the interval of heartbeats. */
  readonly flushIntervalMs: number;
  readonly baseIntervalMs: number;
  readonly retentionMs: number;
  /** Further behind than this many revisions, the archiver takes a new base instead of catching up. */
  readonly catchUpRevisionsMax: number;
}

export interface ArchiverOptions extends ArchiverSettings {
  readonly upstream: Upstream;
  readonly target: Target;
  readonly encrypt: Encrypt | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

type ErrorSource = 'target' | 'upstream' | 'base';

/** The history that is being written. */
interface Current {
  readonly writer: HistoryWriter;
  /** The connection on which the cluster is known to have this history. */
  verified: UpstreamConnection | undefined;
  /** The time of the newest base from which the tip can be restored. */
  baseTime: number | undefined;
  /** The cluster's revision at some recent times, oldest first. */
  probes: Point[];
  /**
   * How many revisions the cluster made while the first base was downloaded; undefined until that is known. They do not
   * count as being behind, because another base would start just as far back.
   */
  headStart: number | undefined;
}

export class Archiver {
  readonly errors: Record<ErrorSource, number> = { target: 0, upstream: 0, base: 0 };
  writtenBytes = 0;
  gaps = 0;
  readonly #options: ArchiverOptions;
  readonly #ownership: Ownership;
  readonly #throttle: LogThrottle;
  readonly #changed = new Condition();
  /** Ends the loops. Its reason is the first fatal error, or STOPPED. */
  readonly #stopping = new AbortController();
  /** Ends the attempts to store what is queued. */
  readonly #abandoning = new AbortController();
  readonly #startedAt: number;
  #history = 0;
  #current: Current | undefined;
  #end: HistoryEnd | undefined;
  /** The first base of a history, on its way from the follow loop to the maintain loop. */
  #firstBase: { readonly base: BaseSnapshot; readonly current: Current } | undefined;

  constructor(options: ArchiverOptions) {
    this.#options = options;
    this.#ownership = new Ownership({ ...options, intervalMs: options.flushIntervalMs });
    this.#throttle = new LogThrottle(options.clock);
    this.#startedAt = options.clock.wall();
  }

  /** The newest restorable revision, and the time up to which every change is in the archive. */
  get end(): HistoryEnd | undefined {
    const current = this.#current;
    if (current?.baseTime === undefined) return this.#end;
    const { history, durable } = current.writer;
    const { probes } = current;
    const reached = probes.splice(0, probes.findLastIndex(({ revision }) => revision <= durable) + 1).at(-1);
    const before = this.#end?.history === history ? this.#end.time : current.baseTime;
    this.#end = { history, revision: durable, time: Math.max(before, reached?.time ?? 0) };
    return this.#end;
  }

  /** The newest revision that has arrived, durable or not; 0 between two histories. */
  get seenRevision(): number {
    return this.#current?.writer.revision ?? 0;
  }

  /** How much a restore would lose now. */
  get lagMs(): number {
    return Math.max(0, this.#options.clock.wall() - (this.end?.time ?? this.#startedAt));
  }

  /** Undefined while the changes that are written have no complete base. */
  get baseTime(): number | undefined {
    return this.#current?.baseTime;
  }

  /** Resolves after stop(). Rejects if the target is not this archiver's, or if it cannot start. */
  async run(): Promise<void> {
    const { upstream, target, encrypt } = this.#options;
    const { signal } = this.#stopping;
    try {
      await abortable(upstream.link.connected(), signal);
      await abortable(prepareTarget(target, upstream.clusterId, encrypt !== undefined), signal);
      this.#end = await abortable(this.#ownership.claim(signal), signal);
    } catch (error) {
      if (error === STOPPED) return;
      throw error;
    }
    const loops = [this.#followLoop(), this.#maintainLoop(), this.#probeLoop(), this.#heartbeatLoop()];
    const finished = Promise.all(loops.map((loop) => loop.catch((error: unknown) => this.fail(error))));
    if (!signal.aborted) await once(signal, 'abort');
    await this.#shutDown(finished);
    if (signal.reason !== STOPPED) throw signal.reason;
  }

  stop(): void {
    this.#stopping.abort(STOPPED);
  }

  /** Makes run() reject, unless it is already stopping. */
  fail(error: unknown): void {
    this.#stopping.abort(error);
  }

  async #shutDown(loops: Promise<unknown>): Promise<void> {
    const { clock, logger } = this.#options;
    const isOwner = !(this.#stopping.signal.reason instanceof NotOwnerError);
    const abandon = (): void => this.#abandoning.abort(new Error('the target did not respond in time'));
    const deadline = clock.after(isOwner ? SHUTDOWN_MS_MAX : 0, abandon);
    try {
      await abortable(loops, this.#abandoning.signal);
      if (!isOwner) return;
      await this.#current?.writer.flush();
      await abortable(this.#ownership.heartbeat(this.end, true), this.#abandoning.signal);
    } catch (error) {
      if (isOwner) logger.warn('the last changes may not be stored; the next start reads them again', { error });
    } finally {
      deadline.cancel();
      abandon();
      await this.#firstBase?.base.file.close();
    }
  }

  async #followLoop(): Promise<never> {
    const { upstream, clock } = this.#options;
    const { signal } = this.#stopping;
    const leases = new LeaseTtls(upstream, clock);
    let next = await this.#resume();
    for (;;) {
      const connection = await abortable(upstream.link.connected(), signal);
      try {
        if (typeof next === 'string') next = await this.#startHistory(connection, next);
        const reason = await this.#follow(connection, next, leases);
        await this.#endHistory(next, reason);
        next = reason;
      } catch (error) {
        if (!(error instanceof CallError)) throw error;
        if (isStaleToken(error)) upstream.invalidateToken();
        else if (this.#history === 0 && error.status.code === Status.permissionDenied) {
          throw new Error('--upstream-user needs the role root, because only root may take snapshots', {
            cause: error,
          });
        } else upstream.link.leave(connection);
        this.#report('upstream', error);
        await sleep(clock, RECONNECT_MS, signal);
      }
    }
  }

  /** Resolves to the history to continue, or to the reason for a new one. */
  async #resume(): Promise<Current | HistoryStart['reason']> {
    const { target, logger } = this.#options;
    const { catalog, unfinished } = await openArchive(target);
    for (const name of unfinished) await target.remove(name);
    const resumption = await resumptionOf(target, catalog, logger);
    this.#history = resumption.history;
    if ('reason' in resumption) return resumption.reason;
    const { history, tip } = resumption;
    // If the newest files were lost, the archive is not as current as the heartbeat says. The watch fetches them again.
    if (this.#end?.history === history && this.#end.revision > tip.revision) {
      this.#end = { history, revision: tip.revision, time: tip.time };
    }
    logger.info('resuming the archive', { history, revision: tip.revision });
    return this.#continueFrom(tip, baseTimeFor(catalog, history, tip.revision));
  }

  async #startHistory(connection: UpstreamConnection, reason: HistoryStart['reason']): Promise<Current> {
    const { signal } = this.#stopping;
    await this.#changed.until(() => this.#firstBase === undefined, signal);
    const base = await downloadBase({ ...this.#options, connection, signal });
    try {
      await this.#retrying(() => this.#ownership.verify(), signal);
      const name = nameOf({ kind: 'history', history: ++this.#history });
      await this.#put(name, encodeDocument({ reason, previous: this.#end }));
    } catch (error) {
      await base.file.close();
      throw error;
    }
    // The watch begins while the base is being stored, before a compaction can overtake it.
    const current = this.#continueFrom(base, undefined);
    current.headStart = undefined;
    this.#firstBase = { base, current };
    this.#changed.notify();
    return current;
  }

  #continueFrom(tip: Tip, baseTime: number | undefined): Current {
    const { clock, encrypt, flushIntervalMs } = this.#options;
    const writer = new HistoryWriter(this.#history, tip, {
      clock,
      encrypt,
      intervalMs: flushIntervalMs,
      put: (name, content) => this.#put(name, content),
      changed: this.#changed,
      onFailure: (error) => this.fail(error),
    });
    this.#current = { writer, baseTime, verified: undefined, probes: [], headStart: 0 };
    return this.#current;
  }

  async #follow(connection: UpstreamConnection, current: Current, leases: LeaseTtls): Promise<Break> {
    const { upstream, clock, logger, catchUpRevisionsMax } = this.#options;
    const { signal } = this.#stopping;
    const { writer } = current;
    try {
      return await follow({
        upstream,
        connection,
        leases,
        clock,
        signal,
        tip: writer.tip(),
        isTooFarBehind: (head = current.probes.at(-1)?.revision ?? 0) => {
          current.headStart ??= head - writer.revision;
          return head - writer.revision > current.headStart + catchUpRevisionsMax;
        },
        append: (revision) => writer.append(revision, signal),
        onVerified: () => {
          if (current.verified === connection) return;
          current.verified = connection;
          logger.info('following the upstream', { endpoint: upstream.link.endpoint, revision: writer.revision });
        },
      });
    } finally {
      current.verified = undefined;
    }
  }

  async #endHistory({ writer }: Current, reason: Break): Promise<void> {
    this.gaps++;
    this.#options.logger.warn('the archive has a gap; taking a new base', {
      reason,
      'after-revision': writer.revision,
    });
    await abortable(writer.flush(), this.#stopping.signal);
    this.#end = this.end;
    this.#current = undefined;
    this.#changed.notify();
  }

  async #maintainLoop(): Promise<never> {
    const { clock, baseIntervalMs } = this.#options;
    const { signal } = this.#stopping;
    let expiryAt = 0;
    let retryMs: number = BASE_RETRY_MS[0];
    const isBaseDue = (): boolean =>
      this.#current?.verified !== undefined && clock.wall() - (this.#current.baseTime ?? -Infinity) >= baseIntervalMs;
    const isExpiryDue = (): boolean => this.#current?.verified !== undefined && clock.now() >= expiryAt;
    for (;;) {
      // The probe loop's notifications drive the two timed conditions.
      await this.#changed.until(() => this.#firstBase !== undefined || isBaseDue() || isExpiryDue(), signal);
      try {
        if (this.#firstBase !== undefined) await this.#storeFirstBase(this.#firstBase.base, this.#firstBase.current);
        else if (isBaseDue()) await this.#takeBase();
        retryMs = BASE_RETRY_MS[0];
      } catch (error) {
        signal.throwIfAborted();
        this.#report('base', error);
        await sleep(clock, retryMs, signal);
        retryMs = Math.min(2 * retryMs, BASE_RETRY_MS[1]);
      }
      await this.#retrying(() => this.#expire(), signal);
      expiryAt = clock.now() + EXPIRY_MS;
    }
  }

  async #storeFirstBase(base: BaseSnapshot, current: Current): Promise<void> {
    try {
      await this.#storeBase(base, current);
    } finally {
      this.#firstBase = undefined;
      await base.file.close();
      this.#changed.notify();
    }
  }

  async #takeBase(): Promise<void> {
    const { signal } = this.#stopping;
    const current = this.#current;
    if (current?.verified === undefined) return;
    const base = await downloadBase({ ...this.#options, connection: current.verified, signal });
    try {
      // A base that is ahead of the changes would look like a gap.
      await this.#changed.until(() => current.writer.durable >= base.revision || this.#current !== current, signal);
      if (this.#current === current) await this.#storeBase(base, current);
    } finally {
      await base.file.close();
    }
  }

  async #storeBase(base: BaseSnapshot, current: Current): Promise<void> {
    await current.writer.storeBase(base, this.#stopping.signal);
    current.baseTime = base.time;
    const { history } = current.writer;
    this.#options.logger.info('stored a base snapshot', { history, revision: base.revision, bytes: base.file.bytes });
  }

  async #expire(): Promise<void> {
    const { target, clock, logger, retentionMs } = this.#options;
    const current = this.#current;
    const durable = current?.writer.durable ?? 0;
    const { catalog } = await openArchive(target);
    if (current?.baseTime !== undefined && baseTimeFor(catalog, current.writer.history, durable) === undefined) {
      logger.error('files of the archive are missing; taking a new base');
      this.#end = this.end;
      current.baseTime = undefined;
    }
    const names = catalog.expired(clock.wall() - retentionMs).map(nameOf);
    for (let from = 0; from < names.length; from += REMOVALS_MAX) {
      this.#stopping.signal.throwIfAborted();
      await Promise.all(names.slice(from, from + REMOVALS_MAX).map((name) => target.remove(name)));
    }
    if (names.length > 0) logger.info('removed expired files', { files: names.length });
  }

  async #probeLoop(): Promise<never> {
    const { upstream, clock, flushIntervalMs } = this.#options;
    const { signal } = this.#stopping;
    for (;;) {
      await sleep(clock, Math.min(flushIntervalMs, PROBE_MS_MAX), signal);
      const current = this.#current;
      const connection = current?.verified;
      if (current === undefined || connection === undefined) continue;
      const time = Math.floor(clock.wall());
      try {
        const { revision } = await abortable(upstream.now(), signal);
        if (current.verified === connection) current.probes.push({ revision, time });
        if (current.probes.length > PROBES_MAX) current.probes = current.probes.filter((_, index) => index % 2 === 0);
      } catch (error) {
        if (!(error instanceof CallError)) throw error;
        this.#report('upstream', error);
      }
      this.#changed.notify();
    }
  }

  async #heartbeatLoop(): Promise<never> {
    const { clock, flushIntervalMs } = this.#options;
    for (;;) {
      await sleep(clock, flushIntervalMs, this.#stopping.signal);
      try {
        await this.#ownership.heartbeat(this.end, false);
      } catch (error) {
        if (error instanceof NotOwnerError) throw error;
        this.#report('target', error);
      }
    }
  }

  async #put(name: string, content: Bytes): Promise<void> {
    await this.#retrying(() => this.#options.target.put(name, content), this.#abandoning.signal);
    this.writtenBytes += content.length;
  }

  /** Repeats an operation on the target until it succeeds. */
  async #retrying(operation: () => Promise<void>, signal: AbortSignal): Promise<void> {
    for (let retryMs: number = TARGET_RETRY_MS[0]; ; retryMs = Math.min(2 * retryMs, TARGET_RETRY_MS[1])) {
      try {
        signal.throwIfAborted();
        return await abortable(operation(), signal);
      } catch (error) {
        if (signal.aborted || error instanceof NotOwnerError) throw error;
        this.#report('target', error);
      }
      await sleep(this.#options.clock, retryMs, signal);
    }
  }

  #report(source: ErrorSource, error: unknown): void {
    this.errors[source]++;
    this.#throttle.make(source, () => this.#options.logger.warn(ERROR_MESSAGES[source], { error }));
  }
}

const STOPPED = new Error('the archiver is stopping');

const ERROR_MESSAGES: Readonly<Record<ErrorSource, string>> = {
  target: 'an operation on the target failed; retrying',
  upstream: 'a call to the upstream failed; retrying',
  base: 'taking a base snapshot failed; retrying',
};

/** The time of the newest base from which this revision can be restored. */
function baseTimeFor({ ranges, bases }: Catalog, history: number, revision: number): number | undefined {
  const isRestorable = ranges.some((range) => range.history === history && range.to.revision >= revision);
  return isRestorable ? bases.findLast((base) => base.history === history)?.time : undefined;
}
