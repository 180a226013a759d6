/**
 * Takes responses from a WatchStream as the send loop does, with the events of a large revision read from the store.
 */

import { type SharedEvent, type WatchResponse, type WatchStream } from '../../src/watch/index.ts';

export interface TakenResponse extends WatchResponse {
  readonly events: readonly SharedEvent[];
  /** Its large revision can no longer be read. The server ends the stream then. */
  readonly isLost: boolean;
}

export function takeResponse(stream: WatchStream): TakenResponse | undefined {
  const response = stream.take();
  if (response === undefined) return undefined;
  const large = response.list.large;
  if (large === undefined) return { ...response, events: response.list.events, isLost: false };
  const isLost = !large.isReadable;
  const events: SharedEvent[] = [];
  for (let position = isLost ? undefined : 0; position !== undefined; ) {
    const chunk = response.list.chunk(position, response.watchers[0]?.prevKv === true);
    events.push(...chunk.events);
    position = chunk.next;
  }
  large.release();
  return { ...response, events, isLost };
}
