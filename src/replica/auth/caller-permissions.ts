/**
 * What one caller, known by a token, may read.
 *
 * One probe for each key would be too many. So the ranges around a key are probed too (all keys, /, /app/), and the
 * widest permitted one is kept. A verdict is used for FRESH_MS, or for RELIED_MS while the upstream is unreachable.
 */

import { type Clock, type ErrorCode, exclusiveEnd, type KeyRange, prefixEnd } from '../../base/index.ts';
import { CallError, type CallMetadata } from '../../wire/index.ts';
import { EVERYTHING } from '../upstream/messages.ts';
import { claimsOf, type UserReview } from './user-review.ts';
import { nameOf, type Verdict, WatchedRanges } from './watched-ranges.ts';

/** How long a permission may be used after it was revoked. */
export const FRESH_MS = 5000;
/** The same while the upstream is unreachable. */
export const RELIED_MS = 30_000;

/** Verdicts that are cached for one caller. */
const VERDICTS_MAX = 1000;
/** How many of a key's prefixes, each up to a '/', are probed. */
const PREFIXES_MAX = 6;

/** Why a caller's watch streams end. */
const CHANGED = 'the permissions of this user have changed';
const UNVERIFIABLE = 'users or roles have changed, and this token can no longer be verified; authenticate again';

export interface PermissionSource {
  readonly clock: Clock;
  readonly review: Pick<UserReview, 'readable'>;
  /** If the upstream is unreachable, it resolves to `previous`, or without one rejects with a CallError. */
  probe(range: KeyRange, metadata: CallMetadata, previous?: Verdict): Promise<Verdict>;
}

/** A JWT that the upstream accepted earlier, and no longer does. */
interface StaleToken {
  readonly username: string;
  /** The auth revision at which the watched ranges were last known to be permitted, and when that was. */
  revision: number | undefined;
  asOf: number;
}

export class CallerPermissions {
  /** When it was last moved to the end of the callers. */
  movedMs = 0;
  readonly #source: PermissionSource;
  readonly #token: string;
  readonly #metadata: CallMetadata;
  #cache: Verdict[] = [];
  #watched: WatchedRanges | undefined;
  #stale: StaleToken | undefined;
  readonly #probing = new Map<string, Promise<void>>();
  /** Functions that end the caller's watch streams. */
  readonly #streams = new Set<(reason: string) => void>();

  constructor(source: PermissionSource, token: string, metadata: CallMetadata) {
    this.#source = source;
    this.#token = token;
    this.#metadata = metadata;
  }

  /** Fetches what rejection() needs; undefined if it is cached. Rejects with a CallError if it cannot be fetched. */
  learn(range: KeyRange): Promise<void> | undefined {
    // A rejection is not reused: the permission may have been granted just now.
    const cached = this.#find(range, FRESH_MS);
    if (cached !== undefined && cached.rejection === undefined) return undefined;
    const name = nameOf(range);
    let probing = this.#probing.get(name);
    if (probing === undefined) {
      probing = this.#learn(range).finally(() => this.#probing.delete(name));
      this.#probing.set(name, probing);
    }
    return probing;
  }

  /** Why the caller may not read the range; undefined if it is permitted. */
  rejection(range: KeyRange): ErrorCode | undefined {
    const verdict = this.#find(range, RELIED_MS);
    return verdict === undefined ? 'permissionDenied' : verdict.rejection;
  }

