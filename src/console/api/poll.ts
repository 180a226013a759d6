/** Polls while the page is visible, with at most one request in flight. */

import { type Signal, signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { ApiError, PERMISSION_DENIED } from './call.ts';

/** A page in the background sends no requests. */
export const isVisible: Signal<boolean> = signal(!document.hidden);
document.addEventListener('visibilitychange', () => (isVisible.value = !document.hidden));

export interface Polled<T> {
  /** The last good response. */
  readonly data: T | undefined;
  /** Why there is no newer one. */
  readonly error: Error | undefined;
}

export const NOTHING: Polled<never> = { data: undefined, error: undefined };

/** Begins as soon as the page is visible. Returns a function that stops it. */
export function poll<T>(
  periodMs: number,
  load: (signal: AbortSignal) => Promise<T>,
  into: Signal<Polled<T>>,
): () => void {
  const ending = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isLoading = false;
  const refresh = async (): Promise<void> => {
    isLoading = true;
    const begun = performance.now();
    try {
      const data = await load(ending.signal);
      if (!ending.signal.aborted) into.value = { data, error: undefined };
    } catch (error) {
      // Data that the visitor may no longer see is removed. After other errors old data is better than none.
      const isForbidden = error instanceof ApiError && error.code === PERMISSION_DENIED;
      const data = isForbidden ? undefined : into.value.data;
      if (!ending.signal.aborted) into.value = { data, error: error as Error };
    }
    isLoading = false;
    if (!ending.signal.aborted && isVisible.value) {
      timer = setTimeout(() => void refresh(), Math.max(0, periodMs - (performance.now() - begun)));
    }
  };
  // Called at once, and whenever the visibility changes.
  const unsubscribe = isVisible.subscribe((isSeen) => {
    if (!isSeen || isLoading) return;
    clearTimeout(timer);
    void refresh();
  });
  return () => {
    ending.abort();
    clearTimeout(timer);
    unsubscribe();
  };
}

/**
 * Polls while the component is mounted, and at once when one of `inputs` changes. The last result stays meanwhile.
 */
export function usePoll<T>(
  periodMs: number,
  load: (signal: AbortSignal) => Promise<T>,
  inputs: readonly unknown[] = [],
): Signal<Polled<T>> {
  const polled = useSignal<Polled<T>>(NOTHING);
  useEffect(() => poll(periodMs, load, polled), inputs);
  return polled;
}
