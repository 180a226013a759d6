/**
 * Builds responses whose size grows with the store, outside of V8's heap and within the budget
 * (node/read/response-budget.ts). The size is known only after reading, so a response is kept while the budget grants
 * more, and only measured from then on:
 *
 *     small                      sent at once, without the budget
 *     the budget had enough      sent from memory, which is released as the client takes it
 *     it had not: a read         waits until its size is free, and is read again; rejected if it can never fit
 *                 a write        is read again while it is sent, a part at a time: it is applied, and must not fail
 */

import { type Bytes, type Clock, Status, type Steps } from '../../base/index.ts';
import {
  type EncodedMessage,
  type KeyValueList,
  ListWriter,
  lengthOf,
  streamedMessage,
  type WrittenList,
  writeLists,
} from '../../codec/index.ts';
import type { Reads, ResponseBudget } from '../../node/index.ts';
import { Slices } from '../../scheduler/index.ts';
import { type CallContext, CallError } from '../../wire/index.ts';
import { Reservation } from './reservation.ts';

/** Up to this size a response does not draw on the budget. The limit of the port bounds those (wire/held-bytes.ts). */
export const SMALL_BYTES_MAX: number = 128 * 1024;
/** A large response is handed to the wire in parts of this size. */
const PART_BYTES = 256 * 1024;
/** A sort may take this part of the budget. With more rows than that holds, it makes several passes. */
const SORT_FRACTION = 1 / 4;
/** How long a read waits for memory. */
const WAIT_MS_MAX = 60_000;
/** gRPC has four bytes for the length of a message. */
const MESSAGE_BYTES_MAX = 2 ** 32 - 1;

export interface ResponsePlan {
  /**
   * Writes the lists and their gaps, and returns the frames for the gaps. It may be called again. Without a remedy it
   * must write the same every time.
   */
  write(out: ListWriter): Steps<readonly Bytes[]>;
  /** Keeps what `write` reads until the returned function is called. Called before anything else can run. */
  retain?(): () => void;
  /** The memory that `write` needs for itself. */
  readonly scratchBytes?: number;
  /** What a client can do instead if the response is too large. Undefined for a response that must be sent. */
  readonly remedy: string | undefined;
}

export type ResponseResources = Pick<Reads, 'budget' | 'clock'>;

/** The memory that one sort may take. */
export function sortBytesMaxOf(budget: ResponseBudget): number {
  return Math.floor(budget.bytesMax * SORT_FRACTION);
}

/** Synchronous if the response is small and takes one step. Throws or rejects as `write` does, or with a CallError. */
export function respond(
  resources: ResponseResources,
  call: CallContext,
  plan: ResponsePlan,
): EncodedMessage | Promise<EncodedMessage> {
  const out = new ListWriter();
  const steps = plan.write(out);
  const first = (plan.scratchBytes ?? 0) > SMALL_BYTES_MAX ? undefined : steps.next();
  if (first?.done === true && out.bytes <= SMALL_BYTES_MAX) {
    out.end();
    return out.take(first.value);
  }
  return new LargeResponse(resources, call, plan).build({ out, steps, first });
}

/** One run of a plan's `write`. */
interface Pass {
  readonly out: ListWriter;
  readonly steps: Steps<readonly Bytes[]>;
  /** Undefined if it has not begun. */
  readonly first?: IteratorResult<undefined, readonly Bytes[]> | undefined;
}

class LargeResponse {
  readonly #budget: ResponseBudget;
  readonly #clock: Clock;
  readonly #plan: ResponsePlan;
  readonly #scratchBytes: number;
  readonly #reservation: Reservation;
  readonly #release: () => void;

  constructor({ budget, clock }: ResponseResources, call: CallContext, plan: ResponsePlan) {
    this.#budget = budget;
    this.#clock = clock;
    this.#plan = plan;
    this.#scratchBytes = plan.scratchBytes ?? 0;
    this.#reservation = new Reservation(budget, clock, call);
    this.#release = plan.retain?.() ?? (() => undefined);
    this.#reservation.onClose(this.#release);
  }

  async build(first: Pass): Promise<EncodedMessage> {
    try {
      if (first.first === undefined) await this.#waitFor(this.#scratchBytes);
      for (let pass = first; ; pass = this.#newPass()) {
        const { frames, isKept } = await this.#run(pass);
        const bytes = pass.out.bytes + lengthOf(frames);
        if (isKept) return this.#fromMemory(pass.out, frames, bytes);
        if (this.#plan.remedy === undefined) return streamedMessage(bytes, this.#readAgain(frames));
        await this.#waitFor(this.#scratchBytes + pass.out.bytes);
      }
    } catch (error) {
      this.#reservation.close();
      throw error;
    }
  }

  #newPass(): Pass {
    const out = new ListWriter();
    return { out, steps: this.#plan.write(out) };
  }

  #waitFor(bytes: number): Promise<void> {
    return this.#reservation.waitFor(bytes, this.#plan.remedy === undefined ? undefined : WAIT_MS_MAX);
  }

