/**
 * One direction between two members: what n1 sends to n2, on any connection. (A connection that n1 opened carries both
 * directions: its requests are subject to the link n1 -> n2, its responses to n2 -> n1.)
 *
 *     cut        bytes wait, as when packets are lost and sent again; no connection is closed
 *     delay      each byte arrives later by this time
 *     slow       a limit on the bytes per second
 *     reset      the connections of the link end now, as when a router forgets them
 *
 * A link only has the state. Pipes obey it.
 */

export interface LinkState {
  readonly cut: boolean;
  /** Milliseconds from one end to the other. */
  readonly delayMs: number;
  /** Infinity for no limit. */
  readonly bytesPerSecond: number;
}

export const HEALTHY: LinkState = { cut: false, delayMs: 0, bytesPerSecond: Infinity };

export interface LinkListener {
  /** The state has changed. */
  changed(): void;
  /** The connection must end now. */
  reset(): void;
}

export class Link {
  readonly #listeners = new Set<LinkListener>();
  #state: LinkState = HEALTHY;

  get state(): LinkState {
    return this.#state;
  }

  /** Changes the given fields only. */
  set(change: Partial<LinkState>): void {
    this.#state = { ...this.#state, ...change };
    for (const listener of this.#listeners) listener.changed();
  }

  heal(): void {
    this.set(HEALTHY);
  }

  /** Ends the connections that use the link. */
  reset(): void {
    for (const listener of this.#listeners) listener.reset();
  }

  listen(listener: LinkListener): void {
    this.#listeners.add(listener);
  }

  unlisten(listener: LinkListener): void {
    this.#listeners.delete(listener);
  }
}

/** The disturbances of a link in words: 'cut', '100 ms late, 50 KB/s'. Empty for a healthy link. */
export function describeLink(state: LinkState): string {
  if (state.cut) return 'cut';
  const parts: string[] = [];
  if (state.delayMs > 0) parts.push(`${state.delayMs} ms late`);
  if (state.bytesPerSecond !== Infinity) parts.push(`${Math.round(state.bytesPerSecond / 1000)} KB/s`);
  return parts.join(', ');
}
