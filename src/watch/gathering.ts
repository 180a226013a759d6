/**
 * Joins the events of several responses in a row into one list. Streams on which the same responses wait share that
 * list:
 *
 *     waits on a, and on b, and on c    [5: x] [6: y, z] [7: x]    ->    [5: x, 6: y, 6: z, 7: x]
 */

import { Recent } from '../base/index.ts';
import { SHARED_BYTES_MAX, SHARED_RESPONSES_MAX } from './limits.ts';
import type { SharedEvent } from './shared-event.ts';
import type { QueuedResponse } from './watch-response.ts';

type Events = readonly SharedEvent[];

interface Gathered {
  readonly lists: readonly Events[];
  readonly events: Events;
}

export class Gathering {
  /** By the first of the lists. */
  readonly #recent = new Recent<Events, Gathered>(SHARED_RESPONSES_MAX, SHARED_BYTES_MAX);

  /** All events of `count` responses, beginning with `first`. */
  of(first: QueuedResponse, count: number): Events {
    const recent = this.#recent.get(first.events);
    if (recent !== undefined && isMadeOf(recent, first, count)) return recent.events;
    const lists: Events[] = [];
    const events: SharedEvent[] = [];
    let bytes = 0;
    for (let one: QueuedResponse | undefined = first; one !== undefined && lists.length < count; one = one.next) {
      lists.push(one.events);
      events.push(...one.events);
      bytes += one.bytes;
    }
    this.#recent.set(first.events, { lists, events }, bytes);
    return events;
  }
}

function isMadeOf({ lists }: Gathered, first: QueuedResponse, count: number): boolean {
  if (lists.length !== count) return false;
  let one: QueuedResponse | undefined = first;
  for (let i = 0; i < count; i++) {
    if (one?.events !== lists[i]) return false;
    one = one?.next;
  }
  return true;
}