  /** Runs a pass to its end. It keeps the bytes as long as the budget grants them. */
  async #run({ out, steps, first }: Pass): Promise<{ frames: readonly Bytes[]; isKept: boolean }> {
    const reservation = this.#reservation;
    const slices = new Slices(this.#clock);
    let isKept = true;
    reservation.onClose(() => out.discard());
    try {
      for (let step = first ?? steps.next(); ; step = steps.next()) {
        this.#checkSize(out.bytes);
        if (isKept && out.bytes > SMALL_BYTES_MAX && !reservation.tryGrowTo(this.#scratchBytes + out.bytes)) {
          isKept = false;
          out.discard();
          reservation.shrinkTo(this.#scratchBytes);
        }
        if (step.done === true) return { frames: step.value, isKept };
        if (slices.isOver) await slices.next();
        reservation.check();
      }
    } finally {
      steps.return([]);
    }
  }

  #checkSize(bytes: number): void {
    const { remedy } = this.#plan;
    const bytesMax = remedy === undefined ? MESSAGE_BYTES_MAX : this.#budget.bytesMax;
    if (bytes <= SMALL_BYTES_MAX || this.#scratchBytes + bytes <= bytesMax) return;
    this.#budget.rejections.tooLarge++;
    const message =
      remedy === undefined
        ? 'etcdserver: the request was applied, but its response exceeds the 4 GiB that gRPC can carry'
        : `etcdserver: response is too large: it needs more than the ${bytesMax} bytes of --quota-response-bytes; ${remedy}`;
    throw new CallError({ code: Status.resourceExhausted, message });
  }

  #fromMemory(out: ListWriter, frames: readonly Bytes[], bytes: number): EncodedMessage {
    out.end();
    this.#release();
    if (out.bytes <= SMALL_BYTES_MAX) {
      const message = out.take(frames);
      this.#reservation.close();
      return message;
    }
    this.#reservation.shrinkTo(out.bytes);
    this.#reservation.progressed();
    return streamedMessage(bytes, this.#keptParts(out, frames));
  }

  async *#keptParts(out: ListWriter, frames: readonly Bytes[]): AsyncGenerator<EncodedMessage> {
    const reservation = this.#reservation;
    try {
      for (let isLast = false; !isLast; ) {
        reservation.check();
        reservation.progressed();
        const part = out.take(frames, PART_BYTES);
        isLast = !out.hasParts;
        // From here on the part counts against the limit of the port instead.
        reservation.shrinkTo(reservation.bytes - lengthOf(part));
        if (isLast) reservation.close();
        yield part;
      }
    } finally {
      reservation.close();
    }
  }

  #readAgain(frames: readonly Bytes[]): AsyncGenerator<EncodedMessage> {
    this.#reservation.progressed();
    return this.#readParts(this.#newPass(), frames);
  }

  async *#readParts({ out, steps }: Pass, frames: readonly Bytes[]): AsyncGenerator<EncodedMessage> {
    const reservation = this.#reservation;
    const slices = new Slices(this.#clock);
    try {
      for (let isLast = false; !isLast; await slices.next()) {
        reservation.check();
        reservation.progressed();
        isLast = steps.next().done === true;
        if (isLast) out.end();
        const part = out.take(frames);
        if (isLast) reservation.close();
        if (part.length > 0) yield part;
      }
    } finally {
      reservation.close();
    }
  }
}

/** The response to a KV request, whose lists of KeyValues are read from the store while it is built. */
export class KvPlan implements ResponsePlan {
  readonly remedy: string | undefined;
  readonly scratchBytes: number = 0;
  readonly #reads: Reads;
  readonly #lists: readonly KeyValueList[];
  readonly #frames: (written: readonly WrittenList[]) => readonly Bytes[];

  /** `frames` encodes the rest of the response when the lists are written. */
  constructor(
    reads: Reads,
    lists: readonly KeyValueList[],
    remedy: string | undefined,
    frames: (written: readonly WrittenList[]) => readonly Bytes[],
  ) {
    this.remedy = remedy;
    this.#reads = reads;
    this.#lists = lists;
    this.#frames = frames;
    // The lists are sorted one after the other.
    const sortBytesMax = sortBytesMaxOf(reads.budget);
    for (const { view } of lists) this.scratchBytes = Math.max(this.scratchBytes, view.sortBytes(sortBytesMax));
  }

  retain(): () => void {
    return this.#reads.retain(this.#lists.map(({ view }) => view));
  }

  *write(out: ListWriter): Steps<readonly Bytes[]> {
    return this.#frames(yield* writeLists(out, this.#lists, sortBytesMaxOf(this.#reads.budget)));
  }
}