  /** The same for a new watcher. Its permission is renewed until the caller's last stream ends. */
  rejectionOfWatch(range: KeyRange): ErrorCode | undefined {
    const verdict = this.#find(range, RELIED_MS);
    if (verdict === undefined) return 'permissionDenied';
    if (verdict.rejection !== undefined || !this.hasStreams) return verdict.rejection;
    return (this.#watched ??= new WatchedRanges()).add(verdict) ? undefined : 'tooManyRequests';
  }

  /** Calls `end` when the caller loses a permission. Returns a function that removes the stream. */
  addStream(end: (reason: string) => void): () => void {
    this.#streams.add(end);
    return () => {
      this.#streams.delete(end);
      if (!this.hasStreams) this.#forgetWatched();
    };
  }

  get hasStreams(): boolean {
    return this.#streams.size > 0;
  }

  /**
   * Rechecks all watched ranges. If one is denied, or cannot be confirmed for too long, the caller's streams end, and
   * clients reopen them. `authRevision` is shared by all callers that are renewed together.
   */
  async renew(authRevision: () => Promise<number | undefined>): Promise<void> {
    const watched = this.#watched;
    if (watched === undefined) return;
    if (this.#stale === undefined && (await this.#renewByToken(watched))) return;
    const reason = this.#stale === undefined ? CHANGED : await this.#renewByUser(watched, this.#stale, authRevision);
    if (reason === undefined) return;
    this.#cache = [];
    this.#forgetWatched();
    for (const end of this.#streams) end(reason);
  }

  #forgetWatched(): void {
    this.#watched = undefined;
    this.#stale = undefined;
  }

  /** Resolves to whether all ranges are confirmed. Notes a token that has gone stale. */
  async #renewByToken(watched: WatchedRanges): Promise<boolean> {
    const { clock } = this.#source;
    const asOf = watched.all.reduce((oldest, verdict) => Math.min(oldest, verdict.asOf), clock.now());
    const verdicts = await watched.renew((range, previous) => this.#source.probe(range, this.#metadata, previous));
    this.#cache = this.#cache.map((cached) => {
      const renewed = watched.get(cached.range);
      return renewed !== undefined && renewed.asOf > cached.asOf ? renewed : cached;
    });
    if (verdicts.some(({ rejection }) => rejection === 'invalidAuthToken' || rejection === 'oldAuthRevision')) {
      const claims = claimsOf(this.#token);
      this.#cache = [];
      if (claims !== undefined && this.#watched === watched) this.#stale = { ...claims, asOf };
    }
    return verdicts.every((verdict) => verdict.rejection === undefined && verdict.asOf > clock.now() - RELIED_MS);
  }

  /** Resolves to the reason to end the streams, if there is one. */
  async #renewByUser(
    watched: WatchedRanges,
    stale: StaleToken,
    authRevision: () => Promise<number | undefined>,
  ): Promise<string | undefined> {
    const { clock, review } = this.#source;
    const asOf = clock.now();
    try {
      // Read first, so that a change during the review shows at the next one.
      const revision = await authRevision();
      if (revision === undefined || revision !== stale.revision) {
        const readable = await review.readable(stale.username, this.#metadata);
        if (readable === undefined) return UNVERIFIABLE;
        if (!watched.all.every(({ range }) => readable.contains(range))) return CHANGED;
      }
      stale.revision = revision;
      stale.asOf = asOf;
      return undefined;
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      return stale.asOf > clock.now() - RELIED_MS ? undefined : CHANGED;
    }
  }

  #find(range: KeyRange, ageMax: number): Verdict | undefined {
    const oldest = this.#source.clock.now() - ageMax;
    return this.#cache.find(
      (one) => one.asOf > oldest && (one.rejection === undefined ? covers(one.range, range) : isSame(one.range, range)),
    );
  }

  async #learn(range: KeyRange): Promise<void> {
    const previous = this.#find(range, RELIED_MS);
    const verdicts = await Promise.all(around(range).map((one) => this.#source.probe(one, this.#metadata, previous)));
    // The widest range comes first, the requested range last.
    const verdict = verdicts.find(({ rejection }) => rejection === undefined) ?? verdicts.at(-1);
    if (verdict === undefined) return;
    const others = this.#cache.filter((cached) => !replaces(verdict, cached));
    this.#cache = [verdict, ...others.slice(0, VERDICTS_MAX - 1)];
  }
}

/** A permission replaces the verdicts within it. A rejection says nothing of those, but ends permissions around it. */
function replaces(verdict: Verdict, cached: Verdict): boolean {
  if (verdict.rejection === undefined) return covers(verdict.range, cached.range);
  return cached.rejection === undefined ? covers(cached.range, verdict.range) : isSame(cached.range, verdict.range);
}

/** The ranges to probe: all keys, each prefix of the key that ends with '/', and the range itself. */
function around(range: KeyRange): KeyRange[] {
  const wider = [EVERYTHING];
  let at = range.key.indexOf('/');
  for (let prefixes = 0; at >= 0 && prefixes < PREFIXES_MAX; prefixes++) {
    const prefix = range.key.slice(0, at + 1);
    wider.push({ key: prefix, end: prefixEnd(prefix) });
    at = range.key.indexOf('/', at + 1);
  }
  return [...wider.filter((one) => covers(one, range) && !isSame(one, range)), range];
}

const covers = (outer: KeyRange, inner: KeyRange): boolean =>
  outer.key <= inner.key && exclusiveEnd(outer) >= exclusiveEnd(inner);

const isSame = (a: KeyRange, b: KeyRange): boolean => a.key === b.key && a.end === b.end;
