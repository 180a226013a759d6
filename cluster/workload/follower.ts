/**
 * One watcher of a run. It records what it receives, across lost connections and compactions, in the form that the
 * checkers need.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../src/base/index.ts';
import { CompactedError, type WatchBatch, type WatchEvent, type WatchOptions } from '../../src/client/index.ts';
import {
  type Gap,
  type LoggedEvent,
  markOf,
  type Previous,
  type Progress,
  type RevisionLog,
  type WatcherHistory,
} from '../checker/index.ts';
import { PREFIX } from './slots.ts';
import { nameIn, textOf } from './value.ts';

export interface FollowerPlan {
  readonly name: string;
  readonly prefix: string;
  readonly without: 'put' | 'delete' | undefined;
  readonly prevKv: boolean;
  /** Waits after each batch, so that the server has to hold events back. */
  readonly slow: boolean;
  /** The first revision that it should receive. */
  readonly from: number;
}

/** What a follower needs of a watch stream. */
export interface FollowedStream {
  readonly reconnections: number;
  /**
   * `nextRevision` is where the watch continues after its connection was lost. It may be before the newest progress.
   */
  watch(key: string, options: WatchOptions): { readonly nextRevision: number; batches(): AsyncIterable<WatchBatch> };
  requestProgress(): void;
}

const SLOW_BATCH_MS = 40;
const BUFFER_BYTES_MAX = 256 * 1024;
const SLOW_BUFFER_BYTES_MAX = 8 * 1024;

export class Follower implements WatcherHistory {
  readonly plan: FollowerPlan;
  readonly from: number;
  readonly revisions: number[] = [];
  readonly marks: number[] = [];
  readonly gaps: Gap[] = [];
  readonly progress: Progress[] = [];
  readonly previous: Previous[] = [];
  readonly #stream: FollowedStream;
  readonly #log: RevisionLog;
  #position: number;
  #failure: string | undefined;
  #hurry = false;

  constructor(plan: FollowerPlan, stream: FollowedStream, log: RevisionLog) {
    this.plan = plan;
    this.from = plan.from;
    this.#position = plan.from;
    this.#stream = stream;
    this.#log = log;
  }

  get name(): string {
    return this.plan.name;
  }

  get prefix(): string {
    return this.plan.prefix;
  }

  get without(): WatcherHistory['without'] {
    return this.plan.without;
  }

  get failure(): string | undefined {
    return this.#failure;
  }

  /** The newest revision of which it received an event. */
  get lastRevision(): number {
    return this.revisions.at(-1) ?? 0;
  }

  get reconnections(): number {
    return this.#stream.reconnections;
  }

  /** Ends the pauses of a slow watcher. */
  hurry(): void {
    this.#hurry = true;
  }

  /** Sends a progress request. */
  requestProgress(): void {
    this.#stream.requestProgress();
  }

  /** Resolves when the stream is closed, or when the watch has failed for good. */
  async follow(): Promise<void> {
    for (;;) {
      const watch = this.#watch();
      try {
        await this.#read(watch);
        return;
      } catch (error) {
        if (!(error instanceof CompactedError) || error.compactRevision <= watch.nextRevision) {
          this.#failure = messageOf(error);
          return;
        }
        // Revisions that it has received are no gap.
        if (error.compactRevision <= this.#position) continue;
        this.gaps.push({ from: this.#position, to: error.compactRevision });
        this.#position = error.compactRevision;
      }
    }
  }

  #watch(): ReturnType<FollowedStream['watch']> {
    const { prefix, without, prevKv, slow } = this.plan;
    return this.#stream.watch(prefix, {
      prefix: true,
      startRevision: this.#position,
      prevKv,
      filters: without === undefined ? [] : [without === 'put' ? 'noPut' : 'noDelete'],
      fragment: slow,
      bufferBytesMax: slow ? SLOW_BUFFER_BYTES_MAX : BUFFER_BYTES_MAX,
    });
  }

  async #read(watch: ReturnType<FollowedStream['watch']>): Promise<void> {
    const { slow } = this.plan;
    for await (const batch of watch.batches()) {
      this.#take(batch);
      if (slow && !this.#hurry) await sleep(SLOW_BATCH_MS);
    }
  }

  #take({ revision, events }: WatchBatch): void {
    let at = 0;
    while (at < events.length) {
      const of = events[at]?.kv.modRevision ?? 0;
      const group: LoggedEvent[] = [];
      for (; events[at]?.kv.modRevision === of; at++) {
        const event = events[at];
        if (event !== undefined) group.push(this.#note(event));
      }
      this.revisions.push(of);
      this.marks.push(markOf(group));
      if (this.plan.prefix === PREFIX && this.plan.without === undefined)
        this.#log.add(this.name, of, group, performance.now());
      this.#position = Math.max(this.#position, of + 1);
    }
    if (events.length > 0) return;
    this.progress.push({ after: this.revisions.length, revision });
    this.#position = Math.max(this.#position, revision + 1);
  }

  #note({ type, kv, previous }: WatchEvent): LoggedEvent {
    const key = textOf(kv.key);
    if (this.plan.prevKv) {
      this.previous.push({ revision: kv.modRevision, key, previous: previous?.modRevision ?? 0 });
    }
    return { type, key, value: type === 'put' ? nameIn(kv.value) : '' };
  }
}
